using System.Collections.Concurrent;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// The references to a ring's replicas, made when first asked for. Making one costs a string
/// and a look-up, which is too much for every request.
/// </summary>
internal sealed class ReplicaTable(RingSnapshot ring, Func<int, string, ReplicaReference> replicaOf, string zone)
{
    private readonly ImmutableArray<ReplicaReference>[,] _homes = new ImmutableArray<ReplicaReference>[ring.KeyRanges, BucketRules.MaxN + 1];
    private readonly ConcurrentDictionary<(int Range, string Node), ReplicaReference> _fallbacks = new();
    private readonly int _nodes = ring.Nodes.Count();

    public RingSnapshot Ring => ring;

    /// <summary>The coordinator's zone.</summary>
    public string Zone => zone;

    /// <summary>True for a node in the coordinator's zone; false for one that the ring does not know.</summary>
    public bool IsLocal(string node) => ring.MemberOf(node)?.Zone == zone;

    public string? ZoneOf(ReplicaReference replica) => ring.MemberOf(replica.Node)?.Zone;

    /// <summary>The n home replicas of a range by which reads go; fewer when the ring has fewer nodes.</summary>
    public ImmutableArray<ReplicaReference> HomeReplicas(int range, int n)
    {
        // Two threads may both make the array: equal ones, and the slot is written whole.
        ref var slot = ref _homes[range, n];
        if (slot.IsDefault) ImmutableInterlocked.InterlockedInitialize(ref slot, Make(range, ring.LayoutOf(range).ReadList, n));
        return slot;
    }

    /// <summary>
    /// Whether a read may miss what others took in the place of a home replica that was away. Not where the ring has no nodes but the home
    /// replicas', and R + W > N: what was acknowledged is then on W of them, and so on one of any R.
    /// </summary>
    public bool MayMissWrites(DataTarget target) =>
        _nodes > target.Bucket.N || !QuorumArithmetic.Intersect(target.R.Count, target.W.Count, target.Bucket.N);

    /// <summary>The n home replicas to which writes go as well while a range moves; none when it does not.</summary>
    public ImmutableArray<ReplicaReference> OtherHomeReplicas(int range, int n)
    {
        return ring.Moves(range) && ring.LayoutOf(range).OtherWriteList is { } other ? Make(range, other, n) : [];
    }

    /// <summary>Any node's replica of a range, such as a fallback. Few of those on the preference lists are ever asked.</summary>
    public ReplicaReference Fallback(int range, string node) =>
        _fallbacks.GetOrAdd((range, node), static (at, make) => make(at.Range, at.Node), replicaOf);

    private ImmutableArray<ReplicaReference> Make(int range, ImmutableArray<string> nodes, int n) =>
        [.. nodes.Take(n).Select(node => replicaOf(range, node))];
}
