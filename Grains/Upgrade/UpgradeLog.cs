using OrleansKv.Replicas;

namespace OrleansKv.Upgrade;

/// <summary>Log messages of feature level 1.</summary>
internal static partial class UpgradeLog
{
    [LoggerMessage(
        1002, LogLevel.Debug,
        "Node {Node} could not be told of the new properties of bucket {Bucket}: {Reason}; it reads them within the refresh interval")]
    public static partial void BucketNotAnnounced(this ILogger logger, string node, string bucket, string reason);

    [LoggerMessage(
        1003, LogLevel.Warning,
        "The properties of bucket {Bucket} could not be read again: {Reason}; the known ones stay in force")]
    public static partial void BucketNotRefreshed(this ILogger logger, string bucket, string reason);

    [LoggerMessage(1006, LogLevel.Debug, "Node {Node} could not be asked for the properties of buckets: {Reason}")]
    public static partial void BucketsNotAsked(this ILogger logger, string node, string reason);

    [LoggerMessage(
        1007, LogLevel.Warning,
        "The properties of bucket {Bucket} cannot be read from a quorum: those that the reachable nodes know are in force "
        + "(given to it: {IsWritten})")]
    public static partial void BucketTakenFromOthers(this ILogger logger, string bucket, bool isWritten);

    [LoggerMessage(1052, LogLevel.Warning, "Bucket {Bucket} takes no requests until it is decided whether it is linearizable: {Reason}")]
    public static partial void BucketUndecided(this ILogger logger, string bucket, string reason);

    [LoggerMessage(1703, LogLevel.Error, "Replica {Replica}: the store could not be read for the keys that have ended: {Reason}")]
    public static partial void EndedKeysNotRead(this ILogger logger, KeyRangeId replica, string reason);

    [LoggerMessage(1800, LogLevel.Warning, "The access keys could not be read again: {Reason}; the known ones stay in force")]
    public static partial void AccessNotRead(this ILogger logger, string reason);

    [LoggerMessage(1904, LogLevel.Information, "All nodes are upgraded: the cluster has feature level {FeatureLevel}")]
    public static partial void LevelRaised(this ILogger logger, int featureLevel);
}
