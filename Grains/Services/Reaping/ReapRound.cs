using OrleansKv.Ring;

namespace OrleansKv.Reaping;

/// <summary>What a node has learned of the cluster at the start of a round, and the rules that follow from it. No I/O.</summary>
/// <param name="Options">The settings.</param>
/// <param name="Ring">The ring.</param>
/// <param name="Began">This node's monotonic clock, before it asked.</param>
/// <param name="Time">The slowest clock of all nodes that answered, so that a fast one takes no value that others still show.</param>
/// <param name="Ranges">Those nodes, each with the ranges of which it holds something.</param>
internal sealed record ReapRound(
    ReapingOptions Options, RingSnapshot Ring, TimeSpan Began, DateTimeOffset Time, IReadOnlyDictionary<string, HashSet<int>> Ranges)
{
    /// <summary>Where late messages do no harm, the confirmations are only so far apart that the floor refuses no timely accept.</summary>
    public static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(2);

    /// <summary>Since when every node has answered in every round, by this ring; null if one has not answered now.</summary>
    public TimeSpan? AllUpSince { get; init; }

    /// <summary>Whether some node is near its memory limit.</summary>
    public bool IsMemoryShort { get; init; }

    /// <summary>By bucket that is linked with another cluster, how long ago its links had delivered everything.</summary>
    public IReadOnlyDictionary<string, TimeSpan> Backlogs { get; init; } = ImmutableDictionary<string, TimeSpan>.Empty;

    /// <summary>The plain buckets that have taken records from another cluster, and send none.</summary>
    public IReadOnlySet<string> Standbys { get; init; } = ImmutableHashSet<string>.Empty;

    /// <summary>Whether a key has ended, and has had the grace that it needs. Without a bucket, links do not count.</summary>
    public bool IsDead(Ending key, string? bucket = null)
    {
        // An old copy of a register has no vote, and is checked against the floor. So a full node can do without its grace.
        var hasGrace = key.Is(EndingTraits.Deleted) && !(IsMemoryShort && key.Is(EndingTraits.Register));
        // After a failover, the other cluster may still hold a value that would have lived longer. The way back must replace it.
        hasGrace |= bucket is not null && Standbys.Contains(bucket) && !key.Is(EndingTraits.NeverShortened | EndingTraits.ReplacedNothing);
        return key.Ticks < Time.UtcTicks - (hasGrace ? Options.Grace.Ticks : 0);
    }

    /// <summary>Whether to confirm a key now. Any node may be a fallback for a plain key. Only home replicas hold a register.</summary>
    public bool IsDue(Ending key, string? bucket = null) =>
        IsDead(key, bucket) && (AllUpSince is not null || key.Is(EndingTraits.Register)) && (!IsConfirmed(key) || HasWaited(key, bucket));

    /// <summary>Whether a key has its first confirmation. A node that was away since then may have held messages back.</summary>
    public bool IsConfirmed(Ending key) =>
        key.ConfirmedAt != Ending.Unconfirmed && (key.Is(EndingTraits.Register) || key.ConfirmedAt >= AllUpSince);

    /// <summary>
    /// Whether the second confirmation is due. What was on its way between two nodes at the first one has arrived by then, and the bucket's
    /// links have caught up. Without a bucket, links do not count.
    /// </summary>
    public bool HasWaited(Ending key, string? bucket = null)
    {
        if (!IsConfirmed(key)) return false;
        var waited = Began - key.ConfirmedAt;
        if (bucket is not null && Backlogs.TryGetValue(bucket, out var backlog)) return waited - backlog >= Options.ConfirmedFor;
        return waited >= Options.ConfirmedFor || (waited >= ShortWait && key.Is(EndingTraits.Register | EndingTraits.ReplacedNothing));
    }
}
