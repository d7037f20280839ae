namespace OrleansKv.Client.Requests;

/// <summary>
/// Bounds a client's retries after overload, which would otherwise multiply the load that caused it. A token bucket: a retry takes a token,
/// ten calls that succeed earn one, and so does time. Safe on any thread.
/// </summary>
internal sealed class RetryBudget(TimeProvider time)
{
    internal const int Capacity = 100, PerSecond = 10, CallsPerRetry = 10;

    private readonly Lock _lock = new();
    private double _tokens = Capacity;
    private long _filledAt = time.GetTimestamp();
    private int _successes;

    /// <summary>A node that is down or lacks a quorum is not made worse by retries, and must not use up the budget.</summary>
    public static bool AppliesTo(KvException failure) =>
        !failure.IsUnreachable && failure.Code is KvCodes.Overloaded or KvCodes.DeadlineExceeded;

    public void NoteSuccess()
    {
        if (Volatile.Read(ref _successes) < Capacity * CallsPerRetry) Interlocked.Increment(ref _successes);
    }

    public bool TryTake()
    {
        lock (_lock)
        {
            var now = time.GetTimestamp();
            var earned = (time.GetElapsedTime(_filledAt, now).TotalSeconds * PerSecond)
                + ((double)Interlocked.Exchange(ref _successes, 0) / CallsPerRetry);
            (_tokens, _filledAt) = (Math.Min(Capacity, _tokens + earned), now);
            if (_tokens < 1) return false;
            _tokens--;
            return true;
        }
    }
}
