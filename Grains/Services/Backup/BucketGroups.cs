using OrleansKv.Backup;
using OrleansKv.Coordination.Buckets;

namespace OrleansKv.Services.Backup;

/// <summary>Buckets with the same redundancy, and their names for a message.</summary>
internal sealed record BucketGroup(IEnumerable<string> Buckets, string Names, Redundancy Redundancy);

/// <summary>The catalog may have many buckets, but they have few kinds of redundancy. Safe for concurrent use.</summary>
internal sealed class BucketGroups(NodeCatalog catalog, BucketLookup buckets)
{
    private const int NamesShown = 10;

    private volatile Tuple<CatalogState, List<BucketGroup>>? _known;

    public List<BucketGroup> All()
    {
        var state = catalog.State;
        if (_known is { } known && ReferenceEquals(known.Item1, state)) return known.Item2;
        var groups = Of(state.Buckets.Values.Where(static entry => entry.Properties is not null).Select(static entry => entry.Name));
        groups.Add(new([BackupPageHead.DefaultBuckets], "buckets with the default properties", Redundancy.Of(buckets.Defaults)));
        _known = new(state, groups);
        return groups;
    }

    public List<BucketGroup> Of(IEnumerable<string> names) =>
    [
        .. names.GroupBy(name => Redundancy.Of(buckets.PropertiesOf(name)))
            .Select(static group => new BucketGroup(group, Shorten([.. group.Select(static name => $"'{name}'")]), group.Key)),
    ];

    private static string Shorten(List<string> names) =>
        string.Join(", ", names.Take(NamesShown)) + (names.Count > NamesShown ? $" and {names.Count - NamesShown} more buckets" : "");
}
