using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Versioning;

namespace OrleansKv.Ring;

/// <summary>
/// Where a key range lies at one version of it. While it moves there are two preference lists: reads go by one of them, writes by both, so that each quorum meets
/// those of requests that are a phase behind or ahead (docs/internals/ring-changes.md). Of each list only the home replicas of a bucket of
/// the most (<see cref="BucketRules.MaxN"/>) are kept here.
/// </summary>
/// <param name="version">The version of the range: of two nodes with the same one, both have this layout.</param>
/// <param name="range">The range.</param>
/// <param name="phase">How far the move is.</param>
/// <param name="from">The ring that it comes from; the one that it lies by where it does not move.</param>
/// <param name="to">The ring that it goes to, or lies by.</param>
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

    /// <summary>How far it is, if it moves.</summary>
    public MovePhase Phase => phase;

    /// <summary>The home replicas, of a bucket of the most, where the range comes from; <see cref="To"/> when it does not move.</summary>
    public ImmutableArray<string> From => _from ?? To;

    /// <summary>The home replicas, of a bucket of the most, where the range goes to, or is.</summary>
    public ImmutableArray<string> To { get; } = [.. to.HomeReplicas(range, BucketRules.MaxN)];

    /// <summary>The home replicas that reads go by, of a bucket of the most: the first of a preference list.</summary>
    public ImmutableArray<string> ReadList => phase == MovePhase.Filling ? From : To;

    /// <summary>The home replicas, likewise, that writes go to beside those of <see cref="ReadList"/>; null unless there are any.</summary>
    public ImmutableArray<string>? OtherWriteList => phase switch
    {
        MovePhase.Filling => To,
        MovePhase.Switching => From,
        _ => null,
    };

    /// <summary>
    /// Every node that may be asked, once each: first the preference list that <see cref="ReadList"/> begins, then the other one. It is not made before it is asked for, since only fallbacks need it.
    /// </summary>
    public ImmutableArray<string> PreferenceList => phase switch
    {
        MovePhase.Filling => [.. from.PreferenceList(range).Union(to.PreferenceList(range))],
        MovePhase.Switching => [.. to.PreferenceList(range).Union(from.PreferenceList(range))],
        _ => to.PreferenceList(range),
    };

    /// <summary>
    /// The least N by which a node is a home replica that gets writes, less one; <see cref="int.MaxValue"/> for a node that never does.
    /// </summary>
    public int PlaceOf(string node) => Math.Min(PlaceIn(ReadList, node), OtherWriteList is { } other ? PlaceIn(other, node) : int.MaxValue);

    /// <summary>The nodes that get writes of a bucket of n home replicas, once each.</summary>
    public IEnumerable<string> WriteHomes(int n) => OtherWriteList is { } other ? ReadList.Take(n).Union(other.Take(n)) : ReadList.Take(n);

    /// <summary>True for a node that becomes a home replica, of a bucket of some N up to <paramref name="most"/>, which it was not.</summary>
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

    /// <summary>True for a node that has been a home replica, of a bucket of some N up to <paramref name="most"/>, which it is no more.</summary>
    public bool IsDrained(string node, int most) => phase == MovePhase.Draining && PlaceIn(From, node) is var place && place < most && place < PlaceIn(To, node);

    /// <summary>The place of a node in a list; <see cref="int.MaxValue"/> when it is not there.</summary>
    public static int PlaceIn(ImmutableArray<string> list, string node) => list.IndexOf(node) is >= 0 and var place ? place : int.MaxValue;
}
