using OrleansKv.Coordination.Buckets;

namespace OrleansKv.Coordination.Usage;

/// <summary>Finds the buckets whose N is below the cluster's default. New nodes do not give them more copies.</summary>
internal sealed class FewerCopies(NodeCatalog catalog, BucketLookup lookup, BucketCounter counter)
{
    /// <summary>In the order of their names; null if there are none.</summary>
    public async Task<ImmutableArray<BucketCopies>?> FindAsync()
    {
        var found = catalog.State.Buckets.Values.Where(each => each.Properties?.N < lookup.Defaults.N).ToList();
        // A dropped linearizable bucket keeps its N. That matters only if it is written again.
        if (found.FindAll(static each => each.Properties!.IsDropped) is { Count: > 0 } dropped)
        {
            var usage = await counter.CountAsync(dropped.Select(static each => each.Name));
            var unused = usage.Buckets.Where(static each => each.Keys == 0).Select(static each => each.Bucket).ToHashSet();
            found.RemoveAll(each => unused.Contains(each.Name));
        }

        var buckets = found.Select(static each => new BucketCopies(each.Name, each.Properties!.N));
        return found.Count == 0 ? null : [.. buckets.OrderBy(static each => each.Bucket, StringComparer.Ordinal)];
    }
}
