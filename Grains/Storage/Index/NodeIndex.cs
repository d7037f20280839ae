using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Storage.Index;

/// <summary>The index of a node's keys, whatever its store. Safe for concurrent use.</summary>
/// <param name="store">The node's store.</param>
/// <param name="openReplica">Activates a range's replica. Only that may list a store without an index.</param>
internal sealed class NodeIndex(INodeStore store, Func<int, Task>? openReplica = null)
{
    /// <summary>Small, because an index in memory spills in the writer's turn.</summary>
    private const int BufferBytes = 64 << 10;

    private readonly ListedIndex _inMemory = new(new KeyIndex(new MemoryIndex(), BufferBytes));

    /// <summary>A rebuild replaces it. It may lack a range's keys until <see cref="GetAsync"/> has returned them.</summary>
    public KeyIndex Current => store.Index ?? Listed.Current;

    /// <summary>Whether the store enters its writes itself. Otherwise the replicas do.</summary>
    public bool IsFedByStore => store.Index is not null || store.Listed is not null;

    private ListedIndex Listed => store.Listed ?? _inMemory;

    /// <summary>A range's keys, for one operation.</summary>
    /// <exception cref="IOException">The store or the index cannot be read.</exception>
    public async ValueTask<RangeKeys> GetAsync(int range)
    {
        if (store.Index is { } index)
        {
            index.ThrowIfDamaged();
            return index[range];
        }

        if (Listed.Find(range) is null && openReplica is not null) await openReplica(range);
        return await (Listed.Find(range) ?? throw new StoreUnavailableException($"Range {range} has no replica yet.")).GetAsync();
    }

    /// <summary>Called by a replica that starts, in its turn. Null if the store keeps its own index.</summary>
    public ListedRange? Open(int range, IRangeStore records, IListingObserver observer) =>
        store.Index is null ? Listed.Open(range, records, observer) : null;
}
