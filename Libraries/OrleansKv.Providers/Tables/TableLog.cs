using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.Tables;

/// <summary>Orleans clustering, reminders, streams and journals. Event ids 6400 to 6499.</summary>
internal static partial class TableLog
{
    [LoggerMessage(6400, LogLevel.Warning, "The bucket '{Bucket}' is unavailable. The start keeps trying for up to {Timeout}. {Reason}")]
    public static partial void WaitingForStore(this ILogger logger, string bucket, TimeSpan timeout, string reason);

    [LoggerMessage(6401, LogLevel.Warning, "The membership table reached the size limit of a value, so its {Count} oldest dead silos "
        + "were removed. Set ClusterMembershipOptions.MaxDefunctSiloEntries to keep it small.")]
    public static partial void DroppedDeadSilos(this ILogger logger, int count);

    [LoggerMessage(6402, LogLevel.Error, "{Count} values in the bucket '{Bucket}' cannot be read, so their reminders do not run. "
        + "Restore or delete them. One has the grain hash {Hash}.")]
    public static partial void UnreadableReminders(this ILogger logger, Exception exception, int count, string bucket, string hash);

    [LoggerMessage(6410, LogLevel.Error, "The stream provider '{Provider}' has set {Count} sends aside, because they could not be read or "
        + "delivered. The last is number {SequenceNumber} of queue {Queue}. They are in the bucket '{Bucket}'.")]
    public static partial void EventsSetAside(
        this ILogger logger, string provider, int count, long sequenceNumber, int queue, string bucket);

    [LoggerMessage(6411, LogLevel.Warning, "The stream provider '{Provider}' could not use the store {Count} times, and keeps trying. "
        + "{Reason}")]
    public static partial void QueueUnavailable(this ILogger logger, string provider, int count, string reason);

    [LoggerMessage(6412, LogLevel.Error, "Queue {Queue} of the stream provider '{Provider}' lacks {Count} entries that this silo has not "
        + "delivered. Somebody has deleted them, or another cluster with the same service id has delivered them.")]
    public static partial void EntriesMissing(this ILogger logger, int queue, string provider, long count);

    [LoggerMessage(6420, LogLevel.Warning, "A snapshot of {State} could not be used {Count} times, so activations replay more events. "
        + "{Reason}")]
    public static partial void SnapshotFailed(this ILogger logger, string state, int count, string reason);
}
