using System.Diagnostics.Metrics;
using OrleansKv.Telemetry;

namespace OrleansKv.Handoff;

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
