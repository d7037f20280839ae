namespace OrleansKv.Topology.Ring;

/// <summary>Log messages about rings: event ids 1450 to 1499.</summary>
internal static partial class RingLog
{
    [LoggerMessage(1454, LogLevel.Debug, "Node {Other} was not told of the ring's new version: {Reason}")]
    public static partial void RingNotTold(this ILogger logger, string other, string reason);

    [LoggerMessage(1455, LogLevel.Warning, "Node {Node} did not vote on the ring's next version: {Reason}")]
    public static partial void NoVote(this ILogger logger, string node, string reason);

    [LoggerMessage(1456, LogLevel.Information, "The ring has version {Version}: {Members} members, {Moving} of {KeyRanges} key ranges move")]
    public static partial void RingChanged(this ILogger logger, long version, int members, int moving, int keyRanges);

    [LoggerMessage(1457, LogLevel.Critical, "Node {Node} was removed from the cluster in version {Version} of the ring. Its data is left as it is. Take it out of service; to use the machine again, start it under another name with an empty directory")]
    public static partial void Removed(this ILogger logger, string node, long version);

    [LoggerMessage(1458, LogLevel.Warning, "The ring change's progress could not be checked: {Reason}")]
    public static partial void ProgressFailed(this ILogger logger, string reason);

    [LoggerMessage(1459, LogLevel.Warning, "Node {Node} has been down for {After}: it is removed from the ring, as the options say")]
    public static partial void RemovingDead(this ILogger logger, string node, TimeSpan after);

    [LoggerMessage(
        1460, LogLevel.Warning,
        "An operator has recovered the cluster: {Dead} are given up, and {Survivors} go on. Acknowledged writes may be lost")]
    public static partial void Recovered(this ILogger logger, string dead, string survivors);

    [LoggerMessage(1464, LogLevel.Warning, "Node {Node} is not removed automatically. {Risk} Start it, or use 'kv node remove'")]
    public static partial void DeadNotRemoved(this ILogger logger, string node, string risk);

    [LoggerMessage(1461, LogLevel.Information, "Plan {Plan} lets these nodes join, or gives them their real zones: {Nodes}")]
    public static partial void WishesGranted(this ILogger logger, string plan, string nodes);

    [LoggerMessage(1462, LogLevel.Information, "These nodes wait to join, or for their real zones: {Nodes}. {Reason}")]
    public static partial void WishesWait(this ILogger logger, string nodes, string reason);

    [LoggerMessage(1463, LogLevel.Warning, "Node {Node} cannot join by itself, or get its real zone. {Reason}")]
    public static partial void WishRefused(this ILogger logger, string node, string reason);
}
