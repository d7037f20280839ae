using OrleansKv.Client.Api.Cluster;
using static System.FormattableString;

namespace OrleansKv.Commands.Data.Status;

/// <summary>What <c>kv status</c> says of sick and drained nodes.</summary>
internal static class ConditionText
{
    /// <summary>Such as "3 up (1 sick)".</summary>
    public static string Up(ClusterSummary summary)
    {
        (int Count, string Word)[] kinds = [(summary.Sick, "sick"), (summary.Drained, "drained")];
        var some = kinds.Where(static kind => kind.Count > 0).Select(static kind => Invariant($"{kind.Count} {kind.Word}")).ToList();
        return Invariant($"{summary.Up} up") + (some.Count == 0 ? "" : $" ({string.Join(", ", some)})");
    }

    /// <summary>What follows a node's status in the table.</summary>
    public static string Suffix(NodeState node) =>
        (node.Condition?.Cause is null ? "" : ", sick") + (node.Condition is { Drained: true } ? ", drained" : "");

    public static IEnumerable<string> LinesOf(NodeState node)
    {
        if (node.Condition is not { } condition) yield break;
        if (condition.Cause is not null) yield return $"sick:    {node.Node}: {condition.Detail}";
        if (condition.Drained) yield return $"drained: {node.Node}, until '{TypedCommand.Name} node undrain {node.Node}'";
        yield return condition.HandedOver
            ? Invariant($"         its roles are handed over, since {condition.Since.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC")
            : "         its roles are not handed over yet";
    }
}
