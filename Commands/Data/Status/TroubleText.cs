using OrleansKv.Membership;

namespace OrleansKv.Commands.Data.Status;

/// <summary>What <c>kv status</c> says of full disks, full memory and expired certificates.</summary>
internal static class TroubleText
{
    /// <summary>Each names the node and the cause.</summary>
    public static IEnumerable<string> SentencesOf(ClusterState cluster, ImmutableArray<NodeState> nodes) =>
        SentencesOf("this front door", cluster.FrontDoorTroubles).Concat(nodes.SelectMany(SentencesOf));

    public static IEnumerable<string> SentencesOf(NodeState node) => SentencesOf(node.Node, node.Troubles);

    /// <summary>What follows a node's status in the table, which has little room: full or expired.</summary>
    public static string Suffix(NodeState node) =>
        string.Concat((node.Troubles ?? []).Select(static trouble => $", {trouble.Cause.Split('-')[^1]}").Distinct());

    private static IEnumerable<string> SentencesOf(string who, ImmutableArray<NodeTrouble>? troubles) =>
        (troubles ?? []).Select(trouble => $"{who}: {trouble.Detail}");
}
