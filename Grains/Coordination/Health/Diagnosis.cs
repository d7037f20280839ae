// The diagnosis finds gray failures (Huang et al., "Gray Failure", section 3): a node that answers, but much more slowly than its
// neighbors. The node knows its disk best, and only its neighbors see its pauses and its network.
//
// Invariants:
// 1. Only the node itself decides that it is sick. If each coordinator decided, they would choose different minters and proposers.
// 2. Every limit is relative to the neighbors, so a cluster that is slow as a whole has no sick node. A slow disk is not judged while too
//    few neighbors report on theirs.
// 3. A node becomes sick only after three bad periods among the last five. For its network or its pauses, at least two neighbors, and most
//    of those that probe it, must agree: a single one may be at fault itself.
// 4. More load than the neighbors have excuses a well node, whose roles would take that load to the next one. It never heals a sick node.
// 5. A node returns only after ReturnAfter without repeated bad periods. A relapse doubles that wait, up to 32 times, so roles do not flap.

using System.Numerics;

namespace OrleansKv.Coordination.Health;

/// <summary>Decides whether this node is sick. Times are arguments, counted from the node's start.</summary>
internal sealed class Diagnosis(HealthOptions options)
{
    private const int NetworkFactor = 3, DiskFactor = 4, WarmUpFactor = 10, LongestReturn = 32;

    /// <summary>Bad periods among the last five. A single one does not even delay the return.</summary>
    private const int SickAt = 3, UnwellAt = 2;

    /// <summary>Below these, more work than the neighbors have does not explain slowness.</summary>
    private const double BusyCores = 0.25, BusyDiskBytes = 4 << 20;

    /// <summary>No load explains a disk call of this length.</summary>
    private static readonly TimeSpan Hang = TimeSpan.FromSeconds(2);

    /// <summary>A node that is starved of processor time compiles for very long, and is sick all the same.</summary>
    private static readonly TimeSpan LongestCompiling = TimeSpan.FromMinutes(2);

    /// <summary>The causes, the more exact ones first: a blocked disk can also delay answers.</summary>
    private static readonly Ailment[] Causes = [Ailment.DiskWrites, Ailment.DiskReads, Ailment.Far, Ailment.Stalls];

    private readonly Dictionary<Ailment, Evidence> _evidence = Causes.ToDictionary(static cause => cause, static _ => new Evidence());
    private readonly Dictionary<string, (Periods Heard, Periods Late)> _watchers = new(StringComparer.Ordinal);
    private readonly List<(string Watcher, Finding Finding)> _findings = [];
    private TimeSpan _unwellAt;
    private TimeSpan _compiled;
    private TimeSpan? _returnedAt;
    private int _returnFactor = 1;

    /// <summary>None while the node is well.</summary>
    public Ailment Cause { get; private set; }

    /// <summary>The latency in the last bad period of <see cref="Cause"/>, and that of the neighbors.</summary>
    public (TimeSpan Measured, TimeSpan Usual) Figures => _evidence.GetValueOrDefault(Cause)?.Figures ?? default;

    /// <summary>True while the disk is in doubt. Idle disks must then be probed, here and at the neighbors.</summary>
    public bool WantsDisk { get; private set; }

    /// <summary>Whether a round trip is much longer than a usual one.</summary>
    public static bool IsLate(TimeSpan roundTrip, TimeSpan usual, TimeSpan margin) => roundTrip > (usual * NetworkFactor) + margin;

    /// <summary>Of two values the larger one, and of four the second largest: one sick neighbor of four hides no other.</summary>
    public static T? UpperMedian<T>(IEnumerable<T> values) where T : struct =>
        values.Order().ToList() is [_, ..] sorted ? sorted[sorted.Count / 2] : null;

    public void Hear(string watcher, ImmutableArray<Finding> findings)
    {
        foreach (var finding in findings) _findings.Add((watcher, finding));
    }

    /// <summary>Judges a period.</summary>
    /// <param name="now">The time since the node's start.</param>
    /// <param name="own">The node's figures of this period.</param>
    /// <param name="others">The latest figures of the neighbors that answer.</param>
    /// <param name="wasCompiling">Whether the node spent much of this period compiling its code.</param>
    public void EndPeriod(TimeSpan now, Vitals own, IReadOnlyList<Vitals> others, bool wasCompiling = false)
    {
        var lenience = now < options.WarmUp ? WarmUpFactor : 1;
        // A hot key, a transfer or the compiler slows a node too. Its roles would take that load to the next node.
        // Load does not heal a sick node, though.
        var hasMoreWork = Cause == Ailment.None && own.Cores > BusyCores
            && own.Cores > 1.25 * UpperMedian(others.Select(static other => other.Cores));
        var hasMoreBytes = Cause == Ailment.None && own.DiskBytes > BusyDiskBytes
            && own.DiskBytes > 2 * UpperMedian(others.Select(static other => other.DiskBytes));
        var margin = hasMoreBytes ? Hang : options.DiskMargin * (hasMoreWork ? WarmUpFactor : lenience);
        JudgeDisk(Ailment.DiskWrites, own.Write, [.. others.Select(static other => other.Write)], margin);
        JudgeDisk(Ailment.DiskReads, own.Read, [.. others.Select(static other => other.Read)], margin);
        if (wasCompiling) _compiled += options.Period;
        // On a machine whose cores are all busy, a node that compiles gets no more processor time than its neighbors.
        if (hasMoreWork || (wasCompiling && _compiled <= LongestCompiling && Cause == Ailment.None)) _findings.Clear();
        JudgeNetwork(options.NetworkMargin * lenience);
        Decide(now);
        WantsDisk = own.Write > margin || own.Read > margin || Cause is Ailment.DiskWrites or Ailment.DiskReads;
    }

