namespace OrleansKv.Testing.Faults;

/// <summary>
/// The way between two nodes. As in a network that loses every packet, nobody is told of a cut: what was sent arrives when it is mended.
/// </summary>
internal sealed class NetworkLink
{
    private volatile TaskCompletionSource? _cut;
    private long _delay;

    /// <summary>How much later everything arrives.</summary>
    public TimeSpan Delay
    {
        get => new(Interlocked.Read(ref _delay));
        set => Interlocked.Exchange(ref _delay, value.Ticks);
    }

    /// <summary>Lets nothing through any more.</summary>
    public void Cut() => _cut ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Lets everything through at once again.</summary>
    public void Heal()
    {
        Delay = TimeSpan.Zero;
        Interlocked.Exchange(ref _cut, null)?.SetResult();
    }

    /// <summary>Completes when what is sent now arrives, or its connection has ended.</summary>
    public ValueTask PassAsync(CancellationToken connectionClosed) =>
        _cut is null && Delay == TimeSpan.Zero ? ValueTask.CompletedTask : new ValueTask(WaitAsync(connectionClosed));

    private async Task WaitAsync(CancellationToken connectionClosed)
    {
        await Task.Delay(Delay, connectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (_cut is { } cut && !connectionClosed.IsCancellationRequested)
            await cut.Task.WaitAsync(connectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
