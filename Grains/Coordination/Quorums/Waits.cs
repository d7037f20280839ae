namespace OrleansKv.Coordination.Quorums;

/// <summary>How long a coordinator waits.</summary>
internal static class Waits
{
    /// <summary>The time that a replica has to answer: its time-out, or what is left of the request.</summary>
    public static TimeSpan Replica(Peers peers, DateTimeOffset deadline)
    {
        var left = deadline - peers.Time.GetUtcNow();
        if (left > peers.Options.ReplicaTimeout) return peers.Options.ReplicaTimeout;
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    /// <summary>The same, but half of what is left of the request at most.</summary>
    public static TimeSpan Half(Peers peers, DateTimeOffset deadline) =>
        Replica(peers, deadline - ((deadline - peers.Time.GetUtcNow()) / 2));

    /// <summary>
    /// Waits until a quorum is decided; false when the request's deadline came first.
    /// The quorum's <see cref="Quorum.SettleAsync"/> must be running.
    /// </summary>
    public static Task<bool> DecidedAsync(Peers peers, Quorum quorum, DateTimeOffset deadline)
    {
        // The replicas' time-out decides it anyway: a second timer is needed only when the deadline is nearer.
        var left = deadline - peers.Time.GetUtcNow();
        return left > peers.Options.ReplicaTimeout ? quorum.Decided : EndsWithinAsync(quorum.Decided, left, peers.Time).AsTask();
    }

    /// <summary>
    /// How long a replica may take before it counts as slow: longer than 99 % of its node's last answers to such reads took, and the configured
    /// least. Null while there have been too few.
    /// </summary>
    public static TimeSpan? Patience(Peers peers, ReplicaReference replica, bool isLarge) =>
        replica.Calls.Latency(isLarge).P99 is not { } p99 ? null
            : Whole(p99 > peers.Options.HedgeAfterAtLeast ? p99 : peers.Options.HedgeAfterAtLeast);

    /// <summary>Whole milliseconds, which is all that timers of tasks know: they would run out before a part of one, and who then finds that it is not yet time would wait for nothing.</summary>
    public static TimeSpan Whole(TimeSpan wait) => TimeSpan.FromMilliseconds(Math.Ceiling(wait.TotalMilliseconds));

    /// <summary>Waits for work that does not fail; false when it has not ended in time.</summary>
    public static async ValueTask<bool> EndsWithinAsync(Task work, TimeSpan wait, TimeProvider time)
    {
        if (!work.IsCompleted && wait > TimeSpan.Zero) await work.WaitAsync(wait, time).ConfigureAwait(Turns.InTurn);
        return work.IsCompleted;
    }
}
