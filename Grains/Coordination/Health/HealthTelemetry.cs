using System.Diagnostics.Metrics;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Health;

/// <summary>Log messages about a node's health: event ids 1430 to 1439.</summary>
internal static partial class HealthLog
{
    [LoggerMessage(
        1430, LogLevel.Warning,
        "Node {Node} is sick ({Cause}): it takes {Milliseconds} ms where other nodes take {UsualMilliseconds} ms. It hands over its roles")]
    public static partial void Sick(this ILogger logger, string node, string cause, double milliseconds, double usualMilliseconds);

    [LoggerMessage(1431, LogLevel.Information, "Node {Node} is well again")]
    public static partial void Well(this ILogger logger, string node);

    [LoggerMessage(1432, LogLevel.Information, "Node {Node} is drained: it hands over its roles")]
    public static partial void Drained(this ILogger logger, string node);

    [LoggerMessage(1433, LogLevel.Information, "Node {Node} is drained no more")]
    public static partial void Undrained(this ILogger logger, string node);

    [LoggerMessage(1434, LogLevel.Debug, "A checkup of node {Node} came to nothing: {Reason}")]
    public static partial void CheckupFailed(this ILogger logger, string node, string reason);
}

internal static class HealthMetrics
{
    private static readonly Ailment[] Causes = Enum.GetValues<Ailment>()[1..];

    static HealthMetrics()
    {
        KvMetrics.Meter.CreateObservableGauge(
            "kv.node.sick", static () => MembershipMetrics.Beliefs.Measure(Sickness), "{node}",
            "1 while a node is sick, by cause: disk-writes, disk-reads, stalls or far.");
        KvMetrics.Meter.CreateObservableGauge(
            "kv.node.drained", static () => MembershipMetrics.Beliefs.Measure(Drain), "{node}", "1 while a node is drained.");
    }

    public static string NameOf(Ailment cause) => cause switch
    {
        Ailment.DiskWrites => "disk-writes",
        Ailment.DiskReads => "disk-reads",
        Ailment.Stalls => "stalls",
        _ => "far",
    };

    private static NodeCondition? ConditionOf(string node, MemberStates states) => states.Current.Find(node)?.Record.Facts.Condition;

    private static IEnumerable<Measurement<long>> Sickness(string node, MemberStates states) => Causes.Select(cause =>
        new Measurement<long>(ConditionOf(node, states)?.Cause == cause ? 1 : 0, KvMetrics.Of(node), new("kv.cause", NameOf(cause))));

    private static IEnumerable<Measurement<long>> Drain(string node, MemberStates states) =>
        [new(ConditionOf(node, states)?.IsDrained == true ? 1 : 0, KvMetrics.Of(node))];
}
