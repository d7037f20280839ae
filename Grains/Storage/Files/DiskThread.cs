using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Storage.Files;

/// <summary>
/// The process's threads for batches of writes, whichever store they are for. The pool's few threads stay free for requests.
/// A store has one batch under way at a time. Where several nodes share a process, one thread works while the other waits for the disk;
/// more threads would only make the batches smaller.
/// </summary>
[SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "As in BlockingCalls: a simulated disk takes its place.")]
internal static class DiskThread
{
    /// <summary>How often a batch goes to the end of the pool's queue, at most, before it begins.</summary>
    private const int MaxPasses = 4;

    /// <summary>How many threads there are.</summary>
    internal static readonly int Count = Math.Min(2, Environment.ProcessorCount);

    private static readonly Queue<Batch> Waiting = new();
    private static readonly Lazy<bool> IsStarted = new(Start);

    [ThreadStatic]
    private static bool _isCurrent;

    /// <summary>True on such a thread: calls of the system may block it.</summary>
    internal static bool IsCurrent => _isCurrent;

    /// <summary>Runs work on one of the threads. At most one piece waits for each store.</summary>
    internal static Task RunAsync(Func<ValueTask> work)
    {
        _ = IsStarted.Value;
        var batch = new Batch(work);
        batch.Execute();
        return batch.Task;
    }

    private static bool Start()
    {
        for (var i = 0; i < Count; i++) new Thread(Serve) { IsBackground = true, Name = "Store commits" }.UnsafeStart();
        return true;
    }

    private static void Serve()
    {
        _isCurrent = true;
        while (true) _ = Take().RunAsync();
    }

    /// <summary>Waits without spinning, which a blocking collection would do before each batch, on cores that requests need.</summary>
    private static Batch Take()
    {
        lock (Waiting)
        {
            while (Waiting.Count == 0) Monitor.Wait(Waiting);
            return Waiting.Dequeue();
        }
    }

    private sealed class Batch(Func<ValueTask> work)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), IThreadPoolWorkItem
    {
        private int _passes;

        /// <summary>
        /// Hands the batch to a thread. While work waits in the pool, it queues behind that: some of it is about to write too.
        /// </summary>
        public void Execute()
        {
            if (_passes++ < MaxPasses && ThreadPool.PendingWorkItemCount > 0)
            {
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
                return;
            }

            lock (Waiting)
            {
                Waiting.Enqueue(this);
                // A thread that begins its store's next batch is about to be free for it.
                if (!IsCurrent) Monitor.Pulse(Waiting);
            }
        }

        /// <summary>Files answer at once on this thread, so the work is done when it returns. If not, it is waited for elsewhere.</summary>
        internal async Task RunAsync()
        {
            try
            {
                await work();
                SetResult();
            }
            catch (Exception exception)
            {
                SetException(exception);
            }
        }
    }
}
