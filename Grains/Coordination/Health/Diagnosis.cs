namespace OrleansKv.Membership;

/// <summary>
/// Decides whether a node is sick: much slower than its neighbors, for some periods. The node knows its disk best, and only its neighbors
/// see its pauses and its network (Huang et al., "Gray Failure", section 3). All judgments are relative, so a cluster that is slow as a
/// whole has no sick node. Pure: times are arguments, counted from the node's start.
/// </summary>
internal sealed class Diagnosis(HealthOptions options)
{
    private const int NetworkFactor = 3, DiskFactor = 4, WarmUpFactor = 10, LongestReturn = 32;

    /// <summary>A bad period adds 1 to a score, and a good one takes a quarter. So three bad periods in five make a node sick.</summary>
    private const double Decay = 0.25, SickAt = 2.5, MostScore = 4;

    /// <summary>Two bad periods close together. A single one does not delay the return.</summary>
    private const double UnwellAt = 1.5;

    /// <summary>Below these, more work than the neighbors have does not explain slowness.</summary>
    private const double BusyCores = 0.25, BusyDiskBytes = 4 << 20;

    /// <summary>For so many periods a neighbor's word counts.</summary>
    private const int Memory = 5;

    /// <summary>No load explains a disk call of this length.</summary>
    private static readonly TimeSpan Hang = TimeSpan.FromSeconds(2);

    /// <summary>The causes, the more exact ones first: a blocked disk can also delay answers.</summary>
    private static readonly Ailment[] Causes = [Ailment.DiskWrites, Ailment.DiskReads, Ailment.Far, Ailment.Stalls];

    private readonly Dictionary<Ailment, Evidence> _evidence = Causes.ToDictionary(static cause => cause, static _ => new Evidence());
    private readonly Dictionary<string, (long HeardIn, long? LateIn)> _watchers = new(StringComparer.Ordinal);
    private readonly List<(string Watcher, Finding Finding)> _findings = [];
    private long _period;
    private TimeSpan _unwellAt;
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
    public void EndPeriod(TimeSpan now, Vitals own, IReadOnlyList<Vitals> others)
    {
        _period++;
        var lenience = now < options.WarmUp ? WarmUpFactor : 1;
        // A hot key, a transfer or the compiler slows a node too. Its roles would take that load to the next node.
        var hasMoreWork = own.Cores > BusyCores && own.Cores > UpperMedian(others.Select(static other => other.Cores));
        var hasMoreBytes = own.DiskBytes > BusyDiskBytes && own.DiskBytes > 2 * UpperMedian(others.Select(static other => other.DiskBytes));
        var margin = hasMoreBytes ? Hang : options.DiskMargin * (hasMoreWork ? WarmUpFactor : lenience);
        JudgeDisk(Ailment.DiskWrites, own.Write, [.. others.Select(static other => other.Write)], margin);
        JudgeDisk(Ailment.DiskReads, own.Read, [.. others.Select(static other => other.Read)], margin);
        if (hasMoreWork) _findings.Clear();
        JudgeNetwork(options.NetworkMargin * lenience);
        Decide(now);
        WantsDisk = own.Write > margin || own.Read > margin || Cause is Ailment.DiskWrites or Ailment.DiskReads;
    }

    private void JudgeDisk(Ailment cause, TimeSpan? own, TimeSpan?[] others, TimeSpan margin)
    {
        var known = others.OfType<TimeSpan>().ToList();
        if (own > margin && (known.Count == 0 || 2 * known.Count < others.Length))
        {
            // Too few disks to compare with. That makes no node sick, and heals none.
            _evidence[cause].Hold();
            return;
        }

        var usual = UpperMedian(known) ?? default;
        _evidence[cause].Add(own > (usual * DiskFactor) + margin, own ?? default, usual);
    }

    private void JudgeNetwork(TimeSpan margin)
    {
        var sorted = _findings.Select(static each => each.Finding).OrderBy(static each => each.RoundTrip).ToList();
        var (fastest, middle) = (sorted.FirstOrDefault(), sorted.ElementAtOrDefault(sorted.Count / 2));
        // Distance delays all answers alike. A node that stutters has a fine median, or a wide spread.
        var isFar = sorted.Count >= 2 && middle.RoundTrip < (fastest.RoundTrip * 1.5) + margin
            && sorted.Count(IsFar) * 10 >= sorted.Count * 9;
        var stalled = sorted.FindAll(IsStalled);
        var worst = stalled.LastOrDefault();
        _evidence[Ailment.Far].Add(isFar, middle.RoundTrip, middle.UsualMedian);
        _evidence[Ailment.Stalls].Add(!isFar && stalled.Count >= Math.Max(2, sorted.Count / 20), worst.RoundTrip, worst.UsualTail);
        foreach (var (watcher, finding) in _findings)
        {
            var isLate = isFar ? IsFar(finding) : IsStalled(finding);
            _watchers[watcher] = (_period, isLate ? _period : _watchers.GetValueOrDefault(watcher).LateIn);
        }

        foreach (var (watcher, (heardIn, _)) in _watchers)
            if (_period - heardIn >= Memory) _watchers.Remove(watcher);
        _findings.Clear();

        bool IsFar(Finding finding) => IsLate(finding.RoundTrip, finding.UsualMedian, margin);

        bool IsStalled(Finding finding) => IsLate(finding.RoundTrip, finding.UsualTail, margin);
    }

    /// <summary>Hands over fast, and returns slowly.</summary>
    private void Decide(TimeSpan now)
    {
        // One neighbor alone may itself be at fault, or its link.
        var accusers = _watchers.Values.Count(watcher => _period - watcher.LateIn < Memory);
        var isAccused = accusers >= 2 && 2 * accusers > _watchers.Count;
        var present = Array.FindAll(
            Causes, cause => _evidence[cause].IsBad && (isAccused || cause is Ailment.DiskWrites or Ailment.DiskReads));
        if (Array.Exists(present, cause => _evidence[cause].Score >= UnwellAt)) _unwellAt = now;
        var found = Array.Find(present, cause => _evidence[cause].Score >= SickAt);
        if (found != Ailment.None && Cause == Ailment.None)
        {
            var isRelapse = now - _returnedAt < options.ReturnAfter * LongestReturn;
            (Cause, _returnFactor) = (found, isRelapse ? Math.Min(2 * _returnFactor, LongestReturn) : 1);
        }
        else if (found != Ailment.None)
        {
            if (_evidence[Cause].Score < UnwellAt || (found <= Ailment.DiskReads && Cause > Ailment.DiskReads)) Cause = found;
        }
        else if (Cause != Ailment.None && now - _unwellAt >= options.ReturnAfter * _returnFactor)
        {
            (Cause, _returnedAt) = (Ailment.None, now);
        }
    }

    private sealed class Evidence
    {
        public double Score { get; private set; }

        /// <summary>Whether the last period was bad.</summary>
        public bool IsBad { get; private set; }

        public (TimeSpan Measured, TimeSpan Usual) Figures { get; private set; }

        public void Add(bool isBad, TimeSpan measured, TimeSpan usual)
        {
            (IsBad, Score) = (isBad, Math.Clamp(Score + (isBad ? 1 : -Decay), 0, MostScore));
            if (isBad) Figures = (measured, usual);
        }

        public void Hold() => IsBad = Score >= UnwellAt;
    }
}
