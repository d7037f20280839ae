using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Primitives.Pacing;

/// <summary>
/// Holds batches back while the thread pool has other work: that work may add calls to them. A message or a sync costs more than the
/// calls in it, so fewer and larger batches save processor time. When the pool runs out of work, one batch begins.
/// </summary>
/// <param name="time">The clock of the machine.</param>
/// <param name="countReadyWork">How much work waits in the pool.</param>
/// <param name="runLast">Puts work at the end of the pool's shared queue.</param>
internal sealed class IdleQueue(TimeProvider time, Func<long> countReadyWork, Action<IThreadPoolWorkItem> runLast) : IThreadPoolWorkItem
{
    /// <summary>After this time a batch begins at the next check, even if the pool is still busy.</summary>
    internal static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// The pool has one shared queue, and one queue for each thread. A thread takes work from another thread only when the shared queue is
    /// empty. A check that runs this soon after it was queued was alone in the shared queue. It counts the pool as idle: more checks would
    /// keep this thread from helping the others.
    /// </summary>
    internal static readonly TimeSpan EmptyQueueTime = TimeSpan.FromMicroseconds(20);

    private readonly Lock _lock = new();
    private readonly Queue<Waiting> _messages = new();
    private readonly Queue<Waiting> _syncs = new();
    private bool _isChecking;
    private long _queuedAt;

    /// <summary>The queue of this process. All its nodes share the pool.</summary>
    [SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "The simulator has its own pool and its own disk.")]
    internal static IdleQueue Shared { get; } = new(
        TimeProvider.System,
        static () => ThreadPool.PendingWorkItemCount,
        static work => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false));

    /// <summary>A scheduler for short tasks that begin batches for other nodes.</summary>
    internal TaskScheduler ForMessages() => new MessageScheduler(this);

    /// <summary>
    /// Queues the start of a batch for the disk. Messages go first: a node in this process may add their writes to such a batch.
    /// The action must be short, and must not throw.
    /// </summary>
    internal void AddSync(Action begin) => Add(_syncs, begin);

    /// <summary>One check: begins the batches that are overdue, or else one batch if the pool is idle.</summary>
    public void Execute()
    {
        var isIdle = time.GetElapsedTime(_queuedAt) < EmptyQueueTime || countReadyWork() == 0;
        for (; Take(isIdle) is { } begin; isIdle = false) begin();
        lock (_lock)
        {
            _isChecking = _messages.Count + _syncs.Count > 0;
            if (!_isChecking) return;
        }

        QueueCheck();
    }

    private void Add(Queue<Waiting> queue, Action begin)
    {
        lock (_lock)
        {
            queue.Enqueue(new Waiting(time.GetTimestamp(), begin));
            if (_isChecking) return;
            _isChecking = true;
        }

        QueueCheck();
    }

    private void QueueCheck()
    {
        _queuedAt = time.GetTimestamp();
        runLast(this);
    }

    private Action? Take(bool isIdle)
    {
        lock (_lock) return Take(_messages, isIdle) ?? Take(_syncs, isIdle);
    }

    private Action? Take(Queue<Waiting> queue, bool isIdle) =>
        queue.TryPeek(out var first) && (isIdle || time.GetElapsedTime(first.Since) >= MaxWait) ? queue.Dequeue().Begin : null;

    private readonly record struct Waiting(long Since, Action Begin);

    private sealed class MessageScheduler(IdleQueue queue) : TaskScheduler
    {
        protected override void QueueTask(Task task) => queue.Add(queue._messages, () => TryExecuteTask(task));

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task>? GetScheduledTasks() => null;
    }
}
