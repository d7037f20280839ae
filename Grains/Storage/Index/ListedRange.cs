using System.Collections.Concurrent;

namespace OrleansKv.Storage.Index;

/// <summary>
/// One range of a <see cref="ListedIndex"/>. It lists the store when it is first needed, and follows the writes from then on. Verifying
/// is the same listing again. To be made in the replica's turns, in which alone it calls the store.
/// </summary>
internal sealed class ListedRange(ListedIndex owner, int range, IRangeStore store, IListingObserver observer)
{
    public const int KeysPerPage = 1_024;

    private const int ReadsAtOnce = 32;

    private readonly Turns _turns = new();
    private volatile Following? _following;
    private Task _listing = Task.CompletedTask;

    /// <summary>The index that must get the range's writes; null if none does.</summary>
    public KeyIndex? Followed => _following?.Keys.Index;

    private RangeKeys? Filled => _following is { IsFilled: true, Keys: { Index.Damage: null } keys } ? keys : null;

    /// <summary>It may be called on any thread.</summary>
    /// <exception cref="IOException">The store or the index cannot be read.</exception>
    public async ValueTask<RangeKeys> GetAsync()
    {
        while (true)
        {
            if (Filled is { } keys) return keys;
            await _turns;
            if (!_listing.IsCompleted) await _listing.ConfigureAwait(Turns.InTurn);
            else if (Filled is null) await (_listing = ListAsync());
        }
    }

    /// <summary>Compares the index with the store, and corrects it.</summary>
    /// <exception cref="IOException">The store or the index cannot be read.</exception>
    public async ValueTask VerifyAsync()
    {
        while (!_listing.IsCompleted) await _listing.ConfigureAwait(Turns.InTurn);
        await (_listing = ListAsync());
    }

    /// <summary>Enters a write at once. Only for an index in memory, which never blocks.</summary>
    public void Follow(ObjectKey key, VersionSet set, uint digest)
    {
        if (Followed is not { } index) return;
        PlacedKey? entry = set.IsNothing ? null : ListedIndex.EntryOf(range, key, set, digest);
        index.Change(() => Enter(index, key, entry));
    }

    /// <summary>Part of a <see cref="KeyIndex.Change"/> of the index that was <see cref="Followed"/> when the write was durable.</summary>
    public void Enter(KeyIndex index, ObjectKey key, PlacedKey? entry)
    {
        if (_following is not { } following || following.Keys.Index != index) return;
        following.Written?[key] = true;
        following.Keys.Set(key, entry, isWrite: following.IsFilled);
    }

    public void StopFollowing() => _following = null;

    private async Task ListAsync()
    {
        await owner.RestartIfDamagedAsync();
        if (owner.Find(range) != this) throw new StoreUnavailableException($"The replica of range {range} has stopped.");
        var keys = owner.Current[range];
        var following = _following is { } old && old.Keys == keys ? old : _following = new Following(keys);
        following.Written = [];
        try
        {
            // An empty index has no key that the store could lack.
            HashSet<ulong>? listed = keys.Count > 0 ? [] : null;
            await foreach (var page in (store as IListsEntries)?.ListEntriesAsync() ?? ListDigestsAsync())
            {
                listed?.UnionWith(page.Select(static entry => KeyHash.Of(entry.State.Key)));
                var differing = listed is null ? page
                    : await keys.ScanAsync(scan => page.FindAll(entry => scan.Find(entry.State.Key)?.Digest != entry.State.Digest));
                await CorrectAsync(following, store is IListsEntries ? differing : await ReadAsync(differing), areHeld: true);
                if (page.Count >= KeysPerPage) await Task.Yield();
            }

            if (listed is not null) await RemoveUnlistedAsync(following, listed);
            following.IsFilled = true;
        }
        finally
        {
            following.Written = null;
        }
    }

    private async Task RemoveUnlistedAsync(Following following, HashSet<ulong> listed)
    {
        await foreach (var page in following.Keys.PagePlacesAsync(static _ => true))
        {
            await CorrectAsync(following, page.FindAll(entry => !listed.Contains(entry.State.Hash)), areHeld: false);
            if (page.Count >= KeysPerPage) await Task.Yield();
        }
    }

    private async ValueTask CorrectAsync(Following following, List<PlacedKey> entries, bool areHeld)
    {
        if (entries.Count == 0) return;
        var unwritten = entries.Where(entry => _following == following && !following.Written!.ContainsKey(entry.State.Key));
        await following.Keys.Index.ChangeAsync(Correct);
        if (following.IsFilled) Report();

        void Correct()
        {
            foreach (var entry in unwritten) following.Keys.Set(entry.State.Key, areHeld ? entry : null);
        }

        void Report()
        {
            foreach (var (state, _) in unwritten) observer.OnCorrected(state.Key, areHeld ? state.Digest : null);
        }
    }

    /// <summary>It takes a read to know a record's length, and when it ends.</summary>
    private async IAsyncEnumerable<List<PlacedKey>> ListDigestsAsync()
    {
        foreach (var page in (await store.ListAsync()).Chunk(KeysPerPage))
            yield return [.. page.Select(static each => ListedIndex.EntryOf(each.Key, null, each.Digest, length: 1))];
    }

    private async ValueTask<List<PlacedKey>> ReadAsync(List<PlacedKey> entries)
    {
        List<PlacedKey> read = [];
        foreach (var some in entries.Chunk(ReadsAtOnce)) read.AddRange(await Task.WhenAll(some.Select(CompleteAsync)));
        return read;
    }

    private async Task<PlacedKey> CompleteAsync(PlacedKey entry)
    {
        var (key, digest) = (entry.State.Key, entry.State.Digest);
        try
        {
            return await store.ReadAsync(key) is { } set && set.Verify() ? ListedIndex.EntryOf(range, key, set, digest) : entry;
        }
        catch (RecordDamagedException)
        {
            observer.OnDamaged(key);
            return entry;
        }
    }

    private sealed class Following(RangeKeys keys)
    {
        public volatile bool IsFilled;

        /// <summary>The keys written during a listing, which may show an older version of them.</summary>
        public volatile ConcurrentDictionary<ObjectKey, bool>? Written;

        public RangeKeys Keys => keys;
    }
}
