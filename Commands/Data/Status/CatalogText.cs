using OrleansKv.Access;
using OrleansKv.Client.Api.Cluster;
using static System.FormattableString;

namespace OrleansKv.Commands.Data.Status;

/// <summary>The catalog and the feature level, for people.</summary>
internal static class CatalogText
{
    private const int MostNames = 5;

    /// <summary>No lines if the answering node runs a release before 0.3.0 that has no catalog.</summary>
    public static IEnumerable<string> LinesOf(ClusterState cluster)
    {
        if (cluster.Catalog is not { } catalog) yield break;
        yield return catalog.Identity is null
            ? "catalog: none yet"
            : Invariant($"catalog: version {catalog.Version}, cluster identity {catalog.Identity}");
        if (catalog.Doubt is { } doubt) yield return $"  in doubt, so requests are refused. {doubt}";
        foreach (var line in LevelOf(cluster, catalog).Concat(AccessOf(catalog))) yield return line;
    }

    private static IEnumerable<string> AccessOf(CatalogDocument catalog)
    {
        const string until = "until feature level 3, whoever reaches a silo port can join the cluster and read its data";
        if (catalog.PeerProof == EnumText.Of(PeerProof.Missing))
            yield return $"peers:   proof is missing: {until}";
        else if (catalog.PeerProof is null)
            yield return $"peers:   proof is missing, unless the nodes have mutual TLS: {until}";
        if (catalog.ConfiguredKeys is not { } keys) yield break;
        yield return "keys:    the members have different configured keys, and each works until no member has it";
        foreach (var key in keys) yield return $"  {key.Id} on: {Names(key.Nodes)}";
    }

    private static IEnumerable<string> LevelOf(ClusterState cluster, CatalogDocument catalog)
    {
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
