namespace OrleansKv.Topology.Membership;

/// <summary>Log messages of membership: event ids 1400 to 1499.</summary>
internal static partial class MembershipLog
{
    [LoggerMessage(1400, LogLevel.Information, "Node {Node} is suspected: its heartbeats stay away (incarnation {Incarnation})")]
    public static partial void Suspected(this ILogger logger, string node, long incarnation);

    [LoggerMessage(1401, LogLevel.Information, "Node {Node} is suspected no more (incarnation {Incarnation})")]
    public static partial void Refuted(this ILogger logger, string node, long incarnation);

    [LoggerMessage(1402, LogLevel.Warning, "Node {Node} is down: a majority suspected it (incarnation {Incarnation})")]
    public static partial void Down(this ILogger logger, string node, long incarnation);

    [LoggerMessage(1403, LogLevel.Information, "Node {Node} is back (incarnation {Incarnation})")]
    public static partial void Back(this ILogger logger, string node, long incarnation);

    [LoggerMessage(1404, LogLevel.Information, "Node {Node} is down: it has stopped in order")]
    public static partial void Stopped(this ILogger logger, string node);

    [LoggerMessage(1405, LogLevel.Warning, "Others suspected this node or had it down; it goes on as incarnation {Incarnation}")]
    public static partial void RefutedOwn(this ILogger logger, long incarnation);

    [LoggerMessage(1406, LogLevel.Information, "Node {Node} gossips as incarnation {Incarnation}")]
    public static partial void Started(this ILogger logger, string node, long incarnation);

    [LoggerMessage(1407, LogLevel.Debug, "An exchange with node {Node} came to nothing: {Reason}")]
    public static partial void ExchangeFailed(this ILogger logger, string node, string reason);

    [LoggerMessage(1408, LogLevel.Warning, "The start of this node is slow, and goes on. Check its processor limit and its disk")]
    public static partial void StartIsSlow(this ILogger logger);

    [LoggerMessage(
        1420, LogLevel.Warning,
        "The clock of node {Node} is {Seconds} s {Direction} the cluster time, which the node uses instead. Check its time service")]
    public static partial void ClockWrong(this ILogger logger, string node, double seconds, string direction);

    [LoggerMessage(1421, LogLevel.Information, "The clock of node {Node} agrees with the cluster time again")]
    public static partial void ClockRight(this ILogger logger, string node);

    [LoggerMessage(1422, LogLevel.Warning, "This node has moved its time by {Seconds} s, to follow the members' clocks")]
    public static partial void TimeMoved(this ILogger logger, double seconds);

    [LoggerMessage(
        1627, LogLevel.Warning,
        "The store of node {Node} is older than {Peer} remembers it, as after a snapshot or an old copy was put back. "
        + "The node has no vote and counts in no strict read until the others have refilled it")]
    public static partial void StoreIsOld(this ILogger logger, string node, string peer);

    [LoggerMessage(1629, LogLevel.Warning,
        "The store of node {Node} is from before the cluster last reaped deleted or expired keys. "
        + "The node serves and passes on nothing of it until it has removed the reaped values")]
    public static partial void StoreIsBehind(this ILogger logger, string node);

    [LoggerMessage(1628, LogLevel.Debug, "The node could not store its marks, and tries again: {Reason}")]
    public static partial void MarksNotSaved(this ILogger logger, string reason);
}