    private void JudgeDisk(Ailment cause, TimeSpan? own, TimeSpan?[] others, TimeSpan margin)
    {
        var known = others.OfType<TimeSpan>().ToList();
        // Too few disks to compare with. That makes no node sick, and heals none.
        if (own > margin && (known.Count == 0 || 2 * known.Count < others.Length)) return;
        var usual = UpperMedian(known) ?? default;
        _evidence[cause].Add(own > (usual * DiskFactor) + margin, own ?? default, usual);
    }

    /// <summary>Judges each neighbor's probes separately: one in the node's own region finds it near, whatever the others find.</summary>
    private void JudgeNetwork(TimeSpan margin)
    {
        var heard = _findings.OrderBy(static each => each.Finding.RoundTrip)
            .GroupBy(static each => each.Watcher, static each => each.Finding).ToDictionary(static of => of.Key, static of => of.ToList());
        var far = heard.Where(watcher => IsFar(watcher.Value)).ToDictionary();
        var stalled = heard.Where(watcher => !far.ContainsKey(watcher.Key)).SelectMany(static watcher => watcher.Value).Where(IsStalled)
            .OrderBy(static each => each.RoundTrip).ToList();
        var isFar = far.Count > 0 && 2 * far.Count >= heard.Count;
        var (typical, worst) = (isFar ? Middle(far.First().Value) : default, stalled.LastOrDefault());
        _evidence[Ailment.Far].Add(isFar, typical.RoundTrip, typical.UsualMedian);
        _evidence[Ailment.Stalls].Add(!isFar && stalled.Count >= Math.Max(2, _findings.Count / 20), worst.RoundTrip, worst.UsualTail);
        foreach (var watcher in _watchers.Keys.Union(heard.Keys).ToList())
        {
            var (before, findings) = (_watchers.GetValueOrDefault(watcher), heard.GetValueOrDefault(watcher));
            var isLate = far.ContainsKey(watcher) || findings?.Exists(IsStalled) == true;
            _watchers[watcher] = (before.Heard.Then(findings is not null), before.Late.Then(isLate));
            if (_watchers[watcher].Heard.Count == 0) _watchers.Remove(watcher);
        }

        _findings.Clear();

        // Distance delays all answers alike. A node that stutters has a fine median, or a wide spread.
        bool IsFar(List<Finding> sorted) => sorted.Count >= 2 && Middle(sorted).RoundTrip < (sorted[0].RoundTrip * 1.5) + margin
            && sorted.Count(each => IsLate(each.RoundTrip, each.UsualMedian, margin)) * 10 >= sorted.Count * 9;

        bool IsStalled(Finding finding) => IsLate(finding.RoundTrip, finding.UsualTail, margin);

        static Finding Middle(List<Finding> sorted) => sorted[sorted.Count / 2];
    }

    /// <summary>Hands over fast, and returns slowly.</summary>
    private void Decide(TimeSpan now)
    {
        // One neighbor alone may itself be at fault, or its link.
        var accusers = _watchers.Values.Count(static watcher => watcher.Late.Count >= UnwellAt);
        var isAccused = accusers >= 2 && 2 * accusers > _watchers.Count;
        var present = Array.FindAll(
            Causes, cause => _evidence[cause].Bad.HasLast && (isAccused || cause is Ailment.DiskWrites or Ailment.DiskReads));
        if (Array.Exists(present, cause => _evidence[cause].Bad.Count >= UnwellAt)) _unwellAt = now;
        // Under load, distance looks like stalls in some periods. Both count towards the cause that more of them show.
        var (far, stalls) = (_evidence[Ailment.Far].Bad.Count, _evidence[Ailment.Stalls].Bad.Count);
        var found = Array.Find(present, cause => _evidence[cause].Bad.Count is var bad
            && (bad >= SickAt || (cause is Ailment.Far or Ailment.Stalls && bad >= UnwellAt && far + stalls >= SickAt)));
        if (found != Ailment.None && Cause == Ailment.None)
        {
            var isRelapse = now - _returnedAt < options.ReturnAfter * LongestReturn;
            (Cause, _returnFactor) = (found, isRelapse ? Math.Min(2 * _returnFactor, LongestReturn) : 1);
        }
        else if (found != Ailment.None)
        {
            if (_evidence[Cause].Bad.Count < UnwellAt || (found <= Ailment.DiskReads && Cause > Ailment.DiskReads)) Cause = found;
        }
        else if (Cause != Ailment.None && now - _unwellAt >= options.ReturnAfter * _returnFactor)
        {
            (Cause, _returnedAt) = (Ailment.None, now);
        }
    }

    /// <summary>One bit for each of the last five periods. The latest is the lowest.</summary>
    private readonly record struct Periods(uint Bits)
    {
        public int Count => BitOperations.PopCount(Bits);

        public bool HasLast => (Bits & 1) != 0;

        public Periods Then(bool isSo) => new(((Bits << 1) | (isSo ? 1u : 0)) & 0b11111);
    }

    private sealed class Evidence
    {
        public Periods Bad { get; private set; }

        public (TimeSpan Measured, TimeSpan Usual) Figures { get; private set; }

        public void Add(bool isBad, TimeSpan measured, TimeSpan usual)
        {
            Bad = Bad.Then(isBad);
            if (isBad) Figures = (measured, usual);
        }
    }
}
