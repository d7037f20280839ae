using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Services.Changes.Journals;

internal static class Pauses
{
    /// <summary>Waits for one of two tasks, for so long at most. It leaves nothing attached to them: they may never complete.</summary>
    public static async Task UntilAsync(Task first, Task second, TimeSpan most, TimeProvider time, CancellationToken token = default)
    {
        var over = new TaskCompletionSource();
        using (time.CreateTimer(End, over, Waits.Whole(most), Timeout.InfiniteTimeSpan))
        using (token.Register(End, over))
            await Task.WhenAny(first, second, over.Task);
        // Whoever completed the task may hold a lock, or be going through the waiters.
        await Task.Yield();

        static void End(object? over) => ((TaskCompletionSource)over!).TrySetResult();
    }
}
