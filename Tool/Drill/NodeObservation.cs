using System.Text.Json;
using OrleansKv.Silo.Data.Status;

namespace OrleansKv.Drill;

/// <summary>A node as another one showed it.</summary>
/// <param name="Node">Its name.</param>
/// <param name="State">What gossip believes of it, or its membership status where gossip says nothing.</param>
/// <param name="Hints">Hints that others keep for it; null where that is not shown.</param>
/// <param name="OutOfDate">Replicas of it that are out of date; null where that is not shown.</param>
internal sealed record NodeObservation(string Node, string State, long? Hints, long? OutOfDate)
{
    /// <summary>Reads an answer of <c>/v1/cluster/nodes</c>, which lists hints by the node that holds them.</summary>
    public static IReadOnlyList<NodeObservation> Read(JsonElement answer)
    {
        var nodes = answer.Deserialize(StatusJson.Default.NodeStates)!.Nodes;
        var hints = nodes.Any(static node => node.Hints is not null) ? nodes.SelectMany(static node => node.Hints ?? []) : null;
        return [.. nodes.Select(node => new NodeObservation(
            node.Node, node.Belief?.Status ?? node.Status ?? "-",
            hints?.Where(hint => hint.Target == node.Node).Sum(static hint => hint.Count), node.ReplicasOutOfDate))];
    }
}
