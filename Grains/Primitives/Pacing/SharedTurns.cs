namespace OrleansKv.Primitives.Pacing;

/// <summary>
/// Runs all steps that wait for a grain in one turn. On the grain's own scheduler, each await of each request takes a task and a turn.
/// A step may overtake the grain's other turns. To be made in one of those.
/// </summary>
internal sealed class SharedTurns : SynchronizationContext
{
    private readonly TaskScheduler _scheduler = TaskScheduler.Current;
    private readonly Lock _lock = new();
    private List<(SendOrPostCallback Step, object? State)> _waiting = [], _running = [];
    private Action? _run;

    /// <summary>Runs a call in shared turns. It gets the caller's async locals, unless their flow is off.</summary>
    public Task<TResult> RunAsync<TResult>(Func<Task<TResult>> call)
    {
        var begin = new Task<Task<TResult>>(call);
        Post(static task => ((Task)task!).RunSynchronously(TaskScheduler.Current), begin);
        return begin.Unwrap();
    }

    /// <inheritdoc cref="Turns.GetAwaiter"/>
    public Turns.Awaiter GetAwaiter() => new(_scheduler, this);

    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_lock)
        {
            _waiting.Add((d, state));
            if (_waiting.Count > 1) return;
        }

        // The turn serves many callers, so it must not have the async locals of this one, such as its access key.
        using (ExecutionContext.SuppressFlow()) new Task(_run ??= Run).Start(_scheduler);
    }

    private void Run()
    {
        lock (_lock) (_running, _waiting) = (_waiting, _running);
        var outer = Current;
        SetSynchronizationContext(this);
        foreach (var (step, state) in _running) step(state);
        SetSynchronizationContext(outer);
        _running.Clear();
    }
}
