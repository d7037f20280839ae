using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Buckets;

namespace OrleansKv.Caching.Hybrid;

/// <summary>Follows the cache's bucket, and evicts local copies. An eviction writes nothing, so there can be no loop.</summary>
internal sealed class CacheWatch(IKvClient client, LocalCopies copies, KvCacheOptions options, ILogger logger, TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>A quiet feed has a page every 5 seconds, and a watch needs 6 more to leave a frozen node.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(20);

    private readonly TaskCompletionSource _tried = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _prepared = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _heardAt = time.GetTimestamp();
    private volatile Exception? _failure;

    /// <summary>Completes when the first attempt has a cursor, or has failed.</summary>
    public Task Tried => _tried.Task;

    /// <summary>Completes when the first attempt to switch the feed on has ended.</summary>
    public Task Prepared => Task.WhenAny(_prepared.Task, Tried);

    /// <summary>Throws if changes do not arrive.</summary>
    public async Task CheckAsync(CancellationToken token)
    {
        await Prepared.WaitAsync(token);
        if (_failure is { } failure) throw new InvalidOperationException(failure.Message, failure);
        // The watch itself retries transient failures without a word.
        await client.ReadChangesAsync(options.Bucket, new() { Since = KvWatchOptions.Now }, TimeSpan.Zero, token);
        if (time.GetElapsedTime(Volatile.Read(ref _heardAt)) > MaxSilence)
            throw new TimeoutException($"The change feed has been silent for over {MaxSilence.TotalSeconds} seconds.");
    }

    public async Task RunAsync(CancellationToken stop)
    {
        var watch = new KvWatchOptions { Since = KvWatchOptions.Now, Prefix = options.KeyPrefix };
        for (var failures = 0; !stop.IsCancellationRequested;)
        {
            var isFollowing = false;
            try
            {
                await SwitchFeedOnAsync(stop);
                _prepared.TrySetResult();
                await foreach (var page in client.WatchPagesAsync(options.Bucket, watch, stop))
                {
                    // Nobody knows what has changed before the first cursor.
                    if (!isFollowing) copies.EvictAll();
                    if (failures > 1) CacheLog.Resumed(logger, failures);
                    (isFollowing, failures, _failure) = (true, 0, null);
                    Volatile.Write(ref _heardAt, time.GetTimestamp());
                    _tried.TrySetResult();
                    foreach (var change in page.Changes) copies.EvictName(change.Key);
                }
            }
            catch (Exception exception)
            {
                _tried.TrySetResult();
                if (isFollowing) copies.EvictAll();
                // An expired cursor, or a node that has yet to hear of the feed, fails once.
                if (++failures == 2 && !stop.IsCancellationRequested) CacheLog.WatchFailed(logger, options.Bucket, exception);
                if (failures > 1) _failure = exception;
            }
            await Task.Delay(failures > 1 ? Pause : Pause / 4, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SwitchFeedOnAsync(CancellationToken stop)
    {
        // A new bucket gets both in one write.
        await new PackageBucket(client, options.Bucket, static found => found.Conflict == KvConflict.LastWriteWins
            ? found
            : found with { Conflict = KvConflict.LastWriteWins, Changes = true }).PrepareAsync(stop);
        if (await client.GetBucketAsync(options.Bucket, stop) is { Changes: false })
            await client.UpdateBucketAsync(options.Bucket, static found => found with { Changes = true }, stop);
    }
}
