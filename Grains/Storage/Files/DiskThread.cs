namespace OrleansKv.Storage.Files;

/// <summary>
/// The process's threads for batches of writes, whichever store they are for. The pool's few threads stay free for requests.
/// A store has one batch under way at a time. Where several nodes share a process, one thread works while the other waits for the disk;
/// more threads would only make the batches smaller.
/// </summary>
internal static class DiskThread
{
    /// <summary>How many threads there are.</summary>
    internal static readonly int Count = Math.Min(2, Environment.ProcessorCount);

    /// <summary>The node program finds them by this name, and sets how they are scheduled.</summary>
    private static readonly BlockingThreads Threads = new("Store commits", Count);

    /// <summary>True on such a thread: calls of the system may block it.</summary>
    internal static bool IsCurrent => Threads.IsCurrent;

    /// <summary>Runs work on one of the threads, after the <see cref="IdleQueue"/>. At most one piece waits for each store.</summary>
    internal static Task RunAsync(Func<ValueTask> work)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        // The first read of Threads starts a thread. If that fails, the caller must get the error, not the queue.
        var threads = Threads;
        IdleQueue.Shared.AddSync(() => threads.Run(() => _ = RunAsync(work, done)));
        return done.Task;
    }

    /// <summary>Files answer at once on this thread, so the work is done when it returns. If not, it is waited for elsewhere.</summary>
    private static async Task RunAsync(Func<ValueTask> work, TaskCompletionSource done)
    {
        try
        {
            await work();
            done.SetResult();
        }
        catch (Exception exception)
        {
            done.SetException(exception);
        }
    }
}
