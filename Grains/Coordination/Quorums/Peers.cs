using System.Collections.Concurrent;
using OrleansKv.Catalog;
using OrleansKv.Deletions;
using OrleansKv.Membership;
using OrleansKv.Replicas;
using OrleansKv.Replication;
using OrleansKv.Ring;
using OrleansKv.Time;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>The cluster as this node calls it: where the replicas are, which nodes are worth a call, and how long to wait.</summary>
internal sealed record Peers(
    CurrentRing Ring, ActiveNodes Nodes, IMemberStates Members, OwnZone Zone, OwnReplicas OwnReplicas, IGrainFactory Grains,
    NodeLinks Links, CoordinationOptions Options, TimeProvider Time, RingSync? Sync = null, DeletionTable? Deletions = null,
    ReplicationTable? Replication = null, ClockSync? Clocks = null, NodeCatalog? Catalog = null)
{
    /// <summary>Until now the others took the place of the node itself.</summary>
    private readonly ConcurrentDictionary<string, NodeCalls> _calls =
        new(StringComparer.Ordinal) { [Zone.Node] = new NodeCalls(Options, stoodInForAt: Time.GetTimestamp()) };
    private readonly ConcurrentDictionary<int, ReplicaReference> _own = new();
    private volatile ReplicaTable? _replicas;

    public DeletionTable Deletions { get; } = Deletions ?? new();

    public ReplicationTable Replication { get; } = Replication ?? new(new ReplicationOptions());

    public NodeCatalog Catalog { get; } = Catalog ?? new(new(), new(new ReplicationOptions()));

    /// <summary>True for the first member by name that this node reaches. It does the work that one node is enough for.</summary>
    public bool IsFirstMember =>
        Ring.Snapshot.State.Target().Members.FirstOrDefault(member => member.Node == Node || IsReachable(member.Node))?.Node == Node;

    /// <summary>True for a node that is worth a call: it has a silo, answers what it is asked, and nothing is heard against it.</summary>
    public bool IsReachable(string node) =>
        Nodes.IsActive(node) && !Nodes.IsSilent(node) && Members.IsReachable(node) && !CallsTo(node).Unanswered.IsFull
        && (!Nodes.Resigned.IsStopping(node) || node == Node);

    /// <summary>True for a node that should neither mint nor propose, because it stops or has not caught up since.</summary>
    public bool HasResigned(string node) => Nodes.Resigned.Contains(node, Time);

    /// <summary>True for a node that was away a moment ago, has restarted or has refuted a suspicion.</summary>
    public bool MayLag(ReplicaReference home) =>
        home.Calls.MayLag(Time, Nodes.AddressOf(home.Node), Members.Current.Find(home.Node)?.Record.Incarnation ?? 0);

    /// <summary>True for a home replica that is to be asked. A suspected or silent one is, unless fallbacks make up for it.</summary>
    public bool IsWorthAsking(string node, FallbackList? fallbacks, int needed) =>
        IsReachable(node) || (!Nodes.IsDown(node) && !CallsTo(node).Unanswered.IsFull && fallbacks?.AreEnough(needed) != true);

    /// <summary>The nodes of the ring, and the others that are not away. A spare that was killed keeps its active silo for good.</summary>
    public IEnumerable<string> MembersAndSpares => Replicas.Ring.Nodes.Union(Nodes.Names.Where(node => !Nodes.IsAway(node)));

    /// <summary>This node's name.</summary>
    public string Node => Zone.Node;

    /// <summary>The replicas of the ring as of now.</summary>
    public ReplicaTable Replicas
    {
        get
        {
            var table = _replicas;
            var snapshot = Ring.Snapshot;
            if (!ReferenceEquals(table?.Ring, snapshot)) _replicas = table = new ReplicaTable(snapshot, ReplicaOf, Zone.In(snapshot));
            return table!;
        }
    }

    /// <summary>This node's replica of a range.</summary>
    public ReplicaReference Own(int range) => _own.GetOrAdd(range, static (range, peers) => peers.ReplicaOf(range, peers.Node), this);

    private ReplicaReference ReplicaOf(int range, string node) => new(range, node, this);

    public NodeCalls CallsTo(string node) => _calls.GetOrAdd(node, static (_, options) => new NodeCalls(options), Options);
}
