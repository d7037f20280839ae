using System.Collections.Concurrent;

namespace OrleansKv.Coordination;

/// <summary>A scheduler whose tasks wait until the test runs them.</summary>
internal sealed class HeldWork : TaskScheduler
{
    private readonly ConcurrentQueue<Task> _tasks = new();

    /// <summary>Begins a call here, so that it goes on on the thread that completes what it waits for.</summary>
    public Task<T> BeginAsync<T>(Func<Task<T>> call)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        var task = new Task<Task<T>>(call);
        task.RunSynchronously(this);
        return task.Unwrap();
    }

    public void Run()
    {
        while (_tasks.TryDequeue(out var task)) TryExecuteTask(task);
    }

    protected override IEnumerable<Task> GetScheduledTasks() => _tasks;

    protected override void QueueTask(Task task) => _tasks.Enqueue(task);

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => TryExecuteTask(task);
}
