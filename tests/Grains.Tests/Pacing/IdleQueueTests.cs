using OrleansKv.Primitives.Pacing;

namespace OrleansKv.Pacing;

public sealed class IdleQueueTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromTicks(1);

    private readonly ManualTime _time = new();
    private readonly Queue<IThreadPoolWorkItem> _checks = new();
    private readonly List<string> _begun = [];
    private readonly IdleQueue _queue;
    private long _readyWork;

    public IdleQueueTests() => _queue = new IdleQueue(_time, () => _readyWork, _checks.Enqueue);

    [Fact]
    public void A_batch_waits_while_the_pool_has_work_and_begins_when_it_has_none()
    {
        _readyWork = 1;
        AddSync("sync");
        CheckAfter(IdleQueue.EmptyQueueTime);
        Assert.Empty(_begun);
        _readyWork = 0;
        CheckAfter(IdleQueue.EmptyQueueTime);
        Assert.Equal(["sync"], _begun);
    }

    [Fact]
    public void An_idle_pool_begins_one_batch_at_a_time_with_messages_first_and_older_ones_first()
    {
        AddSync("sync 1");
        AddMessage("message 1");
        AddSync("sync 2");
        AddMessage("message 2");
        for (var checks = 1; checks <= 4; checks++)
        {
            CheckAfter(IdleQueue.EmptyQueueTime);
            Assert.Equal(checks, _begun.Count);
        }

        Assert.Equal(["message 1", "message 2", "sync 1", "sync 2"], _begun);
    }

    [Theory]
    [InlineData(-1, new string[0])]
    [InlineData(0, new[] { "message", "sync" })]
    public void In_a_busy_pool_all_batches_begin_that_have_waited_for_the_longest_time(int ticksBeyond, string[] begun)
    {
        _readyWork = 1;
        AddSync("sync");
        AddMessage("message");
        _time.Advance(IdleQueue.MaxWait + (ticksBeyond * Tick));
        AddMessage("young");
        CheckAfter(TimeSpan.Zero);
        Assert.Equal(begun, _begun);
    }

    [Theory]
    [InlineData(-1, 1)]
    [InlineData(0, 0)]
    public void A_check_that_runs_at_once_does_not_wait_for_work_in_the_queues_of_other_threads(int ticksBeyond, int begun)
    {
        _readyWork = 1;
        AddSync("sync");
        CheckAfter(IdleQueue.EmptyQueueTime + (ticksBeyond * Tick));
        Assert.Equal(begun, _begun.Count);
    }

    [Fact]
    public void Checks_end_with_the_last_batch_and_begin_again_with_the_next()
    {
        _queue.AddSync(() => AddSync("added during a check"));
        CheckAfter(TimeSpan.Zero);
        CheckAfter(TimeSpan.Zero);
        Assert.Empty(_checks);
        AddSync("later");
        CheckAfter(TimeSpan.Zero);
        Assert.Equal(["added during a check", "later"], _begun);
    }

    private void AddSync(string name) => _queue.AddSync(() => _begun.Add(name));

    private void AddMessage(string name) =>
        _ = Task.Factory.StartNew(() => _begun.Add(name), CancellationToken.None, TaskCreationOptions.None, _queue.ForMessages());

    /// <summary>Runs the one check that waits in the pool.</summary>
    private void CheckAfter(TimeSpan wait)
    {
        _time.Advance(wait);
        Assert.Single(_checks);
        _checks.Dequeue().Execute();
    }
}
