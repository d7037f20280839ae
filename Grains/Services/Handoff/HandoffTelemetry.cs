using System.Diagnostics.Metrics;
using OrleansKv.Admission.Load;
using OrleansKv.Handoff;

namespace OrleansKv.Services.Handoff;

/// <summary>Log messages of hinted handoff.</summary>
internal static partial class HandoffLog
{
    [LoggerMessage(1500, LogLevel.Warning,
        "More than {MaxBytes} bytes wait for node {Target}: further writes are stored without hints, and delivered after the others")]
    public static partial void HintsDropped(this ILogger logger, string target, long maxBytes);

    [LoggerMessage(1502, LogLevel.Debug, "Handing over to node {Target} failed, and is tried again: {Reason}")]
    public static partial void HandOverFailed(this ILogger logger, string target, string reason);

    [LoggerMessage(1503, LogLevel.Debug, "Node {Target} did not take a hint: {Status}")]
    public static partial void HintRefused(this ILogger logger, string target, WriteStatus status);

    [LoggerMessage(1504, LogLevel.Information, "Found {Count} keys in the store that are kept for other nodes")]
    public static partial void FallbackCopiesFound(this ILogger logger, int count);

    [LoggerMessage(1505, LogLevel.Error, "The store could not be looked through for keys that are kept for other nodes")]
    public static partial void FallbackCopiesNotFound(this ILogger logger, Exception exception);

    [LoggerMessage(1507, LogLevel.Information, "Dropped {Dropped} of {Keys} keys of range {Range}, which other nodes hold now")]
    public static partial void Dropped(this ILogger logger, int range, int dropped, int keys);

    [LoggerMessage(1508, LogLevel.Warning, "Range {Range} has moved to other nodes, but the local copy is not deleted yet: {Reason}")]
    public static partial void NotDrained(this ILogger logger, int range, string reason);
}

internal static class HandoffMetrics
{
    public static readonly KnownCounter Hints = new(
        KvMetrics.Meter, "kv.hints", "{hint}",
        "Writes kept for nodes that could not be reached, by outcome: delivered, or dropped because there were too many or they were too "
        + "old.",
        "kv.outcome", "delivered", "dropped");

    public static readonly KnownCounter DroppedKeys = new(
        KvMetrics.Meter, "kv.handoff.dropped", "{key}", "Keys that nodes have dropped since they are no home replica of them any more.");

    public static readonly NodeSources<HintTable> HintTables = new();

    static HandoffMetrics()
    {
        KvMetrics.Meter.CreateObservableGauge(
            "kv.hints.outstanding", static () => MeasureHints(static hints => hints.Count), "{hint}",
            "Keys that a node keeps for another one, by node and by the other, the target.");
        KvMetrics.Meter.CreateObservableGauge(
            "kv.hints.data", static () => MeasureHints(static hints => hints.Bytes), "By", "Approximate size of the values in hints.");
    }

    private static List<Measurement<long>> MeasureHints(Func<HintsView, long> value) => HintTables.Measure((node, table) =>
        table.View().Select(hints => new Measurement<long>(value(hints), KvMetrics.Of(node), new("kv.target", hints.Target))));
}
