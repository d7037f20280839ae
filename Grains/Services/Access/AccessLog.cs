namespace OrleansKv.Access;

/// <summary>Log messages about access keys: event ids 1800 to 1849. No text of a key is ever logged.</summary>
internal static partial class AccessLog
{
    [LoggerMessage(1800, LogLevel.Warning, "The access keys could not be read again: {Reason}; the known ones stay in force")]
    public static partial void AccessNotRead(this ILogger logger, string reason);

    [LoggerMessage(
        1801,
        LogLevel.Warning,
        "The configured administrator's key, {Id}, was withdrawn, and is not taken any more. Configure another one, or none")]
    public static partial void ConfiguredKeyWithdrawn(this ILogger logger, string id);

    [LoggerMessage(1802, LogLevel.Warning, "An Orleans client was cut off: it called a grain '{Type}', which is for the nodes alone")]
    public static partial void ClientCutOff(this ILogger logger, string type);
}
