using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Transactions;

/// <summary>
/// The steps that follow a transaction's answer would delay the node's next transaction, with messages and syncs of their own. So each
/// waits for that transaction to begin, and shares its first round. Where none follows in time, they soon stop waiting. Safe on any thread.
/// </summary>
internal sealed class Piggyback(TimeProvider time)
{
    private const int MaxWaitMilliseconds = 10;
    private const int ProbeInterval = 32;

    private readonly Lock _lock = new();
    private readonly HitRate _followed = new(missCost: 2, limit: 6);

    /// <summary>Completes when the waiting steps go; null while none waits.</summary>
    private TaskCompletionSource? _release;

    /// <summary>Lets the waiting steps go, as a transaction begins.</summary>
    public void Release()
    {
        if (Volatile.Read(ref _release) is { } release && TryRelease(release)) _followed.Note(isHit: true);
    }

    /// <summary>Waits for the next transaction, for about as long as a round has taken.</summary>
    public Task WaitAsync(TimeSpan round)
    {
        TaskCompletionSource release;
        lock (_lock)
        {
            if (_release is not null) return _release.Task;
            if (!_followed.ShouldTry(ProbeInterval)) return Task.CompletedTask;
            _release = release = new();
        }

        _ = GiveUpAsync(release, Waits.Whole(TimeSpan.FromMilliseconds(Math.Clamp(round.TotalMilliseconds, 1, MaxWaitMilliseconds))));
        return release.Task;
    }

    private async Task GiveUpAsync(TaskCompletionSource release, TimeSpan wait)
    {
        if (!await Waits.EndsWithinAsync(release.Task, wait, time) && TryRelease(release)) _followed.Note(isHit: false);
    }

    private bool TryRelease(TaskCompletionSource release)
    {
        lock (_lock)
        {
            if (_release != release) return false;
            _release = null;
        }

        release.SetResult();
        return true;
    }
}
