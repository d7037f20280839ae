namespace OrleansKv.Coordination;

/// <summary>How long a coordinator waits.</summary>
internal static class Waits
{
    /// <summary>Goes on in the grain's turns, also when the time is up.</summary>
    public const ConfigureAwaitOptions InTurn = ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing;

    /// <summary>The time that a replica has to answer: its time-out, or what is left of the request.</summary>
    public static TimeSpan Replica(CoordinatorServices services, DateTimeOffset deadline)
    {
        var left = deadline - services.Time.GetUtcNow();
        if (left > services.Options.ReplicaTimeout) return services.Options.ReplicaTimeout;
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    /// <summary>The same, but half of what is left of the request at most.</summary>
    public static TimeSpan Half(CoordinatorServices services, DateTimeOffset deadline) =>
        Replica(services, deadline - ((deadline - services.Time.GetUtcNow()) / 2));

    /// <summary>
    /// Waits until a quorum is decided; false when the request's deadline came first.
    /// The quorum's <see cref="Quorum.SettleAsync"/> must be running.
    /// </summary>
    public static Task<bool> DecidedAsync(CoordinatorServices services, Quorum quorum, DateTimeOffset deadline)
    {
        // The replicas' time-out decides it anyway: a second timer is needed only when the deadline is nearer.
        var left = deadline - services.Time.GetUtcNow();
        return left > services.Options.ReplicaTimeout ? quorum.Decided : EndsWithinAsync(quorum.Decided, left, services.Time).AsTask();
    }

    /// <summary>
    /// How long a replica may take before it counts as slow: longer than 99 % of its node's last answers to such reads took, and the configured
    /// least. Null while there have been too few.
    /// </summary>
    public static TimeSpan? Patience(CoordinatorServices services, ReplicaReference replica, bool isLarge) =>
        replica.Calls.Latency(isLarge).P99 is not { } p99 ? null : Whole(p99 > services.Options.HedgeAfterAtLeast ? p99 : services.Options.HedgeAfterAtLeast);

    /// <summary>Whole milliseconds, which is all that timers of tasks know: they would run out before a part of one, and who then finds that it is not yet time would wait for nothing.</summary>
    public static TimeSpan Whole(TimeSpan wait) => TimeSpan.FromMilliseconds(Math.Ceiling(wait.TotalMilliseconds));

    /// <summary>Waits for work that does not fail; false when it has not ended in time.</summary>
    public static async ValueTask<bool> EndsWithinAsync(Task work, TimeSpan wait, TimeProvider time)
    {
        if (!work.IsCompleted && wait > TimeSpan.Zero) await work.WaitAsync(wait, time).ConfigureAwait(InTurn);
        return work.IsCompleted;
    }
}
