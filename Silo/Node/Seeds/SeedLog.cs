namespace OrleansKv.Silo.Seeds;

/// <summary>The log events of finding other nodes.</summary>
internal static partial class SeedLog
{
    [LoggerMessage(5300, LogLevel.Warning, "This node refuses {Peer}. {Reason}")]
    public static partial void Refused(this ILogger logger, string peer, string reason);

    [LoggerMessage(5301, LogLevel.Warning, "{Peer} refuses this node. {Reason}")]
    public static partial void RefusedBy(this ILogger logger, string peer, string reason);

    [LoggerMessage(
        5302, LogLevel.Warning,
        "This node has found no other node in its first minute, and keeps looking. Check Kv:Clustering:Seeds. Last failure: {Reason}")]
    public static partial void NobodyFound(this ILogger logger, string reason);

    [LoggerMessage(5303, LogLevel.Warning, "The addresses of nodes cannot be read or saved: {Reason}")]
    public static partial void NotRemembered(this ILogger logger, string reason);

    [LoggerMessage(5304, LogLevel.Debug, "An address exchange failed. {Reason}")]
    public static partial void ExchangeFailed(this ILogger logger, string reason);
}
