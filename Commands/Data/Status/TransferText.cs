using OrleansKv.Commands.Plans;
using OrleansKv.Transfer;
using static System.FormattableString;

namespace OrleansKv.Commands.Data.Status;

/// <summary>The transfers of all nodes, for people.</summary>
internal static class TransferText
{
    /// <summary>Null if no key is known to lack a copy.</summary>
    public static string? Backlog(ImmutableArray<NodeState> nodes)
    {
        var lacking = Of(nodes).FindAll(static each => each.KeysLacking > 0);
        if (lacking.Count == 0) return null;
        var size = lacking.Sum(static each => each.BytesLacking) is > 0 and var bytes ? $" ({PlanText.Bytes(bytes)})" : "";
        var left = lacking.Exists(static each => each.SecondsLeft is null) ? "time left unknown"
            : Invariant($"{lacking.Max(static each => each.SecondsLeft)} s left");
        var (keys, rate) = (lacking.Sum(static each => each.KeysLacking), Of(nodes).Sum(static each => each.KeysPerSecond));
        return Invariant($"{keys} keys{size} lack a copy, {rate} keys/s, {left}");
    }

    public static string Pace(ImmutableArray<NodeState> nodes)
    {
        var all = Of(nodes);
        var kinds = all.GroupBy(static each => each.PaceFixed).Select(kind =>
            Invariant($"{(kind.Key ? "fixed at" : "auto, now")} {kind.Min(static each => each.PacePercent)} %")
            + (kind.Count() < all.Count ? Invariant($" on {kind.Count()} of {all.Count} nodes") : ""));
        return string.Join("; ", nodes.Any(static node => node.AntiEntropy?.Paused == true) ? kinds.Prepend("paused") : kinds);
    }

    private static List<TransferStatus> Of(ImmutableArray<NodeState> nodes) =>
        [.. nodes.Select(static node => node.Transfer).OfType<TransferStatus>()];
}
