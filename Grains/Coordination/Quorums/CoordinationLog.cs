namespace OrleansKv.Coordination.Quorums;

/// <summary>Log messages of coordinators: event ids 1000 to 1099.</summary>
internal static partial class CoordinationLog
{
    [LoggerMessage(1000, LogLevel.Debug, "A read repair was refused by {Node}: {Status}")]
    public static partial void ReadRepairRefused(this ILogger logger, string node, WriteStatus status);

    [LoggerMessage(1001, LogLevel.Debug, "A read repair of {Node} failed: {Reason}")]
    public static partial void ReadRepairFailed(this ILogger logger, string node, string reason);

    [LoggerMessage(1008, LogLevel.Debug, "A message did not reach node {Node}: {Reason}")]
    public static partial void NodeNotReached(this ILogger logger, string node, string reason);
}
