using OrleansKv.Services.Transfer;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>
/// Which exchange a node begins next. Those of a repair round go first, then those that are due, the longest due first; a peer that is down is left out, and is
/// overdue when it is back. All are due when the node starts.
/// </summary>
/// <remarks><paramref name="random"/>: spreads exchanges over time.</remarks>
internal sealed class ExchangeSchedule(string node, AntiEntropyOptions options, Random random)
{
    private static readonly TimeSpan FirstRetry = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Postponement = TimeSpan.FromSeconds(3);

    private readonly List<ExchangePair> _pairs = [];

    private RingSnapshot? _ring;
    private string[] _peers = [];
    private int _widest;

    /// <summary>Every pair, by range and peer.</summary>
    public IEnumerable<ExchangePair> Pairs => _pairs;

    /// <summary>The last repair round; null when there was none.</summary>
    public RepairRoundStatus? Round { get; private set; }

    /// <summary>
    /// Follows the ring, and the largest number of home replicas that a bucket may have. Of a range that moves, all nodes that get writes exchange with each other, whatever the N of the buckets in
    /// it; those that are to be filled begin that, at once.
    /// </summary>
    public void Follow(RingSnapshot ring, int widest, TimeSpan now)
    {
        if (ReferenceEquals(ring, _ring) && widest == _widest) return;
        (_ring, _widest) = (ring, widest);
        var old = _pairs.ToDictionary(static pair => (pair.Range, pair.Peer));
        _pairs.Clear();
        for (var range = 0; range < ring.KeyRanges; range++)
        {
            var layout = ring.LayoutOf(range);
            var most = ring.Moves(range) ? BucketRules.MaxN : _widest;
            var place = layout.PlaceOf(node);
            if (place >= most) continue;
            var isFilled = layout.IsFilled(node, most);
            var others = layout.WriteHomes(most).Where(peer => peer != node && !ring.State.IsRemoved(peer)).ToList();
            foreach (var (index, peer) in others.Order(StringComparer.Ordinal).Index())
            {
                if (!old.Remove((range, peer), out var pair))
                    pair = new ExchangePair(range, peer) { Due = !isFilled && layout.IsFilled(peer, most) ? now + options.Interval : now };
                (pair.SharedBy, pair.Version) = (Math.Max(place, layout.PlaceOf(peer)) + 1, layout.Version);
                pair.Copies = isFilled && pair.LastVersion != layout.Version
                    ? layout.From.Take(RingBuilder.UsualReplicas).Count(holder => !ring.State.IsRemoved(holder)) : int.MaxValue;
                if (pair.Copies < int.MaxValue) (pair.Due, pair.Failures) = (now < pair.Due ? now : pair.Due, 0);
                pair.Turn = (index + range) % others.Count;
                _pairs.Add(pair);
            }
        }

        _peers = [.. _pairs.Select(static pair => pair.Peer).Distinct()];
        // What the round waited for and is not the node's any more.
        foreach (var pair in old.Values) Settle(pair, 0, 0, succeeded: false);
    }

    public void MakeDue(Func<ExchangePair, bool> which, TimeSpan now)
    {
        foreach (var pair in _pairs.Where(which)) (pair.Due, pair.Failures) = (now < pair.Due ? now : pair.Due, 0);
    }

    /// <summary>Begins a repair round of one range or of all.</summary>
    public RepairRoundStatus BeginRound(string id, int? range)
    {
        var part = _pairs.Where(pair => range is null || pair.Range == range).ToHashSet();
        foreach (var pair in _pairs) pair.IsInRound = part.Contains(pair);
        return Round = new RepairRoundStatus(id, part.Count, 0, 0, 0, 0);
    }

    /// <summary>Takes the next pair whose exchange is to begin now; null when there is none. Sick and far peers come last.</summary>
    public ExchangePair? TakeNext(TimeSpan now, Func<string, Standing> standingOf)
    {
        ExchangePair? next = null;
        var running = _pairs.Where(static pair => pair.Running is not null).Select(static pair => pair.Range).ToHashSet();
        var down = Array.FindAll(_peers, peer => standingOf(peer) >= Standing.Doubtful);
        var late = Array.FindAll(_peers, peer => standingOf(peer).IsLate());
        foreach (var pair in _pairs)
        {
            // One at a time: two would bring the same.
            if (running.Contains(pair.Range)) continue;
            if (down.Length > 0 && down.Contains(pair.Peer))
            {
                if (pair.IsInRound) Settle(pair, 0, 0, succeeded: false);
                pair.Failure = "the node is down";
                continue;
            }

            if (!pair.IsInRound && pair.Due > now) continue;
            if (next is null || (Yields(pair) == Yields(next) ? IsBefore(pair, next) : Yields(next))) next = pair;
        }

        if (next is not null) next.Running = new ExchangeResult();
        return next;

        // For one interval at most, or a node that always has exchanges due would never compare with that peer.
        bool Yields(ExchangePair pair) => late.Contains(pair.Peer) && now - pair.Due < options.Interval;
    }

