using OrleansKv.Reaping;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Reaping;

/// <summary>What a node has learned of the cluster at the start of a round, and the rules that follow from it. No I/O.</summary>
/// <param name="Options">The settings.</param>
/// <param name="Ring">The ring.</param>
/// <param name="Began">This node's monotonic clock, before it asked.</param>
/// <param name="Time">The slowest clock of all nodes that answered, so that a fast one takes no value that others still show.</param>
/// <param name="Ranges">Those nodes, each with at least those of the round's ranges of which it holds something.</param>
internal sealed record ReapRound(
    ReapingOptions Options, RingSnapshot Ring, TimeSpan Began, DateTimeOffset Time, IReadOnlyDictionary<string, HashSet<int>> Ranges)
{
    /// <summary>Where late messages do no harm, the confirmations are only so far apart that the floor refuses no timely accept.</summary>
    public static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(2);

    /// <summary>Since when every node has answered in every round, by this ring; null if one has not answered now.</summary>
    public TimeSpan? AllUpSince { get; init; }

    /// <summary>Whether some node is near its memory limit.</summary>
    public bool IsMemoryShort { get; init; }

    /// <summary>True if the nodes have stored no new <see cref="ReapHorizon"/> for this round. No plain key may go then.</summary>
    public bool LacksHorizon { get; init; }

    /// <summary>By bucket that is linked with another cluster, how long ago its links had delivered everything.</summary>
    public IReadOnlyDictionary<string, TimeSpan> Backlogs { get; init; } = ImmutableDictionary<string, TimeSpan>.Empty;

    /// <summary>The plain buckets that have taken records from another cluster, and send none.</summary>
    public IReadOnlySet<string> Standbys { get; init; } = ImmutableHashSet<string>.Empty;

    /// <summary>Keys with these traits are dead if they end before this time, in ticks.</summary>
    public long DeadBefore(KeyTraits traits, bool isStandby = false)
    {
        // An old copy of a register has no vote, and is checked against the floor. So a full node can do without its grace.
        var hasGrace = traits.HasFlag(KeyTraits.Deleted) && !(IsMemoryShort && traits.HasFlag(KeyTraits.Register));
        // After a failover, the other cluster may still hold a value that would have lived longer. The way back must replace it.
        hasGrace |= isStandby && (traits & (KeyTraits.NeverShortened | KeyTraits.ReplacedNothing)) == 0;
        return Time.UtcTicks - (hasGrace ? Options.Grace.Ticks : 0);
    }

    /// <summary>Whether a key has ended, and has had the grace that it needs.</summary>
    public bool IsDead(IndexedKey key) => key.EndTicks < DeadBefore(key.Traits, Standbys.Count > 0 && Standbys.Contains(BucketOf(key)));

    /// <summary>Any node may be a fallback for a plain key. Only home replicas hold a register.</summary>
    public bool MayConfirm(KeyTraits traits) => AllUpSince is not null || traits.HasFlag(KeyTraits.Register);

    /// <summary>Whether to confirm a key now.</summary>
    public bool IsDue(IndexedKey key) => IsReady(key) && !(LacksHorizon && IsConfirmed(key) && !key.Is(KeyTraits.Register));

    /// <summary>Whether a key has its first confirmation. A node that was away since then may have held messages back.</summary>
    public bool IsConfirmed(IndexedKey key) => key.ConfirmedAt is { } at && (key.Is(KeyTraits.Register) || at >= AllUpSince);

    /// <summary>
    /// Whether the second confirmation is due. What was on its way between two nodes at the first one has arrived by then, and the bucket's
    /// links have caught up.
    /// </summary>
    public bool HasWaited(IndexedKey key)
    {
        if (!IsConfirmed(key)) return false;
        var waited = Began - key.ConfirmedAt;
        if (Backlogs.Count > 0 && Backlogs.TryGetValue(BucketOf(key), out var backlog)) return waited - backlog >= Options.ConfirmedFor;
        return waited >= Options.ConfirmedFor || (waited >= ShortWait && key.Is(KeyTraits.Register | KeyTraits.ReplacedNothing));
    }

    /// <summary>Whether a key that is dead by its traits has a long wait: for a standby's grace, or for a link far behind.</summary>
    public bool IsHeldByLink(IndexedKey key) => !IsDead(key) || (!IsReady(key) && Began - key.ConfirmedAt > 2 * Options.ConfirmedFor);

    private bool IsReady(IndexedKey key) => IsDead(key) && MayConfirm(key.Traits) && (!IsConfirmed(key) || HasWaited(key));

    private static string BucketOf(IndexedKey key) => CellNames.OwnerOf(key.Key.Bucket);
}
