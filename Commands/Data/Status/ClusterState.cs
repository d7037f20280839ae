using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Repair;
using OrleansKv.Coordination;
using OrleansKv.Membership;
using OrleansKv.Scrub;
using OrleansKv.Traffic;
using OrleansKv.Transfer;

namespace OrleansKv.Commands.Data.Status;

/// <summary>What <c>kv status</c> needs of the cluster that the API shows.</summary>
internal sealed record ClusterState(string Name, string AnsweredBy, string Version, int KeyRanges, ClusterSummary Summary)
{
    /// <summary>Null from a release before 0.3.0 that has no catalog.</summary>
    public CatalogDocument? Catalog { get; init; }

    /// <summary>The buckets whose N is below the default; null if there are none.</summary>
    public ImmutableArray<BucketCopies>? FewerCopies { get; init; }

    /// <summary>The buckets whose N rises, each with the new N; null if there are none.</summary>
    public ImmutableArray<BucketCopies>? Raising { get; init; }

    /// <summary>Null unless the answering front door runs outside a node, and was overloaded lately.</summary>
    public OverloadReport? FrontDoorOverload { get; init; }

    /// <summary>Null unless the answering front door runs outside a node, and its certificate has expired.</summary>
    public ImmutableArray<NodeTrouble>? FrontDoorTroubles { get; init; }

    /// <summary>Without the details of what they say; null from a document that has none.</summary>
    public ImmutableArray<NodeState>? Nodes { get; init; }
}

/// <summary>Its nodes, with what they say of themselves.</summary>
internal sealed record NodeStates(ImmutableArray<NodeState> Nodes);

/// <summary>A node.</summary>
internal sealed record NodeState(string Node, string Zone, string Role, string Status)
{
    /// <summary>What the answering node believes of it.</summary>
    public NodeBelief? Belief { get; init; }

    /// <summary>Null unless it is sick or drained.</summary>
    public ConditionDocument? Condition { get; init; }

    /// <summary>Null unless its disk or memory is full, or its certificate has expired.</summary>
    public ImmutableArray<NodeTrouble>? Troubles { get; init; }

    /// <summary>Its requests and its data; null when it did not answer.</summary>
    public NodeLoad? Load { get; init; }

    /// <summary>What it keeps for others; null when it did not answer.</summary>
    public ImmutableArray<NodeHints>? Hints { get; init; }

    /// <summary>Its comparisons with other replicas; null when it did not answer.</summary>
    public NodeRepair? AntiEntropy { get; init; }

    /// <summary>Null when it did not answer.</summary>
    public ScrubStatus? Scrub { get; init; }

    /// <summary>The Redis commands that it has refused; null if there are none.</summary>
    public ImmutableArray<RefusedCommand>? RefusedCommands { get; init; }

    /// <summary>Null unless it was overloaded lately.</summary>
    public OverloadReport? Overload { get; init; }

    /// <summary>Its replicas that may lack something; null if that is not known.</summary>
    public int? ReplicasOutOfDate { get; init; }

    /// <summary>Its silo's address, which changes with each start.</summary>
    public string? Address { get; init; }

    /// <summary>What each node believes of it.</summary>
    public Dictionary<string, string>? SeenBy { get; init; }

    /// <summary>Null when it did not answer.</summary>
    public TransferStatus? Transfer { get; init; }

    /// <summary>How far its clock is ahead of the cluster time; null if that is not known.</summary>
    public double? ClockOffsetSeconds { get; init; }
}

/// <summary>What a node believes of another one.</summary>
internal sealed record NodeBelief(string Status, long Incarnation = 0, long RingVersion = 0);

/// <summary>What a node keeps for another one.</summary>
internal sealed record NodeHints(string Target, long Count);

/// <summary>A node's comparisons with other replicas.</summary>
internal sealed record NodeRepair(bool Paused, int RangesOutOfDate, double OldestExchangeSeconds, RepairRoundDocument? Round = null);

/// <summary>How the key ranges are shared out.</summary>
internal sealed record RingShares(ImmutableArray<RingShare> Members);

/// <summary>Key ranges that a node is a home of.</summary>
internal sealed record RingShare(string Node, int HomeReplicas);

/// <summary>The API's documents, with serializers made at build time.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ClusterState))]
[JsonSerializable(typeof(NodeStates))]
[JsonSerializable(typeof(RingShares))]
internal sealed partial class StatusJson : JsonSerializerContext;
