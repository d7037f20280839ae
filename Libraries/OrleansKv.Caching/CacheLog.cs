using Microsoft.Extensions.Logging;

namespace OrleansKv.Caching;

/// <summary>
/// All log messages of the package: event ids 6100 to 6199. The generator emits several classes in varying order, so builds would differ.
/// </summary>
internal static partial class CacheLog
{
    [LoggerMessage(
        6100,
        LogLevel.Warning,
        "The application goes on without its cache: {Operation} failed. Such calls since the last message: {Count}")]
    public static partial void Failed(ILogger logger, string operation, int count, Exception exception);

    [LoggerMessage(6101, LogLevel.Warning, "Local copies may be stale: the cache cannot follow the bucket '{Bucket}'. It keeps trying.")]
    public static partial void WatchFailed(ILogger logger, string bucket, Exception exception);

    [LoggerMessage(6102, LogLevel.Information, "The cache follows its bucket after {Failures} failed attempts.")]
    public static partial void Resumed(ILogger logger, int failures);
}
