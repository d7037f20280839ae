namespace OrleansKv.Logging;

/// <summary>
/// The log messages of certificates and TLS. They stand in one class, because .NET's generator writes several classes in an order that
/// changes from build to build. The package would then not have the same bytes each time.
/// </summary>
internal static partial class SharedLog
{
    [LoggerMessage(5200, LogLevel.Information, "The certificate for {Use} was renewed. It is valid until {Expires:u}.")]
    public static partial void LogRenewed(this ILogger logger, string use, DateTimeOffset expires);

    [LoggerMessage(
        5201, LogLevel.Warning,
        "The certificate for {Use} stays the one that is valid until {Expires:u}, because what its files have now cannot be used. "
        + "{Reason}")]
    public static partial void LogKept(this ILogger logger, string use, DateTimeOffset expires, string reason);

    [LoggerMessage(
        5202, LogLevel.Warning, "The certificate for {Use} is valid from {Begins:u} to {Expires:u}. Others refuse it now.")]
    public static partial void LogNotValid(this ILogger logger, string use, DateTimeOffset begins, DateTimeOffset expires);

    [LoggerMessage(
        5203, LogLevel.Warning,
        "{Peer} was refused: it does not use TLS, and this process does. It needs Kv:Tls, as all of the cluster do.")]
    public static partial void LogPlainCaller(this ILogger logger, string peer);

    [LoggerMessage(5204, LogLevel.Warning, "{Peer} was refused: {Reason}")]
    public static partial void LogRefused(this ILogger logger, string peer, string reason);

    [LoggerMessage(
        5208, LogLevel.Warning,
        "{Peer} ended a connection before TLS began. Unless it was about to stop, it has none: "
        + "set Kv:Tls on all of the cluster, or on none.")]
    public static partial void LogNoAnswer(this ILogger logger, string peer);
}
