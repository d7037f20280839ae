// A range moves from its old home replicas to its new ones in phases. While it is filling, reads use the old replicas, and while it is
// switching, the new. In both, a write needs a joint quorum: one of the old replicas and one of the new. From draining on, requests use
// only the new. RingProgress advances the phases. The quorums below are strict, with R + W > N.
//
// Invariants:
// 1. Each change of a range's phase or home replicas gives it a new version. Nodes with the same version have the same layout, and a
//    replica refuses a request with an older version than its own.
// 2. A range advances only when all its old and new replicas, except removed nodes, have stored the current phase. So requests that are two
//    phases apart cannot both be served.
// 3. Every write quorum of one phase shares a node with every read quorum of the same phase and of the adjacent ones.
// 4. Reads switch only after each added replica has copied the range from every old one during filling. A write that was acknowledged
//    before filling was on W old replicas by then, so every added replica has it. At most N - W of the new replicas lack it, which is less
//    than R.
// 5. Cancellation is symmetric. A range returns from switching to filling, and then the new replicas drain instead of the old. The old ones
//    lack nothing, because every write in those phases needed their quorum.
// 6. All this holds for every N from 1 to 7, since the old and the new replicas are the first N nodes of two lists. In a shorter list, a
//    quorum is capped at the list's length, and still intersects.

namespace OrleansKv.Topology.Ring;

/// <summary>
/// The placement of a key range at one version. While the range moves, it has two preference lists. Of each, only the first
/// <see cref="BucketRules.MaxN"/> nodes are kept here.
/// </summary>
/// <param name="version">The range's version.</param>
/// <param name="range">The range.</param>
/// <param name="phase">The phase of the move.</param>
/// <param name="from">The ring that it moves from; its present ring if it does not move.</param>
/// <param name="to">The ring that it moves to; its present ring if it does not move.</param>
internal sealed class RangeLayout(long version, int range, MovePhase phase, HashRing from, HashRing to)
{
    private readonly ImmutableArray<string>? _from = ReferenceEquals(from, to) ? null : [.. from.HomeReplicas(range, BucketRules.MaxN)];

    private readonly (int From, int To) _raisedPlaces;

    /// <summary>The buckets whose N rises. The range then moves in place: both lists are the same.</summary>
    internal RingRaise? Raise
    {
        get;
        init
        {
            field = value;
            if (value?.Buckets.Values is { } all) _raisedPlaces = (all.Min(static each => each.From), all.Max(static each => each.To));
        }
    }

    /// <summary>The version of the range.</summary>
    public long Version => version;

    /// <summary>The phase of the move.</summary>
    public MovePhase Phase => phase;

    /// <summary>The old home replicas for the highest N; <see cref="To"/> if the range does not move.</summary>
    public ImmutableArray<string> From => _from ?? To;

    /// <summary>The new home replicas for the highest N, or the present ones if the range does not move.</summary>
    public ImmutableArray<string> To { get; } = [.. to.HomeReplicas(range, BucketRules.MaxN)];

    /// <summary>The home replicas that reads use, for the highest N.</summary>
    public ImmutableArray<string> ReadList => phase == MovePhase.Filling ? From : To;

    /// <summary>The home replicas of which a write needs a second quorum, besides <see cref="ReadList"/>; null if it needs none.</summary>
    public ImmutableArray<string>? OtherWriteList => phase switch
    {
        MovePhase.Filling => To,
        MovePhase.Switching => From,
        _ => null,
    };

    /// <summary>
    /// Every node that may be asked, once each: first the preference list that begins with <see cref="ReadList"/>, then the other. It is
    /// computed on demand, since only fallbacks need it.
    /// </summary>
    public ImmutableArray<string> PreferenceList => phase switch
    {
        MovePhase.Filling => [.. from.PreferenceList(range).Union(to.PreferenceList(range))],
        MovePhase.Switching => [.. to.PreferenceList(range).Union(from.PreferenceList(range))],
        _ => to.PreferenceList(range),
    };

    /// <summary>A node's lowest index in the lists that get writes; <see cref="int.MaxValue"/> if it is in none.</summary>
    public int PlaceOf(string node) => Math.Min(PlaceIn(ReadList, node), OtherWriteList is { } other ? PlaceIn(other, node) : int.MaxValue);

    /// <summary>The nodes that get writes of a bucket of n home replicas, once each.</summary>
    public IEnumerable<string> WriteHomes(int n) => OtherWriteList is { } other ? ReadList.Take(n).Union(other.Take(n)) : ReadList.Take(n);

    /// <summary>True if the node must copy the range: it becomes a home replica for some N up to <paramref name="most"/>.</summary>
    public bool IsFilled(string node, int most) => phase == MovePhase.Filling && PlaceIn(To, node) is var place && place < most
        && (place < PlaceIn(From, node) || (place >= _raisedPlaces.From && place < _raisedPlaces.To));

    /// <summary>How many nodes hold the keys of a bucket that has n in the catalog.</summary>
    internal int WidestOf(string bucket, int n) => Math.Max(n, RaiseOf(bucket)?.To ?? 0);

    /// <summary>The N by which a write counts <see cref="OtherWriteList"/>, if it counts <see cref="ReadList"/> by n.</summary>
    internal int OtherN(string bucket, int n) => RaiseOf(bucket) is not { } raise ? n : n == raise.To ? raise.From : raise.To;

    /// <summary>The same for N and W. A request's own W holds on both sides, unless strong reads could miss it on the other.</summary>
    internal BucketProperties OtherSide(string bucket, BucketProperties own)
    {
        if (RaiseOf(bucket) is not { } raise) return own;
        var (usual, other) = own.N == raise.To ? (raise.ToW, raise.FromW) : (raise.FromW, raise.ToW);
        var n = OtherN(bucket, own.N);
        var isTooLow = own.Consistency == Consistency.Strong && QuorumArithmetic.Resolve(own.W, n) < QuorumArithmetic.Resolve(other, n);
        return own with { N = n, W = own.W == usual || isTooLow ? other : own.W };
    }

    private RaisedQuorums? RaiseOf(string bucket) => Raise?.Buckets.GetValueOrDefault(RegisterRecords.OwnerOf(CellNames.OwnerOf(bucket)));

    /// <summary>True if the node must hand off keys: it stops being a home replica for some N up to <paramref name="most"/>.</summary>
    public bool IsDrained(string node, int most) => phase == MovePhase.Draining && PlaceIn(From, node) is var place && place < most && place < PlaceIn(To, node);

    /// <summary>The place of a node in a list; <see cref="int.MaxValue"/> when it is not there.</summary>
    public static int PlaceIn(ImmutableArray<string> list, string node) => list.IndexOf(node) is >= 0 and var place ? place : int.MaxValue;
}
