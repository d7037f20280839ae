using System.Diagnostics.Metrics;
using OrleansKv.Admission.Load;
using OrleansKv.Replication;

namespace OrleansKv.Services.Replication;

/// <summary>Log messages of replication between clusters: event ids 2340 to 2359.</summary>
internal static partial class ReplicationLog
{
    [LoggerMessage(2340, LogLevel.Information, "Replication: {Action} {Name}")]
    public static partial void LinkChanged(this ILogger logger, LinkAction action, string name);

    [LoggerMessage(2341, LogLevel.Warning, "Link {Link} cannot send bucket {Bucket}, and keeps trying: {Reason}")]
    public static partial void LinkFailed(this ILogger logger, string link, string bucket, string reason);

    [LoggerMessage(2342, LogLevel.Information, "Link {Link} sends bucket {Bucket} again")]
    public static partial void LinkRecovered(this ILogger logger, string link, string bucket);

    [LoggerMessage(2343, LogLevel.Warning, "Link {Link} copies all of bucket {Bucket} again: {Reason}")]
    public static partial void CopiesAgain(this ILogger logger, string link, string bucket, string reason);

    [LoggerMessage(2344, LogLevel.Error, "Link {Link} stops sending bucket {Bucket}: the copy was promoted, or follows another link")]
    public static partial void LinkFenced(this ILogger logger, string link, string bucket);

    [LoggerMessage(2345, LogLevel.Error, "{Count} linked buckets lag by more than MaxLag and have stopped; see 'kv replicate list'")]
    public static partial void LinksExpired(this ILogger logger, int count);

    [LoggerMessage(2350, LogLevel.Debug, "A large collection of bucket {Bucket} lacks pages by now, and is sent with its next change")]
    public static partial void PagesNotSent(this ILogger logger, string bucket);

    [LoggerMessage(2346, LogLevel.Warning, "A record of bucket {Bucket} from link {Link} was rejected: {Reason}")]
    public static partial void RecordRejected(this ILogger logger, string bucket, string link, string reason);

    [LoggerMessage(2347, LogLevel.Debug, "Node {Node} did not answer a call about replication: {Reason}")]
    public static partial void LinksNotSynced(this ILogger logger, string node, string reason);

    [LoggerMessage(2348, LogLevel.Error, "Link {Link} stops sending bucket {Bucket}: {Reason}")]
    public static partial void LinkDiffers(this ILogger logger, string link, string bucket, string reason);

    [LoggerMessage(2349, LogLevel.Warning, "Link {Link} does not send earlier deletions of bucket {Bucket} to its new or restored target")]
    public static partial void DeletionsWithheld(this ILogger logger, string link, string bucket);
}

internal static class ReplicationMetrics
{
    public static readonly Gauge<double> Lag = KvMetrics.Meter.CreateGauge<double>(
        "kv.replication.lag", "s", "Age of the oldest change that another cluster may lack, over all links, as each node knows it.");

    public static readonly KnownCounter Records = new(
        KvMetrics.Meter, "kv.replication.records", "{record}",
        "Records sent to other clusters, received from them, or rejected by them as invalid.", "kv.kind", "sent", "received", "rejected");

    public static readonly KnownCounter Bytes = new(
        KvMetrics.Meter, "kv.replication.sent", "By", "Bytes of the batches that other clusters have answered.");

    public static readonly KnownCounter Failures = new(
        KvMetrics.Meter, "kv.replication.failures", "{attempt}", "Failed attempts to read or send a batch for another cluster.");
}
