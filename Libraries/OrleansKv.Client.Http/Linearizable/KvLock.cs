using OrleansKv.Client.Linearizable;

namespace OrleansKv.Client;

/// <summary>A lock that was taken. It renews its lease until it is lost or disposed of.</summary>
public sealed class KvLock : IAsyncDisposable
{
    private readonly LockRecord _record;
    private readonly CancellationTokenSource _lost;

    /// <summary>Ends the renewal even while a callback of <see cref="Lost"/> blocks the others.</summary>
    private readonly CancellationTokenSource _stop;
    private readonly Task _renewal;
    private readonly Lazy<Task> _release;

    internal KvLock(IKvClient client, LockRecord record, long fencingToken)
    {
        (_record, FencingToken) = (record, fencingToken);
        _lost = new CancellationTokenSource(Left, client.Clock());
        Lost = _lost.Token;
        _stop = CancellationTokenSource.CreateLinkedTokenSource(Lost);
        // Off the caller's scheduler: a busy grain or UI thread must not delay renewals.
        _renewal = Task.Run(() => RenewAsync(client));
        _release = new(() => Task.Run(ReleaseAsync));
    }

    /// <summary>Higher than that of every earlier holder. The protected resource should refuse a token below the highest it saw.</summary>
    public long FencingToken { get; }

    /// <summary>
    /// Cancelled a quarter of the lease before it can expire, when a renewal finds the lock gone, and on disposal. Pass it to all work
    /// under the lock.
    /// </summary>
    public CancellationToken Lost { get; }

    /// <summary>False once the lock is lost. It reads the clock, so it is right even while timers are late.</summary>
    public bool IsHeld => !Lost.IsCancellationRequested && Left > TimeSpan.Zero;

    /// <summary>Why the latest renewal or the release failed; null if it did not.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>The last quarter of the lease is the margin for stopping the work, and for skew between the nodes' clocks.</summary>
    private TimeSpan Left => Until(0.75);

    /// <summary>
    /// Releases the lock, unless another holder has it. If that fails, the lease ends by itself, and <see cref="Failure"/> says why.
    /// </summary>
    public ValueTask DisposeAsync() => new(_release.Value);

    private TimeSpan Until(double share) => TimeSpan.FromTicks(Math.Max(0, ((_record.Lease * share) - _record.Age).Ticks));

    private async Task RenewAsync(IKvClient client)
    {
        try
        {
            for (var failures = 0; ;)
            {
                await Task.Delay(Until(0.25), client.Clock(), _stop.Token);
                try
                {
                    if (!IsHeld) break;
                    if (!await _record.TryRenewAsync(_stop.Token))
                    {
                        Failure = new KvException(KvCodes.PreconditionFailed, "The lock has expired, or was deleted or replaced.");
                        break;
                    }
                    _lost.CancelAfter(Left);
                    (Failure, failures) = (null, 0);
                }
                catch (KvException failure)
                {
                    Failure = failure;
                    await client.BackOffAsync(failures++, _stop.Token);
                }
            }
        }
        catch (OperationCanceledException) when (Lost.IsCancellationRequested)
        {
            return;
        }
        catch (Exception failure)
        {
            Failure = failure;
        }
        // Not awaited: a callback may dispose of the lock, which waits for this method.
        _ = _lost.CancelAsync();
    }

    private async Task ReleaseAsync()
    {
        // The token is cancelled at once. Its callbacks are not awaited, since they may wait for this method.
        _ = _lost.CancelAsync();
        await _stop.CancelAsync();
        await _renewal;
        _stop.Dispose();
        Failure = await _record.TryRemoveAsync() ?? Failure;
    }
}