    /// <summary>Takes note of an exchange that has ended. One that failed is tried again, each time later, within the interval.</summary>
    public void Ended(ExchangePair pair, ExchangeResult result, string? failure, TimeSpan now)
    {
        var wait = options.Interval;
        if (failure is null) (pair.LastSuccess, pair.Failures, pair.Copies) = (now, 0, int.MaxValue);
        else wait = new Backoff(FirstRetry, wait).Pause(pair.Failures++);
        (pair.Running, pair.OutOfDate, pair.Failure) = (null, result.Differing, failure);
        pair.Moved += result.Pulled;
        pair.Due = now + (wait * (1 - (options.Jitter * random.NextDouble())));
        Settle(pair, result.Pulled + result.Pushed, result.Bytes, succeeded: failure is null);
    }

    /// <summary>Takes note of an exchange that was ended before its time: it is due still.</summary>
    public void Interrupted(ExchangePair pair)
    {
        pair.Running = null;
        pair.Failure = "it was interrupted";
    }

    /// <summary>Takes note of an exchange that was left to the peer for now.</summary>
    public void Postponed(ExchangePair pair, TimeSpan now) =>
        (pair.Running, pair.Failure, pair.Due) = (null, "the peer is being filled", now + new[] { Postponement, options.Interval }.Min());

    /// <summary>What moves goes first, the ranges with the fewest copies left ahead of the others; then what a round waits for.</summary>
    private static bool IsBefore(ExchangePair pair, ExchangePair other)
    {
        if (pair.Copies != other.Copies) return pair.Copies < other.Copies;
        if (pair.IsInRound != other.IsInRound) return pair.IsInRound;
        return pair.Due != other.Due ? pair.Due < other.Due : pair.Range == other.Range && pair.Turn < other.Turn;
    }

    private void Settle(ExchangePair pair, long keys, long bytes, bool succeeded)
    {
        if (!pair.IsInRound) return;
        pair.IsInRound = false;
        var round = Round!;
        round = round with { Keys = round.Keys + keys, Bytes = round.Bytes + bytes };
        Round = succeeded ? round with { Done = round.Done + 1 } : round with { Failed = round.Failed + 1 };
    }
}

/// <summary>A home range of a node with one other home replica, and how their exchanges stand. Times are those of the node's monotonic clock.</summary>
/// <param name="range">The range.</param>
/// <param name="peer">The other home replica's node.</param>
internal sealed class ExchangePair(int range, string peer)
{
    public int Range => range;

    public string Peer => peer;

    /// <summary>The least number of home replicas that a bucket has if both nodes are among them.</summary>
    public int SharedBy { get; set; }

    /// <summary>When the next exchange is to begin.</summary>
    public TimeSpan Due { get; set; }

    public TimeSpan? LastSuccess { get; set; }

    /// <summary>When that exchange had begun: it compared what was there then, or later.</summary>
    public TimeSpan? LastBegun { get; set; }

    /// <summary>The version of the range that <see cref="SharedBy"/> is of: an exchange is of both, or its replicas refuse it.</summary>
    public long Version { get; set; }

    /// <summary>The version of the range at which the last exchange was that succeeded.</summary>
    public long LastVersion { get; set; }

    /// <summary>While the exchange is to fill the range: how many copies there are of it; else <see cref="int.MaxValue"/>.</summary>
    public int Copies { get; set; } = int.MaxValue;

    /// <summary>Keys that were brought here.</summary>
    public long Moved { get; set; }

    /// <summary>Kept, because making a grain reference costs about as much as a call.</summary>
    public (RecordChannel Own, RecordChannel Peer)? Replicas { get; set; }

    /// <summary>The order among the range's peers. It differs by range, so that an empty node copies from all of them.</summary>
    public int Turn { get; set; }

    /// <summary>What the exchange under way has done so far.</summary>
    public ExchangeResult? Running { get; set; }

    public long OutOfDate { get; set; }

    public string? Failure { get; set; }

    /// <summary>Attempts that failed since the last that did not.</summary>
    public int Failures { get; set; }

    /// <summary>True while a repair round waits for it.</summary>
    public bool IsInRound { get; set; }
}
