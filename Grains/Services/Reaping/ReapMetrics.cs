using System.Diagnostics.Metrics;
using OrleansKv.Telemetry;

namespace OrleansKv.Reaping;

internal static class ReapMetrics
{
    public static readonly KnownCounter ReapedKeys = new(
        KvMetrics.Meter, "kv.reaped", "{key}", "Keys that were deleted or have expired, and that all home replicas have forgotten.");

    public static readonly Gauge<long> Tombstones = KvMetrics.Meter.CreateGauge<long>(
        "kv.tombstones", "{key}",
        "Keys that hold nothing but tombstones and values that expire, by the node that is their first home replica.");
}
