using System.Collections.Concurrent;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

/// <summary>
/// The index of a store that keeps none. It starts empty, also after damage, and each <see cref="ListedRange"/> fills its part.
/// Safe for concurrent use.
/// </summary>
internal sealed class ListedIndex(KeyIndex empty)
{
    private readonly ConcurrentDictionary<int, ListedRange> _ranges = new();
    private readonly Lock _lock = new();
    private volatile KeyIndex _current = empty;
    private Task _restart = Task.CompletedTask;

    public KeyIndex Current
    {
        get
        {
            if (_current.Damage is not null) _ = RestartIfDamagedAsync();
            return _current;
        }
    }

    /// <summary>A key's entry. It has the digest and the length of a log's record, so that all stores count alike.</summary>
    public static PlacedKey EntryOf(int range, ObjectKey key, VersionSet set, uint? digest = null)
    {
        var (record, length) = RecordCodec.Set(range, key, set, Array.MaxLength);
        digest ??= RecordCodec.DigestOf(record, set);
        RecordBuffers.Return(record);
        return EntryOf(key, set, digest.Value, length);
    }

    public static PlacedKey EntryOf(ObjectKey key, VersionSet? set, uint digest, int length) =>
        new(IndexedKey.Of(key, digest, set), new RecordPlace(0, 0, length, digest));

    public ListedRange? Find(int range) => _ranges.GetValueOrDefault(range);

    public ListedRange Open(int range, IRangeStore store, IListingObserver observer)
    {
        Find(range)?.StopFollowing();
        return _ranges[range] = new ListedRange(this, range, store, observer);
    }

    /// <summary>Enters durable writes, one batch at a time. Null removes a key. Trouble with the index fails no write.</summary>
    public async ValueTask FollowAsync(IEnumerable<(int Range, ObjectKey Key, PlacedKey? Entry)> writes)
    {
        // Each range goes by the index that it follows: the current one may be newer, or older by the time of the change.
        foreach (var group in writes.GroupBy(write => Find(write.Range)?.Followed))
        {
            if (group.Key is not { } index) continue;
            try
            {
                await index.ChangeAsync(() =>
                {
                    foreach (var (range, key, entry) in group) _ranges[range].Enter(index, key, entry);
                });
            }
            catch (IOException exception) when (exception is StoreFullException or StoreUnavailableException)
            {
                // The next reader lists the range again, and hears of the trouble if it lasts.
                foreach (var write in group) _ranges[write.Range].StopFollowing();
            }
        }
    }

    /// <exception cref="IOException">The index cannot be cleared.</exception>
    public Task RestartIfDamagedAsync()
    {
        lock (_lock) return _restart.IsCompleted ? _restart = RestartAsync() : _restart;

        async Task RestartAsync()
        {
            if (_current.Damage is not null) _current = await _current.RestartAsync();
        }
    }
}

/// <summary>A range store that lists whole entries, so that filling an index takes no reads.</summary>
internal interface IListsEntries
{
    /// <summary>The keys of <see cref="IRangeStore.ListAsync"/>, in pages.</summary>
    IAsyncEnumerable<List<PlacedKey>> ListEntriesAsync();
}

/// <summary>Hears what a listing of the store finds, in the replica's turns.</summary>
internal interface IListingObserver
{
    /// <summary>The index did not say what the store holds. A null digest means nothing.</summary>
    void OnCorrected(ObjectKey key, uint? digest);

    void OnDamaged(ObjectKey key);
}
