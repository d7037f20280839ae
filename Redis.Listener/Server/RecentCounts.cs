using OrleansKv.Redis.Listener.Pipelines;

namespace OrleansKv.Redis.Listener.Server;

/// <summary>A database's keys, and how many of them have an expiry.</summary>
internal readonly record struct KeyCount(int Database, long Keys, long Expiring);

/// <summary>
/// The key counts of a plain INFO. Clients send it to connect and monitors poll it, but counting walks all keys. So callers share one
/// count, and a slow or failed count neither holds them up nor fails them.
/// </summary>
internal sealed class RecentCounts(Func<Task<KeyCount[]>> count, TimeProvider time, ILogger<KeyStore> logger)
{
    /// <summary>A count is reused so many times as long as it took. So a node counts for 2% of the time at most.</summary>
    private const int ReuseFactor = 50;

    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(100), PauseAfterFailure = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private Task _counting = Task.CompletedTask;
    private volatile KeyCount[]? _counts;
    private long _endedAt = time.GetTimestamp();
    private TimeSpan _pause;

    /// <summary>Null if no count has ended yet, or the last one failed.</summary>
    public async Task<KeyCount[]?> GetAsync()
    {
        Task started;
        lock (_lock)
        {
            if (!_counting.IsCompleted || time.GetElapsedTime(_endedAt) < _pause) return _counts;
            _counting = started = CountAsync();
        }

        await Task.WhenAny(started, Task.Delay(Patience, time));
        return _counts;
    }

    private async Task CountAsync()
    {
        var began = time.GetTimestamp();
        try
        {
            _counts = await count();
            _pause = ReuseFactor * time.GetElapsedTime(began);
        }
        catch (Exception exception)
        {
            // A refusal, as without a majority, is no fault of this node. INFO keyspace shows it.
            if (exception is not CommandException) logger.CommandFailed(exception);
            (_counts, _pause) = (null, PauseAfterFailure);
        }

        _endedAt = time.GetTimestamp();
    }
}
