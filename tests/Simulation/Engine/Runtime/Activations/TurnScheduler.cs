using System.Collections.Concurrent;

namespace OrleansKv.Simulation.Engine;

/// <summary>
/// Runs the turns of one activation, or of a silo's own work, one at a time. Whatever is awaited in a turn resumes in another turn. The executor chooses every
/// turn. Work of a killed silo is dropped.
/// </summary>
internal sealed class TurnScheduler(SiloRuntime silo, Activation? activation) : TaskScheduler, IThreadPoolWorkItem
{
    /// <summary>An execution context without values, for turns to start from.</summary>
    private static readonly ExecutionContext CleanContext = CaptureCleanContext();

    [ThreadStatic]
    private static TurnScheduler? _current;

    /// <summary>Tasks and actions.</summary>
    private readonly ConcurrentQueue<object> _turns = new();
    private Action? _runNext;
    private int _isScheduled;

    public static bool IsInTurn => _current is not null;

    public static Activation? CurrentActivation => _current?.Activation;

    public override int MaximumConcurrencyLevel => 1;

    private Activation? Activation => activation;

    /// <summary>Queues an action as a turn.</summary>
    public void Post(Action action) => Enqueue(action);

    /// <summary>Runs an action on this stack with the values of a request, of which what runs after it sees nothing.</summary>
    public static void RunWith(Dictionary<string, object>? requestContext, Action action)
    {
        var outer = ExecutionContext.Capture();
        ExecutionContext.Restore(CleanContext);
        if (requestContext is not null) RequestContext.Values = requestContext;
        action();
        ExecutionContext.Restore(outer ?? CleanContext);
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (silo.IsKilled)
        {
            _turns.Clear();
            return;
        }

        if (activation is not null) silo.GrainTurns++;
        var outer = _current;
        _current = this;
        RunWith(null, _runNext ??= RunNext);
        _current = outer;
        Interlocked.Exchange(ref _isScheduled, 0);
        if (!_turns.IsEmpty) Schedule();
    }

    protected override void QueueTask(Task task) => Enqueue(task);

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => !taskWasPreviouslyQueued && _current == this && TryExecuteTask(task);

    protected override IEnumerable<Task> GetScheduledTasks() => _turns.OfType<Task>();

    private void Enqueue(object turn)
    {
        _turns.Enqueue(turn);
        Schedule();
    }

    private void Schedule()
    {
        if (Interlocked.CompareExchange(ref _isScheduled, 1, 0) == 0) silo.Executor.Execute(this);
    }

    private void RunNext()
    {
        _turns.TryDequeue(out var turn);
        // Only a task makes this the current task scheduler.
        if (turn is Task task) TryExecuteTask(task);
        else new Task(() => Run((Action)turn!)).RunSynchronously(this);
    }

    private static ExecutionContext CaptureCleanContext()
    {
        ExecutionContext? context = null;
        var thread = new Thread(() => context = ExecutionContext.Capture());
        thread.UnsafeStart();
        thread.Join();
        return context!;
    }

    private void Run(Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception)
        {
            EngineLog.ActionFailed(silo.Log, exception, activation?.GrainId.ToString() ?? "the silo");
        }
    }
}
