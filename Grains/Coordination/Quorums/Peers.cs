using System.Collections.Concurrent;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Queue;
using OrleansKv.Replication;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Quorums;

/// <summary>The cluster as this node calls it: where the replicas are, which nodes are worth a call, and how long to wait.</summary>
internal sealed record Peers(
    CurrentRing Ring, ActiveNodes Nodes, IMemberStates Members, OwnZone Zone, OwnReplicas OwnReplicas, IGrainFactory Grains,
    NodeLinks Links, CoordinationOptions Options, TimeProvider Time, RingSync? Sync = null, DeletionTable? Deletions = null,
    ReplicationTable? Replication = null, ClockSync? Clocks = null, NodeCatalog? Catalog = null, AdmissionControl? Admission = null)
{
    /// <summary>Until now the others took the place of the node itself.</summary>
    private readonly ConcurrentDictionary<string, NodeCalls> _calls =
        new(StringComparer.Ordinal) { [Zone.Node] = new NodeCalls(Options, stoodInForAt: Time.GetTimestamp()) };
    private readonly ConcurrentDictionary<int, ReplicaReference> _own = new();
    private volatile ReplicaTable? _replicas;

    public DeletionTable Deletions { get; } = Deletions ?? new();

    public ReplicationTable Replication { get; } = Replication ?? new(new ReplicationOptions());

    public NodeCatalog Catalog { get; } = Catalog ?? new(new(), new(new ReplicationOptions()));

    /// <summary>
    /// The feature level by which requests are served. A new cluster serves before it has a catalog, at the level that it will begin with.
    /// </summary>
    public int Level => Catalog.IsOfNewCluster ? Options.AllowedLevel : Catalog.State.Level;

    /// <summary>True for the first member by name that this node reaches. It does the work that one node is enough for.</summary>
    public bool IsFirstMember =>
        Ring.Snapshot.State.Target().Members.FirstOrDefault(member => member.Node == Node || IsReachable(member.Node))?.Node == Node;

    public Tenure Tenure { get; } = new(Time);

    public LocalWrites LocalWrites { get; } = new(Time);

    /// <summary>Whether this node's requests should use other replicas than its own.</summary>
    public bool SparesOwnDisk => PeerRanks.SparesOwnDisk(ConditionOf(Node));

    /// <summary>The one view of a peer: gossip, its report of itself, and this node's calls to it.</summary>
    public Standing StandingOf(string node)
    {
        var calls = CallsTo(node);
        var isDoubtful = !Members.IsReachable(node) || calls.Unanswered.IsFull || (node != Node && Nodes.Resigned.IsStopping(node));
        var condition = node != Node || SparesOwnDisk ? ConditionOf(node) : null;
        return PeerRanks.Of(Nodes.ContactWith(node), isDoubtful, condition, calls.IsSlow);
    }

    /// <summary>True for a node that is worth a call, even if it is slow: it answers, and nothing is heard against it.</summary>
    public bool IsReachable(string node) => StandingOf(node) < Standing.Doubtful;

    /// <summary>The first home replica of the best rank mints and proposes.</summary>
    public RoleRank RoleOf(string node) => PeerRanks.RoleOf(Nodes.Resigned.Contains(node, Time), ConditionOf(node));

    public NodeCondition? ConditionOf(string node) => Members.Current.Find(node)?.Record.Facts.Condition;

    /// <summary>False until gossip has brought the node's own record.</summary>
    public bool HasGossiped(string node) => Members.Current.Find(node)?.Record.Incarnation > 0;

    /// <summary>Notes for the record of slow requests that one has waited for a node since a timestamp.</summary>
    public void NoteWait(ObjectKey key, long since, string? node)
    {
        if (node is not null && Time.GetElapsedTime(since) >= SlowRequests.LongWait)
            Admission?.Slow.NoteReplica(key, since, node, CallsTo(node).DiskLatency);
    }

    /// <summary>Counts a client's request for a key, or for a head, toward the hot partitions.</summary>
    public void NoteRequest(ObjectKey key, BucketProperties bucket)
    {
        if (bucket.PartitionBy is { } separator)
            Admission?.Partitions.Note(key with { Key = PartitionNames.PartitionOf(key.Key, separator).ToString() });
    }

    /// <summary>True for a node that was away a moment ago, has restarted or has refuted a suspicion.</summary>
    public bool MayLag(ReplicaReference home) =>
        home.Calls.MayLag(Time, Nodes.AddressOf(home.Node), Members.Current.Find(home.Node)?.Record.Incarnation ?? 0);

    /// <summary>True for a home replica that is to be asked. A suspected or silent one is, unless fallbacks make up for it.</summary>
    public bool IsWorthAsking(string node, FallbackList? fallbacks, int needed) =>
        IsReachable(node) || (StandingOf(node) < Standing.Down && !CallsTo(node).Unanswered.IsFull && fallbacks?.AreEnough(needed) != true);

    /// <summary>The nodes of the ring, and the others that are not away. A spare that was killed keeps its active silo for good.</summary>
    public IEnumerable<string> MembersAndSpares => Replicas.Ring.Nodes.Union(Nodes.Names.Where(node => StandingOf(node) < Standing.Away));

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

    /// <summary>A key's range, by this node's catalog.</summary>
    public int RangeOf(ObjectKey key) => KeySpace.RangeOf(key, Catalog.SeparatorOf(key.Bucket), Ring.Snapshot.KeyRanges);

    /// <summary>This node's replica of a range.</summary>
    public ReplicaReference Own(int range) => _own.GetOrAdd(range, static (range, peers) => peers.ReplicaOf(range, peers.Node), this);

    private ReplicaReference ReplicaOf(int range, string node) => new(range, node, this);

    public NodeCalls CallsTo(string node) => _calls.GetOrAdd(node, static (_, options) => new NodeCalls(options), Options);
}
