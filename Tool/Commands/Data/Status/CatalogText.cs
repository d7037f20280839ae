using static System.FormattableString;

namespace OrleansKv.Silo.Data.Status;

/// <summary>The catalog and the feature level, for people.</summary>
internal static class CatalogText
{
    private const int MostNames = 5;

    /// <summary>No lines if the answering node runs a release without the catalog.</summary>
    public static IEnumerable<string> LinesOf(ClusterState cluster)
    {
        if (cluster.Catalog is not { } catalog) yield break;
        yield return catalog.Identity is null
            ? "catalog: none yet"
            : Invariant($"catalog: version {catalog.Version}, cluster identity {catalog.Identity}");
        if (catalog.Doubt is { } doubt) yield return $"  in doubt, so requests are refused. {doubt}";
        if (catalog.FeatureLevel == 0) yield break;
        var level = Invariant($"level:   feature level {catalog.FeatureLevel}");
        if (catalog.FeatureLevel >= catalog.LatestFeatureLevel)
        {
            yield return level;
            yield break;
        }

        var state = catalog.HeldBackBy.IsEmpty ? "the upgrade is unfinished" : "held back";
        yield return Invariant($"{level} of {catalog.LatestFeatureLevel}, {state}");
        if (!catalog.HeldBackBy.IsEmpty) yield return $"  Kv:Coordination:MaxFeatureLevel is set on: {Names(catalog.HeldBackBy)}";
        if (!catalog.NotUpgraded.IsEmpty) yield return $"  not upgraded: {Names(catalog.NotUpgraded)}";
        if (!cluster.Summary.Unanswered.IsEmpty) yield return $"  no answer from: {Names(cluster.Summary.Unanswered)}";
    }

    private static string Names(ImmutableArray<string> nodes) =>
        string.Join(", ", nodes.Take(MostNames)) + (nodes.Length > MostNames ? Invariant($" and {nodes.Length - MostNames} more") : "");
}
