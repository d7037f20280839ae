using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>
/// Has a node meet all others: each keeps that it is there, and says whom it knows. Used from the turns of the anti-entropy grain.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="remembered">Whom it knows.</param>
/// <param name="peers">Its ring, and the way to the others.</param>
/// <param name="callTimeout">How long one is waited for.</param>
/// <param name="metWithAnother">Called in the turn in which it is news that the node was met with another data directory than the one that it has.</param>
/// <param name="logger">The log.</param>
internal sealed class NodeMeetings(
    string node, RememberedNodes remembered, Peers peers, TimeSpan callTimeout, Action<string> metWithAnother, ILogger logger)
{
    private static readonly Backoff Retry = Backoff.FromMilliseconds(50, 5_000);

    /// <summary>The others that have said whom they know, and those that have kept that this one is there.</summary>
    private readonly HashSet<string> _answered = new(StringComparer.Ordinal);
    private readonly HashSet<string> _told = new(StringComparer.Ordinal);

    /// <summary>When those that are not told yet are met again, and how long the pause before that is.</summary>
    private readonly Dictionary<string, (TimeSpan At, TimeSpan Pause)> _next = new(StringComparer.Ordinal);

    /// <summary>The newest version of the ring that one of them goes by.</summary>
    public long NewestRing { get; private set; }

    /// <summary>
    /// True when at least half of the others have answered: enough where most of them know this one. Those of the ring above all: nodes that have just started, and know nobody, must not outvote them. And by a ring as
    /// new as any that was heard of.
    /// </summary>
    public bool HaveEnoughAnswered => Ring.Version >= NewestRing && IsHalf(RingsOthers()) && IsHalf(Others());

    public bool HaveAllAnswered => RingsOthers().TrueForAll(_answered.Contains);

    /// <summary>True when most of the ring's others have kept that this one is there, or the ring has no others; by a ring as new as any that was heard of.</summary>
    public bool HaveMostKept => Ring.Version >= NewestRing && RingsOthers() is var others && others.Count(_told.Contains) is var told && (2 * told > others.Count || others.Count == 0);

    private RingSnapshot Ring => peers.Replicas.Ring;

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    /// <summary>Begins to meet those that can be reached and that have not kept yet that this one is there.</summary>
    /// <param name="identity">What tells the node's data directory from others; durable, since those that it has met keep it.</param>
    public void Begin(string identity)
    {
        foreach (var other in Others())
            if (!_told.Contains(other) && (!_next.TryGetValue(other, out var next) || Now >= next.At) && peers.IsReachable(other))
                _ = MeetAsync(other, identity);
    }

    private async Task MeetAsync(string other, string identity)
    {
        var pause = _next.TryGetValue(other, out var last) ? last.Pause : Retry.First;
        _next[other] = (TimeSpan.MaxValue, pause);
        var failure = await Fallible.FailureOfAsync(() => AskAsync(other, identity));
        _next[other] = (Now + pause, Retry.After(pause));
        // Nodes that start together are not all ready at once: only trouble that lasts is worth a line.
        if (!_told.Contains(other) && pause == Retry.Longest) logger.NotMet(node, other, failure ?? "it could not keep it");
    }

    private async Task AskAsync(string other, string identity)
    {
        var notes = await peers.Grains.GetGrain<IAntiEntropyGrain>(other).MeetAsync(node, identity).AsTask()
            .WaitAsync(callTimeout, peers.Time);
        foreach (var (known, identities) in notes.Nodes)
        {
            if (identities.Count(identity => remembered.Note(known, identity)) > 0 && known == node) metWithAnother(other);
        }

        NewestRing = Math.Max(NewestRing, notes.RingVersion);
        _answered.Add(other);
        if (notes.IsKept) _told.Add(other);
    }

    /// <summary>All that may know something, also outside the ring: after a lost disk, the ring may be that of the founders.</summary>
    private List<string> Others() => [.. peers.MembersAndSpares.Where(other => other != node)];

    private List<string> RingsOthers() => [.. Ring.Nodes.Where(other => other != node)];

    private bool IsHalf(List<string> others) => 2 * others.Count(_answered.Contains) >= others.Count;
}

/// <summary>
/// The nodes that are known to be there, or to have been, each by what tells its data directories from others of that name. Of two that are known of one node at least one is not the one that it has: so no more than that are kept
/// of another, and it shows all the same that a disk was lost. Pure.
/// </summary>
internal sealed class RememberedNodes(string self)
{
    private const int MaxIdentities = 2;

    /// <summary>The directories of each node.</summary>
    public SortedDictionary<string, string[]> All { get; } = new(StringComparer.Ordinal);

    /// <summary>Takes note of a directory of a node; true when that is news.</summary>
    /// <param name="node">The node.</param>
    /// <param name="identity">What tells the directory from others.</param>
    /// <param name="isMet">Whether the node itself says that it has this one, which then takes the place of the oldest.</param>
    public bool Note(string node, string identity, bool isMet = false)
    {
        var known = All.GetValueOrDefault(node, []);
        var isFull = node != self && known.Length == MaxIdentities;
        if (known.Contains(identity) || (isFull && !isMet)) return false;
        All[node] = [.. known.Skip(isFull ? 1 : 0), identity];
        return true;
    }
}
