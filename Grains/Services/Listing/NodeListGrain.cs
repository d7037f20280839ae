using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Pinning;
using OrleansKv.Ring;
using OrleansKv.Storage;

namespace OrleansKv.Listing;

/// <summary>Knows the buckets of its node; pinned to it. Reentrant: nothing is kept from one question to the next.</summary>
[Reentrant, Pinned, GrainDirectory(PinnedPlacement.Directory), Immovable]
public sealed class NodeListGrain(INodeStore store, CurrentRing ring, IServiceProvider services) : Grain, INodeListGrain
{
    private readonly BucketCatalog _catalog = services.GetRequiredService<BucketCatalog>();

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<string>> ListBucketsAsync(string after, int max)
    {
        var names = new SortedSet<string>(_catalog.ListWritten().Select(static known => known.Bucket).Where(IsAfter),
            StringComparer.Ordinal);
        foreach (var range in await store.ListRangesAsync())
        {
            if (range >= ring.Snapshot.KeyRanges) continue;
            var replica = GrainFactory.Replica<IReplicaListGrain>(range, this.GetPrimaryKeyString());
            names.UnionWith((await replica.ListBucketsAsync()).Select(CellNames.OwnerOf).Where(IsAfter));
            while (names.Count > max) names.Remove(names.Max!);
        }

        return [.. names.Take(max)];

        bool IsAfter(string bucket) => bucket != BucketLookup.ReservedBucket && string.CompareOrdinal(bucket, after) > 0;
    }
}
