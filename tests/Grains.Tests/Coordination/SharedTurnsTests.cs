using OrleansKv.Primitives.Pacing;

namespace OrleansKv.Coordination;

public sealed class SharedTurnsTests
{
    private readonly CountingScheduler _grain = new();
    private SharedTurns _turns = null!;

    public SharedTurnsTests() => new Task(() => _turns = new SharedTurns()).RunSynchronously(_grain);

    [Fact]
    public void Calls_that_wait_together_begin_in_one_turn_and_resume_in_one_more()
    {
        var replies = Enumerable.Range(0, 10).Select(static _ => new TaskCompletionSource<int>()).ToList();
        var calls = replies.ConvertAll(reply => _turns.RunAsync(async () => await reply.Task));
        Assert.Equal(1, _grain.RunAll());

        for (var i = 1; i < replies.Count; i++) replies[i].SetResult(i);

        Assert.Equal(1, _grain.RunAll());
        Assert.False(calls[0].IsCompleted);
        Assert.Equal(Enumerable.Range(1, 9), calls.Skip(1).Select(static call => call.Finished()));
    }

    [Fact]
    public void A_call_sees_neither_the_failure_nor_the_async_locals_of_another()
    {
        var key = new AsyncLocal<string?> { Value = "first" };
        var first = _turns.RunAsync(() => Task.FromResult<string?>(key.Value));
        var failed = _turns.RunAsync<int>(static () => throw new IOException("broken"));
        key.Value = null;
        Task<string?> last;
        using (ExecutionContext.SuppressFlow()) last = _turns.RunAsync(() => Task.FromResult(key.Value));

        _grain.RunAll();

        Assert.Equal(("first", true, null), (first.Finished(), failed.IsFaulted, last.Finished()));
    }

    [Fact]
    public void Callers_of_turns_that_were_made_in_shared_ones_join_those_in_order()
    {
        var (made, order) = (_turns.RunAsync(static () => Task.FromResult(new Turns())), new List<int>());
        _grain.RunAll();
        _ = NoteAsync(0);
        new Task(() => _ = NoteAsync(1)).RunSynchronously(_grain);
        _ = NoteAsync(2);

        Assert.Equal(1, _grain.RunAll());
        Assert.Equal([0, 1, 2], order);

        async Task NoteAsync(int caller)
        {
            await made.Finished();
            order.Add(caller);
        }
    }

    private sealed class CountingScheduler : TaskScheduler
    {
        private readonly Queue<Task> _waiting = new();

        public int RunAll()
        {
            var turns = 0;
            for (; _waiting.TryDequeue(out var task); turns++) TryExecuteTask(task);
            return turns;
        }

        protected override void QueueTask(Task task) => _waiting.Enqueue(task);

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => TryExecuteTask(task);

        protected override IEnumerable<Task> GetScheduledTasks() => _waiting;
    }
}
