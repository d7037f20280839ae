using System.Runtime.InteropServices;

namespace OrleansKv.Coordination.Health;

/// <summary>
/// The nodes that this one probes, and how fast they have answered. Each node has at most four, and is probed by the same ones. So probes
/// cost a node the same in a cluster of any size. Pure.
/// </summary>
internal sealed class Neighbors(string self, TimeSpan margin)
{
    private const int OnEachSide = 2;

    private List<Neighbor> _all = [];
    private int _turn;

    public IReadOnlyList<Neighbor> All => _all;

    /// <summary>Chooses the nodes before and after this one by name, among those that answer.</summary>
    public void Follow(IEnumerable<string> answering)
    {
        var names = answering.Append(self).Distinct().Order(StringComparer.Ordinal).ToList();
        var own = names.IndexOf(self);
        var chosen = Enumerable.Range(-OnEachSide, (2 * OnEachSide) + 1)
            .Select(step => names[(own + step + (OnEachSide * names.Count)) % names.Count]).Where(node => node != self).Distinct();
        _all = [.. chosen.Select(node => _all.Find(known => known.Node == node) ?? new Neighbor(node))];
    }

    /// <summary>The neighbor whose turn it is; null if there is none.</summary>
    public Neighbor? Next() => _all.Count == 0 ? null : _all[_turn = (_turn + 1) % _all.Count];

    /// <summary>The round trips that a neighbor has not been told yet. None if there is no other node to compare it with.</summary>
    public ImmutableArray<Finding> TakeFindings(Neighbor neighbor)
    {
        var untold = neighbor.TakeUntold();
        // Most answers are within the margin, and need no comparison.
        var usual = _all.Count > 1 && untold.TrueForAll(each => each <= margin) ? default((TimeSpan, TimeSpan)) : UsualBeside(neighbor);
        return usual is var (median, tail) ? [.. untold.Select(each => new Finding(each, median, tail))] : [];
    }

    /// <summary>Whether this node has lately waited much longer for a neighbor than for the others, at least now and then.</summary>
    public bool IsSlow(Neighbor neighbor) => UsualBeside(neighbor) is var (median, tail)
        && (Diagnosis.IsLate(neighbor.Median, median, margin) || Diagnosis.IsLate(neighbor.Slowest(3), tail, margin));

    /// <summary>Whether one round trip is reason to probe more often. In a cluster that is spread out evenly, a long one is not.</summary>
    public bool IsSuspicious(Neighbor neighbor, TimeSpan roundTrip) =>
        UsualBeside(neighbor) is var (median, _) && Diagnosis.IsLate(roundTrip, median, margin);

    private (TimeSpan Median, TimeSpan Tail)? UsualBeside(Neighbor neighbor)
    {
        var others = _all.FindAll(other => other != neighbor && other.HasAnswered);
        return others.Count == 0 ? null : (
            Diagnosis.UpperMedian(others.Select(static other => other.Median))!.Value,
            Diagnosis.UpperMedian(others.Select(static other => other.Slowest(2)))!.Value);
    }
}

/// <summary>A probed node with its latest round trips.</summary>
internal sealed class Neighbor(string node)
{
    /// <summary>The second slowest of so many is about the p95.</summary>
    private const int Kept = 32;

    /// <summary>Few, so that the median follows at once when the whole network slows down.</summary>
    private const int Latest = 5;

    private readonly List<TimeSpan> _roundTrips = [];
    private List<TimeSpan> _untold = [];
    private TimeSpan _fastest, _queueing;

    public string Node => node;

    /// <summary>Probes that it has not answered yet.</summary>
    public int Open { get; set; }

    /// <summary>From its last answer; null after a probe that failed.</summary>
    public Vitals? Vitals { get; set; }

    public bool HasAnswered => _roundTrips.Count > 0;

    /// <summary>The upper median of the latest round trips.</summary>
    public TimeSpan Median { get; private set; }

    /// <summary>The slowest round trip is number 1.</summary>
    public TimeSpan Slowest(int place) => _roundTrips.OrderDescending().Take(place).LastOrDefault();

    /// <summary>How long work waits on the way to it, in its thread pool or at its log. Distance and its jitter do not count.</summary>
    public TimeSpan Delay => Vitals is { } vitals ? TimeSpan.FromTicks(Math.Max(_queueing.Ticks, vitals.Backlog.Ticks)) : default;

    public void Record(TimeSpan roundTrip)
    {
        // The fastest rises slowly, so that it follows a new route, but not a load.
        _fastest = !HasAnswered || roundTrip < _fastest ? roundTrip : _fastest + ((roundTrip - _fastest) / 512);
        if (_roundTrips.Count == Kept) _roundTrips.RemoveAt(0);
        _roundTrips.Add(roundTrip);
        _untold.Add(roundTrip);
        Span<TimeSpan> latest = stackalloc TimeSpan[Math.Min(Latest, _roundTrips.Count)];
        CollectionsMarshal.AsSpan(_roundTrips)[^latest.Length..].CopyTo(latest);
        latest.Sort();
        Median = latest[latest.Length / 2];
        _queueing = Median - (1.5 * _fastest);
    }

    public List<TimeSpan> TakeUntold() => Interlocked.Exchange(ref _untold, []);
}
