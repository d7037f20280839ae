using System.Diagnostics.Metrics;
using OrleansKv.Admission.Load;
using OrleansKv.Deletions;

namespace OrleansKv.Services.Deletions;

/// <summary>Log messages of deletions: event ids 1720 to 1749. A prefix is part of a key, so it is not logged.</summary>
internal static partial class DeletionLog
{
    [LoggerMessage(1720, LogLevel.Information, "Deletion {Id} of bucket {Bucket} starts, with the scope {Scope}")]
    public static partial void DeletionStarted(this ILogger logger, string id, string bucket, DeletionScope scope);

    [LoggerMessage(1721, LogLevel.Information, "Deletion {Id} of bucket {Bucket}: this node has removed its copies")]
    public static partial void Swept(this ILogger logger, string id, string bucket);

    [LoggerMessage(1722, LogLevel.Warning, "Deleted keys could not be removed yet: {Reason}; the node tries again")]
    public static partial void SweepFailed(this ILogger logger, string reason);

    [LoggerMessage(1723, LogLevel.Debug, "Node {Node} did not answer a call about deletions: {Reason}")]
    public static partial void DeletionsNotSynced(this ILogger logger, string node, string reason);

    [LoggerMessage(1724, LogLevel.Debug, "Appends or trims of a partition could not be finished yet: {Reason}; the node tries again")]
    public static partial void PartitionsNotSwept(this ILogger logger, string reason);
}

internal static class DeletionMetrics
{
    public static readonly KnownCounter Started = new(
        KvMetrics.Meter, "kv.deletions.started", "{deletion}", "Deletions of many keys, by scope: prefix, keys or bucket.",
        "kv.kind", "prefix", "keys", "bucket");

    public static readonly KnownCounter Removed = new(
        KvMetrics.Meter, "kv.deletions.removed", "{key}", "Copies of keys removed by an empty, prefix deletion or drop.");

    public static readonly Gauge<long> Unfinished = KvMetrics.Meter.CreateGauge<long>(
        "kv.deletions.unfinished", "{deletion}", "Deletions that some node has yet to finish, by the node that knows them.");
}
