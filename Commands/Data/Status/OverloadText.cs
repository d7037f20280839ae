using OrleansKv.Admission.Load;
using OrleansKv.Traffic;
using static System.FormattableString;

namespace OrleansKv.Commands.Data.Status;

/// <summary>What <c>kv status</c> says of recent overload.</summary>
internal static class OverloadText
{
    public static IEnumerable<string> LinesOf(ClusterState cluster, ImmutableArray<NodeState> nodes)
    {
        if (cluster.FrontDoorOverload is { } door) yield return LineOf("this front door", door);
        foreach (var node in nodes)
        {
            if (node.Overload is { } overload) yield return LineOf(node.Node, overload);
        }
    }

    private static string LineOf(string who, OverloadReport overload)
    {
        (long Count, string Verb, string Noun)[] kinds =
        [
            (overload.RefusedRequests, "refused", "request"), (overload.EndedUploads, "ended", "slow upload"),
            (overload.EndedDownloads, "ended", "slow download"),
        ];
        var parts = kinds.Where(static kind => kind.Count > 0)
            .Select(static kind => Invariant($"{kind.Verb} {kind.Count} {kind.Noun}{(kind.Count == 1 ? "" : "s")}"));
        var minutes = RecentOverload.Window.TotalMinutes;
        return Invariant($"overload: {who} {string.Join(", ", parts)} in {minutes:0} min, last {overload.SecondsAgo} s ago");
    }
}
