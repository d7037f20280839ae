using Microsoft.Extensions.Logging;

namespace OrleansKv.Caching;

/// <summary>
/// Logs failures that the application does not see: the first one, and from then on once a minute how many there were. Event ids 6100 to
/// 6199.
/// </summary>
internal sealed partial class CacheFailures(ILogger logger, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private long? _logged;
    private int _count;

    public void Note(string operation, Exception exception)
    {
        int count;
        lock (_lock)
        {
            _count++;
            if (_logged is { } last && time.GetElapsedTime(last) < Interval)
                return;
            (count, _count, _logged) = (_count, 0, time.GetTimestamp());
        }
        Failed(logger, operation, count, exception);
    }

    [LoggerMessage(6100, LogLevel.Warning, "The application goes on without its cache: {Operation} failed. Such calls since the last message: {Count}")]
    private static partial void Failed(ILogger logger, string operation, int count, Exception exception);
}
