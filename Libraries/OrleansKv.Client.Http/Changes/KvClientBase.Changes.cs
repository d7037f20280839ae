using System.Runtime.CompilerServices;
using OrleansKv.Client.Requests;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client;

public abstract partial class KvClientBase
{
    private const int MaxCursorLength = 60_000;

    internal static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    /// <inheritdoc/>
    public async Task<KvChangePage> ReadChangesAsync(
        string bucket, KvWatchOptions? options = null, TimeSpan wait = default, CancellationToken cancellationToken = default)
    {
        var sent = CheckWatch(bucket, options);
        if (wait < TimeSpan.Zero || wait > MaxWait) throw KvErrors.Invalid($"The wait must be 0 to 60 seconds; it is {wait}.");
        // To a retry, "now" would mean a later moment.
        if (wait > TimeSpan.Zero && sent.Since == KvWatchOptions.Now)
            sent = sent with { Since = (await ReadChangesAsync(bucket, sent, TimeSpan.Zero, cancellationToken)).Next };
        var started = Time.GetTimestamp();
        return await _runner.RunAsync(
            new Call(wait > TimeSpan.Zero ? "wait-changes" : "read-changes", null, null, IsWrite: false, MayRepeat: true) { Wait = wait },
            (address, token) => _transport.ReadChangesAsync(address, bucket, sent, Left(), token), static _ => 0, cancellationToken);

        TimeSpan Left() => TimeSpan.FromTicks(Math.Max(0, (wait - Time.GetElapsedTime(started)).Ticks));
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<KvChange> WatchAsync(
        string bucket, KvWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        FlattenAsync(bucket, CheckWatch(bucket, options), cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<KvChangePage> WatchPagesAsync(
        string bucket, KvWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        FollowChangesAsync(bucket, options, null, cancellationToken);

    /// <remarks><paramref name="interrupted"/>: is told of each outage, in place of the log.</remarks>
    internal IAsyncEnumerable<KvChangePage> FollowChangesAsync(
        string bucket, KvWatchOptions? options, Action<KvException>? interrupted, CancellationToken cancellationToken) =>
        _runner.WatchAsync(bucket, CheckWatch(bucket, options), interrupted, cancellationToken);

    private async IAsyncEnumerable<KvChange> FlattenAsync(
        string bucket, KvWatchOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The first change needs a cursor too. A caller that began anew after it would never hear that its key was deleted meanwhile.
        if (options.Since is null)
        {
            await foreach (var first in WatchPagesAsync(bucket, options with { PageSize = 1 }, cancellationToken))
            {
                foreach (var change in first.Changes) yield return change;
                options = options with { Since = first.Next };
                break;
            }
        }

        await foreach (var page in WatchPagesAsync(bucket, options, cancellationToken))
        {
            foreach (var change in page.Changes)
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return change;
            }
        }
    }

    private static KvWatchOptions CheckWatch(string bucket, KvWatchOptions? options)
    {
        RequestCheck.Bucket(bucket);
        options ??= new KvWatchOptions();
        RequestCheck.Prefix(options.Prefix);
        RequestCheck.PageSize(options.PageSize);
        if (options.Since?.Length > MaxCursorLength) throw KvErrors.Invalid("The cursor is not one that the change feed returned.");
        return options.Since is "" ? options with { Since = null } : options;
    }
}
