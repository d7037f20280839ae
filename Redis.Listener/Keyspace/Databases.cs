using System.Collections.Immutable;
using OrleansKv.Coordination;

namespace OrleansKv.Redis.Listener.Keyspace;

/// <summary>
/// The buckets of the databases. A bucket stays linearizable even after a drop, so each is checked once. Database 0 is created at the
/// start, before a write over HTTP can take its name for a plain bucket.
/// </summary>
internal sealed class Databases(
    RedisOptions options, IGrainFactory grains, IHostApplicationLifetime lifetime, TimeProvider time, ILogger<Databases> logger)
    : BackgroundService
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(200), LongPause = TimeSpan.FromSeconds(5);

    private readonly Task<RequestError?>?[] _attempts = new Task<RequestError?>?[options.Databases];

    public ImmutableArray<string> Buckets { get; } = [.. Enumerable.Range(0, options.Databases).Select(n => $"{options.BucketPrefix}{n}")];

    public string BucketOf(int database) => Buckets[database];

    /// <summary>Null once the database's bucket is linearizable. Concurrent callers share one attempt.</summary>
    public ValueTask<RequestError?> EnsureAsync(int database, CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _attempts[database]) is { IsCompletedSuccessfully: true, Result: null }) return default;
        lock (_attempts)
        {
            if (_attempts[database] is not { IsCompleted: false } attempt)
                _attempts[database] = attempt = grains.GetGrain<IKeyspaceGrain>(0).CreateAsync(Buckets[database]).AsTask();
            return new(attempt.WaitAsync(cancellationToken));
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // The silo takes no call before it has started.
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using (lifetime.ApplicationStarted.Register(started.SetResult)) await started.Task.WaitAsync(stoppingToken);
        var (began, hasWarned) = (time.GetTimestamp(), false);
        while (await TryFirstAsync(stoppingToken) is { } error)
        {
            var isFinal = error.Code == KvErrorCode.BucketInUse;
            if (isFinal || (!hasWarned && time.GetElapsedTime(began) > Patience))
            {
                logger.DatabaseNotCreated(error.Detail);
                hasWarned = true;
            }
            if (isFinal) break;
            await Task.Delay(hasWarned ? LongPause : ShortPause, time, stoppingToken);
        }
    }

    private async Task<RequestError?> TryFirstAsync(CancellationToken stoppingToken)
    {
        try
        {
            return await EnsureAsync(0, stoppingToken);
        }
        catch (Exception exception)
        {
            // Any other exception of a background service would stop the node.
            stoppingToken.ThrowIfCancellationRequested();
            return new RequestError(KvErrorCode.QuorumNotMet, exception.Message);
        }
    }
}
