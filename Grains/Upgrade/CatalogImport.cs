using OrleansKv.Access;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Pinning;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Upgrade;

/// <summary>Joins what the nodes know at feature level 1, by the rules of that level. Pure.</summary>
internal static class CatalogImport
{
    /// <summary>The catalog's version that takes the state over.</summary>
    public const long Version = 2;

    public static CatalogChange Join(IReadOnlyList<CatalogChange> nodes)
    {
        var deletions = Latest(static node => node.Deletions, static each => each.Id, static each => each.FinishedAt);
        var buckets = Latest(
            static node => node.Buckets.Where(static each => each.Properties is not null), static each => each.Name,
            static each => (each.Properties!.Kind().IsLinearizable, each.Written));
        // A node that has missed a drop still has the properties.
        var state = CatalogState.Empty.Apply(
            new CatalogChange { Buckets = [.. buckets.Select(static each => each with { KindSince = Version, ReservedFor = null })] });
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
}

/// <summary>Exports this node's metadata of feature level 1.</summary>
internal sealed class UpgradeGrain(LevelOne old, CatalogJournal journal, Peers peers, INodeStore store) : PinnedGrain, IUpgradeGrain
{
    public async ValueTask<CatalogRecord?> ExportAsync()
    {
        if (!old.IsInUse || journal.StoredVersion == 0 || !old.IsAtRest) return null;
        // The cache is bounded, and a node may have missed what its own replica holds.
        var (buckets, keys) = (new List<BucketEntry>(), new List<AccessKey>());
        foreach (var range in await peers.ListOwnRangesAsync(store))
        {
            var replica = await peers.OpenOwnAsync(range);
            await foreach (var page in replica.ListAsync(BucketLookup.ReservedBucket))
            {
                foreach (var key in page)
                {
                    var (_, set) = await replica.PurgeAsync(key);
                    if (!set.Verify() || set.Live(peers.Time.GetUtcNow()) is not [var version, ..]) continue;
                    if (key.Key == AccessObject.Name) keys.AddRange(AccessDocument.Read(version.Content.Value.AsSpan()));
                    else buckets.Add(new(key.Key, BucketDocument.Read(version.Content.Value.AsSpan()), version.Written.Value));
                }
            }
        }

        var removed = peers.Replication.State.Links.Where(static link => link.Target is null)
            .Select(static link => new LinkEntry(link, []));
        var (known, stored) = (old.State.Snapshot(), new CatalogChange { Buckets = [.. buckets], Keys = [.. keys], Links = [.. removed] });
        return known with { Changes = CatalogChange.Write([.. CatalogChange.Read(known), stored]) };
    }
}
