using OrleansKv.Consensus;
using OrleansKv.Deletions;
using OrleansKv.Versioning;

namespace OrleansKv.Replicas;

/// <summary>A replica's side of deletions of many keys.</summary>
internal sealed partial class Replica
{
    /// <summary>By bucket, until its next write. A search reads every tombstone, so it is not repeated for each listing.</summary>
    private readonly Dictionary<string, Task<bool>> _searches = [];

    /// <summary>Whether a linearizable bucket has a value here that is not deleted. It may be called on any thread.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<bool> HasValuesAsync(string bucket)
    {
        await _turns;
        // A value that was found may have been deleted since, without a write.
        if (!_searches.TryGetValue(bucket, out var search) || search.IsFaulted || (search.IsCompleted && await search))
            _searches[bucket] = search = SearchAsync(bucket);
        return await search;
    }

    /// <summary>A scan of the keys that are stored or being written. It may be called on any thread.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<IEnumerable<ObjectKey>> ListAsync()
    {
        await _turns;
        List<ObjectKey> keys = [.. InFlight];
        return keys.Concat((await store.ScanAsync()).Select(static stored => stored.Key));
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
            // A damaged record may be of a later write. It is left to repair.
            if (!ReferenceEquals(held, WriteInFlight.DamagedRecord)) await CommitAsync(key, flight, left, standIn: null);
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

    private async Task<bool> SearchAsync(string bucket)
    {
        foreach (var key in (await ListAsync()).Where(key => key.Bucket == bucket))
        {
            if (RegisterRecords.ProposalOf(await Reads.ReadSoundAsync(key)) is { Content.IsTombstone: false } record
                && record.Written.UnixMilliseconds > node.Deletions.CutoffOf(key))
                return true;
            await Task.Yield();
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
