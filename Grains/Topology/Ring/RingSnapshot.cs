namespace OrleansKv.Topology.Ring;

/// <summary>A ring with its version: what a request is coordinated by, from its first to its last step. Immutable and safe for concurrent use.</summary>
internal sealed class RingSnapshot
{
    private readonly (RangePlacement Placement, HashRing From, HashRing To)[] _ranges;
    private readonly RangeLayout?[] _layouts;
    private readonly Dictionary<long, HashRing> _rings;
    private readonly Dictionary<string, RingMember> _nodes = new(StringComparer.Ordinal);

    /// <summary>A ring that does not change.</summary>
    /// <param name="version">Its version.</param>
    /// <param name="ring">The ring.</param>
    public RingSnapshot(long version, HashRing ring)
        : this(RingStates.Founding(ring.Members, ring.KeyRanges, version), ring.Parameters, new Dictionary<long, HashRing> { [version] = ring })
    {
    }

    /// <summary>The ring of a state.</summary>
    /// <param name="state">The state.</param>
    /// <param name="parameters">The parameters.</param>
    /// <param name="before">An earlier snapshot, of which what is the same is taken over; null for none.</param>
    /// <exception cref="ArgumentException">The state is of a ring of another number of key ranges.</exception>
    public RingSnapshot(RingState state, RingParameters parameters, RingSnapshot? before = null)
        : this(state, parameters, before?._rings)
    {
    }

    private RingSnapshot(RingState state, RingParameters parameters, Dictionary<long, HashRing>? known)
    {
        State = state;
        _rings = state.Memberships.ToDictionary(
            static membership => membership.Id,
            membership => known?.GetValueOrDefault(membership.Id) ?? RingStates.RingOf(membership.Members, parameters));
        Ring = _rings[state.Target().Id];
        // From the oldest membership to the newest, which has the last word on weights and zones.
        foreach (var member in state.Memberships.SelectMany(membership => _rings[membership.Id].Members)) _nodes[member.Node] = member;
        _ranges =
        [
            .. state.Ranges.SelectMany(run =>
                Enumerable.Repeat((run, _rings[run.Membership], _rings[run.Target == 0 ? run.Membership : run.Target]), run.Count)),
        ];
        if (_ranges.Length != parameters.KeyRanges)
            throw new ArgumentException($"The ring has {_ranges.Length} key ranges, and not {parameters.KeyRanges}.", nameof(state));
        _layouts = new RangeLayout[_ranges.Length];
    }

    /// <summary>Rises with every change.</summary>
    public long Version => State.Version;

    /// <summary>What the nodes have agreed on.</summary>
    public RingState State { get; }

    /// <summary>The ring of the newest membership: where every key range lies, or is to get.</summary>
    public HashRing Ring { get; }

    /// <summary>The number of key ranges.</summary>
    public int KeyRanges => _ranges.Length;

    /// <summary>True while a key range moves.</summary>
    public bool IsMoving => State.Ranges.Any(static run => run.Target != 0);

    /// <summary>The members of the newest membership, and those from which key ranges still move away; without those that were given up for dead.</summary>
    public IEnumerable<string> Nodes => _nodes.Keys.Where(node => !State.IsRemoved(node)).Order(StringComparer.Ordinal);

    /// <summary>The most members of a membership that key ranges go by.</summary>
    public int MostMembers => State.Memberships.Max(static membership => membership.Members.Length);

    /// <summary>How many of n replicas the ring has nodes for.</summary>
    internal int ReplicasOf(int n) => n <= Ring.Members.Length ? n : Math.Min(n, MostMembers);

    /// <summary>True for a node of a membership that key ranges go by.</summary>
    public bool Contains(string node) => _nodes.ContainsKey(node);

    /// <summary>A node of a membership that key ranges go by, as the newest of those describes it; null for any other.</summary>
    public RingMember? MemberOf(string node) => _nodes.GetValueOrDefault(node);

    /// <summary>True for a node that was given up for dead.</summary>
    public bool IsRemoved(string node) => State.IsRemoved(node);

    /// <summary>The version of a key range: that of the ring when its layout last changed.</summary>
    public long VersionOf(int range) => _ranges[range].Placement.Version;

    /// <summary>True while a key range moves.</summary>
    public bool Moves(int range) => _ranges[range].Placement.Target != 0;

    /// <summary>What the state says of a key range.</summary>
    public RangePlacement PlacementOf(int range) => _ranges[range].Placement;

    /// <summary>Where a key range lies. Made on first use of the range, then kept.</summary>
    public RangeLayout LayoutOf(int range) =>
        // Two callers may both make it: equal ones.
        _layouts[range] ??= new RangeLayout(VersionOf(range), range, PlacementOf(range).Phase, _ranges[range].From, _ranges[range].To)
        {
            Raise = State.Raise,
        };

    /// <summary>True for a member of the ring that a key range goes to, or lies by.</summary>
    public bool IsMemberAt(int range, string node) => _ranges[range].To.Contains(node);

    /// <summary>The ring of a membership that key ranges go by.</summary>
    internal HashRing RingOf(long membership) => _rings[membership];
}
