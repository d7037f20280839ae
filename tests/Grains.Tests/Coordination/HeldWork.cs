using System.Collections.Concurrent;

namespace OrleansKv.Coordination;

/// <summary>A scheduler whose tasks wait until the test runs them.</summary>
internal sealed class HeldWork : TaskScheduler
{
    private readonly ConcurrentQueue<Task> _tasks = new();

    public void Run()
    {
        while (_tasks.TryDequeue(out var task)) TryExecuteTask(task);
    }

    protected override IEnumerable<Task> GetScheduledTasks() => _tasks;

    protected override void QueueTask(Task task) => _tasks.Enqueue(task);

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;
}
