using OrleansKv.Coordination;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Replicas;

namespace OrleansKv.Transactions;

public sealed class LockQueueTests
{
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(1);

    private readonly ManualTime _time = new();
    private readonly LockQueue _queue;

    public LockQueueTests() => _queue = new(new CoordinationOptions { RequestTimeout = 5 * Longest }, _time);

    [Fact]
    public async Task Transactions_wait_where_they_share_a_key_and_a_stuck_one_loses_its_place()
    {
        var (first, stuck, last, other) = (EnterAsync("ab"), EnterAsync("bc"), EnterAsync("cd"), EnterAsync("xy"));
        Assert.Equal((false, true), (stuck.IsCompleted, other.IsCompleted));

        (await first).Dispose();
        await stuck;
        Assert.False(last.IsCompleted);
        _time.Advance(Longest);
        await last;
    }

    [Fact]
    public async Task A_wait_ends_with_an_abort_or_at_its_own_time_out()
    {
        using var first = await EnterAsync("a");
        var hasty = EnterAsync("a", Longest / 2);
        await EnterAsync("a", aborted: new(canceled: true));
        Assert.False(hasty.IsCompleted);
        _time.Advance(Longest / 2);
        await hasty;
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task All_waiters_start_when_the_queue_is_stuck_but_not_when_it_is_slow(bool isStuck)
    {
        var waiters = Enumerable.Range(0, 9).Select(_ => EnterAsync("a")).ToList();
        for (var i = 0; i < (isStuck ? 3 : 7); i++)
        {
            var place = await waiters[i];
            _time.Advance(Longest);
            if (!isStuck) place.Dispose();
        }

        await waiters[isStuck ? 8 : 7];
        Assert.Equal(isStuck, waiters[8].IsCompleted);
    }

    private Task<IDisposable> EnterAsync(string keys, TimeSpan? patience = null, CancellationToken aborted = default) =>
        _queue.EnterAsync([.. keys.Select(static key => new ObjectKey("b", $"{key}"))], patience ?? Timeout.InfiniteTimeSpan, aborted)
            .AsTask().WaitAsync(Eventually.Patience, CancellationToken.None);
}
