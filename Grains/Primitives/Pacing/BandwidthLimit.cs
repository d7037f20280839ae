namespace OrleansKv.Primitives.Pacing;

/// <summary>A limit in bytes per second, which may change at any time. Not safe for concurrent use.</summary>
internal sealed class BandwidthLimit(Func<double> bytesPerSecond, TimeProvider time)
{
    /// <summary>The bytes of this much time may pass at once.</summary>
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(50);

    private TimeSpan _paidUntil = TimeSpan.MinValue;

    /// <summary>Counts bytes, and completes when more may follow.</summary>
    /// <exception cref="OperationCanceledException">The work is to end here.</exception>
    public Task SpendAsync(long bytes, CancellationToken stopping)
    {
        if (stopping.IsCancellationRequested) return Task.FromCanceled(stopping);
        var now = time.GetElapsedTime(0);
        _paidUntil = (_paidUntil > now ? _paidUntil : now) + TimeSpan.FromSeconds(bytes / bytesPerSecond());
        return _paidUntil - now > Burst ? Task.Delay(_paidUntil - now, time, stopping) : Task.CompletedTask;
    }
}
