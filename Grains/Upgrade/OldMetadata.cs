using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Services.Access;
using OrleansKv.Services.Replication;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Upgrade;

/// <summary>
/// Reads the metadata of a store from before the catalog. Bucket properties and access keys were objects of a reserved bucket, and each
/// node cached them in a state. Deletions and links had their own states, which the node has loaded by now.
/// </summary>
internal sealed class OldMetadata(
    Peers peers, INodeStore store, NodeIndex index, NodeStates states, RingJournal agreed, ReplicationJournal links,
    RangeCompleteness completeness)
{
    private const string AccessObject = "$access";

    private Cache _cache = new();

    /// <summary>False for a new, damaged or copied store, which may lack changes that its node has acknowledged.</summary>
    public bool IsWhole => _cache.IsAll && store.Losses.Count == 0 && !links.IsCopy && !completeness.IsOld;

    /// <summary>Finds out whether the store needs an import. It runs before the node meets any other.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task LoadAsync()
    {
        // A node whose catalog is damaged must not go back to the access keys that it had before.
        if (peers.Catalog.State.Version > 0 || CatalogRules.IsInForce(agreed.Record.Catalog)) return;
        var keeper = states.KeeperOf<Cache>("buckets", GrainId.Create("ring", peers.Node));
        _cache = await keeper.ReadAsync();
        peers.Catalog.AwaitsImport = _cache is not { IsAll: false, Buckets: [], AccessKeys: null } || keeper.WasDamaged
            || agreed.Record.Catalog is not null
            || (store.Index is { } keys && (await peers.ListOwnRangesAsync(store)).Exists(range => HasObjects(keys[range])));
    }

    /// <summary>Whether the import will bring access keys. It opens no replica, so a start can ask.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<bool> HasKeysAsync()
    {
        if (!peers.Catalog.AwaitsImport) return false;
        if (_cache.AccessKeys is [_, ..]) return true;
        if (store.Index is not { } keys) return false;
        foreach (var range in await peers.ListOwnRangesAsync(store))
            if (await keys[range].FindAsync(new(BucketLookup.ReservedBucket, AccessObject)) is not null) return true;
        return false;
    }

    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<CatalogChange> ReadAsync()
    {
        List<BucketEntry> buckets = [.. _cache.Buckets.Select(static each => new BucketEntry(each.Bucket, each.Properties, each.Written))];
        List<AccessKey> keys = [.. _cache.AccessKeys ?? []];
        // The cache was bounded, and a node may have missed what its own replica holds.
        await foreach (var (name, version) in ReadObjectsAsync())
        {
            if (name == AccessObject) keys.AddRange(AccessDocument.Read(version.Content.Value.AsSpan()));
            else buckets.Add(new(name, BucketDocument.Read(version.Content.Value.AsSpan()), version.Written.Value));
        }

        var linked = peers.Replication.State;
        return new CatalogChange
        {
            Level = IsWhole ? FeatureLevel.BeforeCatalog : null,
            Buckets = [.. buckets],
            Keys = [.. keys],
            Deletions = [.. peers.Deletions.All],
            ForgottenUpTo = peers.Deletions.ForgottenUpTo,
            Links = [.. linked.Links.Select(link => new LinkEntry(link, [.. linked.Checkpoints.Where(each => each.LinkId == link.Id)]))],
            Copies = [.. linked.Copies],
        };
    }

    /// <summary>The change that makes a version of the catalog from what the nodes have read. The latest of each entry wins.</summary>
    public static CatalogChange Join(ICollection<CatalogChange> nodes, long version)
    {
        var deletions = Latest(static node => node.Deletions, static each => each.Id, static each => each.FinishedAt);
        var buckets = Latest(
            static node => node.Buckets, static each => each.Name, static each => (each.Properties!.Kind().IsLinearizable, each.Written));
        var state = CatalogState.Empty.Apply(
            new CatalogChange { Buckets = [.. buckets.Select(each => each with { KindSince = version })] });
        // A node that has missed a drop still has the properties.
        state = state.Apply(state.Delete(deletions, int.MaxValue).Change ?? new());
        return new CatalogChange
        {
            Level = FeatureLevel.Catalog,
            Buckets = [.. state.Buckets.Values],
            Keys = Latest(static node => node.Keys, static each => each.Id, static each => each.WithdrawnAt),
            Deletions = deletions,
            ForgottenUpTo = nodes.Max(static node => node.ForgottenUpTo),
            Links = Latest(
                static node => node.Links, static each => each.Link.Name, static each => (each.Link.Version, each.Link.IsPaused)),
            Copies = Latest(static node => node.Copies, static each => each.Bucket, static each => each.Version),
        };

        T[] Latest<T, TRank>(Func<CatalogChange, IEnumerable<T>> entriesOf, Func<T, string> nameOf, Func<T, TRank> rankOf) =>
            [.. nodes.SelectMany(entriesOf).GroupBy(nameOf, (_, same) => same.MaxBy(rankOf)!)];
    }

    private static bool HasObjects(RangeKeys keys) => keys.Holds(BucketLookup.ReservedBucket);

    private async IAsyncEnumerable<(string Name, VersionedValue Version)> ReadObjectsAsync()
    {
        foreach (var range in await peers.ListOwnRangesAsync(store))
        {
            if (!HasObjects(await index.GetAsync(range))) continue;
            var replica = await peers.OpenOwnAsync(range);
            await foreach (var page in replica.ListAsync(BucketLookup.ReservedBucket))
            {
                foreach (var key in page)
                {
                    var (_, set) = await replica.PurgeAsync(key);
                    if (set.Verify() && set.Live(peers.Time.GetUtcNow()) is [var version, ..]) yield return (key.Key, version);
                }
            }
        }
    }

    /// <summary>The stored state. Its reservations are not read: no client was told that such a bucket is linearizable.</summary>
    internal sealed record Cache
    {
        public CachedBucket[] Buckets { get; init; } = [];

        /// <summary>True once the node had caught up with its cluster.</summary>
        public bool IsAll { get; init; }

        public AccessKey[]? AccessKeys { get; init; }
    }

    internal sealed record CachedBucket(
        string Bucket, [property: JsonConverter(typeof(BucketDocument.Converter))] BucketProperties Properties, long Written);
}

/// <summary>Hands this node's old metadata to the node that imports it.</summary>
internal sealed class UpgradeGrain(OldMetadata old, NodeCatalog catalog) : PinnedGrain, IUpgradeGrain
{
    public async ValueTask<CatalogRecord?> ExportAsync() =>
        catalog.State.Version > 0 ? null : new("", 0, 0, CatalogChange.Write(await old.ReadAsync()));
}
