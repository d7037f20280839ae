using System.Diagnostics.Metrics;
using OrleansKv.Admission.Load;

namespace OrleansKv.Services.Reaping;

/// <summary>Log messages of reaping: event ids 1700 to 1799.</summary>
internal static partial class ReapLog
{
    [LoggerMessage(1700, LogLevel.Debug, "Range {Range}: all home replicas have removed {Keys} keys that were deleted or have expired")]
    public static partial void Reaped(this ILogger logger, int range, int keys);

    [LoggerMessage(1701, LogLevel.Warning, "A round of reaping ended early: {Reason}; the next one takes it up")]
    public static partial void RoundFailed(this ILogger logger, string reason);

    [LoggerMessage(1705, LogLevel.Warning, "This node's old store still withholds key ranges that may hold reaped values: {Reason}")]
    public static partial void OldStoreWaits(this ILogger logger, string reason);

    [LoggerMessage(1706, LogLevel.Information, "This node has removed the reaped values of {Keys} keys from its old store")]
    public static partial void OldStoreSwept(this ILogger logger, long keys);
}

internal static class ReapMetrics
{
    public static readonly KnownCounter ReapedKeys = new(
        KvMetrics.Meter, "kv.reaped", "{key}", "Keys that were deleted or have expired, and that all home replicas have forgotten.");

    public static readonly Gauge<long> Tombstones = KvMetrics.Meter.CreateGauge<long>(
        "kv.tombstones", "{key}",
        "Keys that hold nothing but tombstones and values that expire, by the node that is their first home replica.");
}
