namespace OrleansKv.Replicas;

/// <summary>A replica's side of deletions of many keys.</summary>
internal sealed partial class Replica
{
    private const int NamesPerPage = 2_048;

    /// <summary>By bucket, until its next write. A search reads every tombstone, so it is not repeated for each listing.</summary>
    private readonly Dictionary<string, Task<bool>> _searches = [];

    public IHeldKeys Keys { get; init; } = null!;

    /// <summary>Whether a linearizable bucket has a stored or staged value that is not deleted. It may be called on any thread.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<bool> HasValuesAsync(string bucket)
    {
        await _turns;
        // A value that was found may have been deleted since, without a write.
        if (!_searches.TryGetValue(bucket, out var search) || search.IsFaulted || (search.IsCompleted && await search))
            _searches[bucket] = search = SearchAsync(bucket);
        return await search;
    }

    /// <summary>
    /// Pages of a bucket's keys with a prefix that are stored or being written. A key may be on two pages. It may be called on any thread.
    /// </summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async IAsyncEnumerable<List<ObjectKey>> ListAsync(string bucket, string prefix = "", bool withDamaged = false)
    {
        string? after = null;
        do
        {
            (var page, after) = await PageAsync(bucket, prefix, after, withDamaged);
            if (page.Count > 0) yield return page;
        }
        while (after is not null);
    }

    /// <summary>Removes the deleted versions of a key from the store. It may be called on any thread.</summary>
    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async Task<(VersionSet Held, VersionSet Left)> PurgeAsync(ObjectKey key)
    {
        await _turns;
        var flight = Enter(key);
        try
        {
            var held = flight.Newest ?? await LoadAsync(key, flight);
            var left = node.Deletions.Apply(key, held);
            if (!ReferenceEquals(held, WriteInFlight.DamagedRecord)) await CommitAsync(key, flight, left, standIn: null);
            // A lost key must go too. If the record was of a later write, repair brings it back. For an old deletion that is too likely.
            else if (node.Deletions.FindUnfinished(key) is not null)
                await CommitAsync(key, flight, VersionSet.Empty, standIn: null, CommitCause.Removal);
            return (held, left);
        }
        catch (IOException exception)
        {
            NotStored(exception);
            throw;
        }
        finally
        {
            Leave(key, flight);
        }
    }

    /// <summary>The versions of a bucket's first keys, without their values. It may be called on any thread.</summary>
    public async Task<List<VersionedValue>> SampleAsync(string bucket, int keys)
    {
        await _turns;
        var versions = new List<VersionedValue>();
        foreach (var key in (await PageAsync(bucket, "", null)).Keys.Take(keys))
            versions.AddRange((await Reads.ReadSoundAsync(key))?.WithoutValues().Siblings ?? []);
        return versions;
    }

    private async Task<(List<ObjectKey> Keys, string? Next)> PageAsync(
        string bucket, string prefix, string? after, bool withDamaged = false)
    {
        await _turns;
        // These first: a write that is no longer in flight is in the index.
        List<ObjectKey> writing =
            after is null ? [.. InFlight.Where(key => key.Bucket == bucket && key.Key.StartsWith(prefix, StringComparison.Ordinal))] : [];
        var keys = await Keys.GetKeysAsync();
        if (!keys.Holds(bucket)) return (writing, null);
        var stored = await keys.ScanAsync(scan => (withDamaged ? scan.AllNames(bucket, prefix, after) : scan.ByName(bucket, prefix, after))
            .Take(NamesPerPage).Select(static each => each.Key).ToList());
        return ([.. writing.Union(stored)], stored.Count == NamesPerPage ? stored[^1].Key : null);
    }

    private async Task<bool> SearchAsync(string bucket)
    {
        await foreach (var page in ListAsync(bucket))
        {
            foreach (var key in page)
            {
                var set = await Reads.ReadSoundAsync(key);
                if (StoredIntents.PossibleValues(set).Any(each => each.Written > node.Deletions.CutoffOf(key))) return true;
                // The recovery of a parallel commit must find even a lock without a write.
                if (StoredIntents.IntentOf(set)?.Owner.IsParallel() == true) return true;
                await Task.Yield();
            }
        }
        return false;
    }

    /// <summary>A timestamp that the cutoff spares, however slow this node's clock is.</summary>
    private HybridTimestamp NextAfter(long cutoff)
    {
        if (cutoff == 0) return node.Clock.Next();
        node.Clock.Observe(DeletionTable.After(cutoff));
        return CausalContexts.Later(node.Clock.Next(), DeletionTable.After(cutoff));
    }
}
