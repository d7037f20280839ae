using OrleansKv.Coordination;

namespace OrleansKv.Changes;

internal static class Pauses
{
    /// <summary>Waits for one of two tasks, for so long at most. It leaves nothing attached to them: they may never complete.</summary>
    public static async Task UntilAsync(Task first, Task second, TimeSpan most, TimeProvider time, CancellationToken token = default)
    {
        using var timer = CancellationTokenSource.CreateLinkedTokenSource(token);
        await Task.WhenAny(first, second, Task.Delay(Waits.Whole(most), time, timer.Token));
        // Whoever completed the task may hold a lock, or be going through the waiters.
        await Task.Yield();
        // In this turn: CancelAsync would use another thread.
#pragma warning disable CA1849
        timer.Cancel();
#pragma warning restore CA1849
    }
}
