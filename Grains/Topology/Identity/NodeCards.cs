using OrleansKv.Identity;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Identity;

/// <summary>Decides whether two nodes may work together. Pure and symmetric, so both come to the same result.</summary>
internal static class NodeCards
{
    /// <summary>Why the two must exchange nothing; null if they may.</summary>
    public static string? Refusal(NodeCard own, NodeCard other)
    {
        if (AreOfTwoClusters(own, other) && !GivesWay(own, other) && !GivesWay(other, own))
        {
            return $"They belong to different clusters: '{other.Node}' has the data of {ClusterOf(other)}, and '{own.Node}' of "
                + $"{ClusterOf(own)}. Check the seeds and the data directory.";
        }

        return Differences(own, other, areFixed: true).FirstOrDefault();
    }

    /// <summary>A sentence for each setting in which the two differ.</summary>
    public static IEnumerable<string> Differences(NodeCard own, NodeCard other, bool areFixed) =>
        from mine in own.Settings
        join theirs in other.Settings on mine.Name equals theirs.Name
        where mine.Value != theirs.Value && (mine.IsFixed && theirs.IsFixed) == areFixed
        select $"{mine.Name} is '{theirs.Value}' on '{other.Node}', and '{mine.Value}' on '{own.Node}'. Set it alike on all nodes.";

    /// <summary>The only founder of a grown cluster begins a second one if it loses its disk and finds nobody. It may go back.</summary>
    public static bool GivesWay(NodeCard alone, NodeCard grown) => alone.IsUnused && alone.RingVersion < grown.RingVersion;

    /// <summary>A card must fit into an address exchange, also with a thousand founders.</summary>
    public static NodeSetting Shorten(NodeSetting setting) => setting.Value.Length <= 120 ? setting : setting with
    {
        Value = $"{string.Concat(setting.Value.EnumerateRunes().Take(80))}... (MD5 {KeyPosition.Of("", setting.Value):x32})",
    };

    private static bool AreOfTwoClusters(NodeCard own, NodeCard other) => own.Cluster is not null && other.Cluster is not null
        ? own.Cluster != other.Cluster
        : !own.Directories.IsEmpty && !other.Directories.IsEmpty && !own.Directories.Intersect(other.Directories).Any();

    private static string ClusterOf(NodeCard card) =>
        card.Cluster is null ? $"a cluster without a catalog (directory {card.Directories[0]})" : $"cluster {card.Cluster}";
}
