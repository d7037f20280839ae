using OrleansKv.Client.Fixtures;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client.Changes;

public sealed class ReconnectTests
{
    private static readonly KvClientOptions Quick = new() { RetryDelay = TimeSpan.FromMilliseconds(1), MaxRetries = 0 };

    private readonly FakeTransport _transport = new("b", "a");

    [Fact]
    public async Task A_watch_stays_at_a_node_until_it_fails_or_freezes_and_ends_only_with_a_refusal()
    {
        _transport.Answer = (_, token) => _transport.Polls.Count switch
        {
            3 => new TaskCompletionSource<long>().Task.WaitAsync(token),
            4 => throw KvErrors.NotSent("It is down.", null),
            5 => throw new KvException(KvCodes.QuorumNotMet),
            6 => Task.FromResult(-6L),
            7 => throw new KvException(KvCodes.CursorExpired),
            var count => Task.FromResult((long)count),
        };
        await using var client = new FakeTransportClient(Quick, _transport, null, new FastTimers(), static () => 0);
        var refusal = await Assert.ThrowsAsync<KvException>(
            async () => await client.WatchAsync("b", new() { Since = KvWatchOptions.Now }).CountAsync());
        Assert.Equal(410, refusal.Status);
        Assert.Equal(["a now 0", "a c1 5", "a c2 5", "b c2 0", "b c2 0", "a c2 0", "a c6 0"], _transport.Polls);
    }

    [Fact]
    public async Task Cancelling_or_disposing_ends_a_watch_that_reconnects()
    {
        _transport.Answer = static (_, _) => throw KvErrors.NotSent("It is down.", null);
        var client = new FakeTransportClient(Quick, _transport, null, null, static () => 0);
        using var stop = new CancellationTokenSource();
        var (cancelled, other) = (client.WatchAsync("b").CountAsync(stop.Token).AsTask(), client.WatchAsync("b").CountAsync().AsTask());
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await client.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => other);
    }

    private sealed class FastTimers : TimeProvider
    {
        public override long GetTimestamp() => 1;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime / 1000, period);
    }
}
