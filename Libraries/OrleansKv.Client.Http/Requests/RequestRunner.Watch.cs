using System.Runtime.CompilerServices;
using OrleansKv.Client.Routing;
using OrleansKv.Client.Telemetry;

namespace OrleansKv.Client.Requests;

internal sealed partial class RequestRunner
{
    /// <summary>A frozen node looks like a quiet bucket until this and the time for an attempt have passed.</summary>
    private static readonly TimeSpan WatchWait = TimeSpan.FromSeconds(5);

    private static readonly Call Watch = new("watch", null, null, IsWrite: false, MayRepeat: true);

    private volatile bool _isClosed;

    /// <summary>Ends the watches, which would else reconnect for ever.</summary>
    public void Close() => _isClosed = true;

    /// <summary>Long-polls one address until it fails, and then the next. Only a refusal ends it.</summary>
    public async IAsyncEnumerable<KvChangePage> WatchAsync(
        string bucket, KvWatchOptions watch, Action<KvException>? interrupted, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        RequestAddresses? addresses = null;
        string? address = null;
        KvException? previous = null;
        for (var (failures, isBehind) = (0, false); ;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(_isClosed, typeof(IKvClient));
            // The first request to an address does not wait: it turns "now" into a cursor, and shows that the node answers.
            // Nor does one that catches up, so that the caller learns at once when it has.
            var wait = address is null || isBehind ? TimeSpan.Zero : WatchWait;
            KvChangePage page;
            try
            {
                if (address is null && addresses is not { HasUntried: true }) addresses = await AddressesAsync(Watch, cancellationToken);
                address ??= addresses!.Next();
                page = await TryAsync(
                    address, (at, token) => transport.ReadChangesAsync(at, bucket, watch, wait, token), wait + options.AttemptTimeout,
                    TimeSpan.MaxValue, cancellationToken);
            }
            catch (KvException failure) when (failure.IsTransient)
            {
                ObjectDisposedException.ThrowIf(_isClosed, typeof(IKvClient));
                if (address is not null && failure.IsUnreachable) unreachable.Add(address);
                // One failure is an ordinary restart of a node.
                if (failures == 1) (interrupted ?? logger.WatchInterrupted)(Clearer(failure, previous));
                previous = failure;
                ClientMetrics.Retried(Watch.Operation, failure.Code);
                address = null;
                await Task.Delay(backoff.Pause(failures++, failure.RetryAfter), time, cancellationToken);
                continue;
            }
            if (failures > 1) logger.WatchResumed(failures);
            (failures, isBehind, watch) = (0, page.More, watch with { Since = page.Next });
            yield return page;
        }
    }
}
