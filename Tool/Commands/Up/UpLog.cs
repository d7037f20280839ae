namespace OrleansKv.Silo.Up;

/// <summary>What <c>kv up</c> says of its nodes.</summary>
internal static partial class UpLog
{
    [LoggerMessage(5100, LogLevel.Warning, "{Node} has ended, and is started again in {Seconds} s. {Reason}")]
    public static partial void NodeStartsAgain(this ILogger logger, string node, string reason, double seconds);

    [LoggerMessage(5101, LogLevel.Warning, "{Node} has ended, and stays so until it is started by hand. {Reason}")]
    public static partial void NodeEnded(this ILogger logger, string node, string reason);
}
