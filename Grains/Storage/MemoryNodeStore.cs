using System.Collections.Concurrent;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage;

/// <summary>A store that lives as long as its silo: for tests and trials. A restarted node comes back empty, with a new epoch.</summary>
/// <param name="actor">The node with an epoch that no other store of the node ever has.</param>
internal sealed class MemoryNodeStore(Actor actor) : INodeStore
{
    private readonly ConcurrentDictionary<int, MemoryRangeStore> _ranges = new();

    /// <inheritdoc/>
    public Actor Actor { get; } = actor;

    /// <inheritdoc/>
    public bool MayHaveForgotten => false;

    /// <inheritdoc/>
    public bool BeginsEpochAfterCrash => true;

    /// <inheritdoc/>
    public ValueTask<IRangeStore> OpenRangeAsync(int range, CancellationToken cancellationToken) =>
        ValueTask.FromResult<IRangeStore>(_ranges.GetOrAdd(range, static (range, actor) => new MemoryRangeStore(range, actor), Actor));

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<int>> ListRangesAsync() =>
        new([.. _ranges.Where(static range => range.Value.HasKeys).Select(static range => range.Key)]);
}

/// <summary>A key range in memory. It has a lock because the node's states and its change journals share one range.</summary>
internal sealed class MemoryRangeStore(int range, Actor actor) : IRangeStore, IListsEntries
{
    private readonly Dictionary<ObjectKey, (VersionSet Set, uint Digest)> _sets = [];

    public IDotCounter Counter { get; } = new InMemoryDotCounter(actor);

    public bool HasKeys { get { lock (_sets) return _sets.Count > 0; } }

    public ValueTask<VersionSet?> ReadAsync(ObjectKey key)
    {
        lock (_sets) return ValueTask.FromResult(_sets.TryGetValue(key, out var stored) ? stored.Set : null);
    }

    public ValueTask<uint> WriteAsync(ObjectKey key, VersionSet set)
    {
        var digest = RecordCodec.DigestOf(range, key, set);
        lock (_sets)
        {
            if (!set.IsNothing) _sets[key] = (set, digest);
            else if (_sets.Remove(key) && _sets.Count < _sets.Capacity / 4) _sets.TrimExcess();
        }
        return ValueTask.FromResult(digest);
    }

    public ValueTask<IReadOnlyList<StoredKey>> ListAsync()
    {
        lock (_sets) return new([.. _sets.Select(static entry => new StoredKey(entry.Key, entry.Value.Digest))]);
    }

    public IAsyncEnumerable<List<PlacedKey>> ListEntriesAsync()
    {
        lock (_sets)
        {
            return _sets.ToArray().Select(entry => ListedIndex.EntryOf(range, entry.Key, entry.Value.Set))
                .Chunk(ListedRange.KeysPerPage).Select(static page => page.ToList()).ToAsyncEnumerable();
        }
    }
}
