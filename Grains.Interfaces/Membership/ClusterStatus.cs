using OrleansKv.Access;
using OrleansKv.Handoff;
using OrleansKv.Reaping;
using OrleansKv.Scrub;
using OrleansKv.Traffic;

namespace OrleansKv.Membership;

/// <summary>Answers questions about the cluster from whichever silo took them. A stateless worker, of any key.</summary>
[Alias("kv.IClusterGrain")]
public interface IClusterGrain : IGrainWithIntegerKey
{
    /// <summary>The cluster as the answering node sees it. The nodes are shown only to who may monitor the cluster.</summary>
    [Alias("GetCluster"), AllowClients(AccessNeed.Key)]
    ValueTask<ClusterView> GetClusterAsync();

    /// <summary>The cluster as the answering node sees it, with what each active node says. It asks all of them at once, and waits for none longer than for a replica.</summary>
    [Alias("GetNodes"), AllowClients(AccessNeed.Monitor)]
    ValueTask<ClusterView> GetNodesAsync();

    /// <summary>The ring as the answering node computes it.</summary>
    [Alias("GetRing"), AllowClients(AccessNeed.Key)]
    ValueTask<RingView> GetRingAsync();

    /// <summary>A key's preference list and what each home replica holds.</summary>
    [Alias("Locate"), AllowClients(AccessNeed.Read)]
    ValueTask<LocateResult> LocateAsync(ObjectKey key, CancellationToken cancellationToken);
}

/// <summary>The cluster as one of its nodes sees it.</summary>
/// <param name="Name">The cluster's name.</param>
/// <param name="AnsweredBy">The node that answers.</param>
/// <param name="Version">The release of OrleansKv that the node runs.</param>
/// <param name="KeyRanges">The number of key ranges, fixed when the cluster was made.</param>
/// <param name="RingVersion">The version of the ring.</param>
/// <param name="Defaults">The properties of a bucket that has none of its own.</param>
/// <param name="MaxValueBytes">The largest value that a client may write.</param>
/// <param name="Nodes">Every configured node.</param>
[GenerateSerializer, Immutable, Alias("kv.ClusterView")]
public sealed record ClusterView(
    [property: Id(0)] string Name,
    [property: Id(1)] string AnsweredBy,
    [property: Id(2)] string Version,
    [property: Id(3)] int KeyRanges,
    [property: Id(4)] long RingVersion,
    [property: Id(5)] BucketProperties Defaults,
    [property: Id(6)] int MaxValueBytes,
    [property: Id(7)] ImmutableArray<NodeView> Nodes)
{
    /// <summary>The cluster's identity in the node's catalog.</summary>
    [Id(8)]
    internal string Identity { get; init; } = "";

    /// <summary>The version of the node's catalog.</summary>
    [Id(9)]
    internal long CatalogVersion { get; init; }

    /// <inheritdoc cref="NodeIntroduction.ClusterLevel"/>
    [Id(10)]
    internal int ClusterLevel { get; init; }

    /// <inheritdoc cref="NodeIntroduction.ReleaseLevel"/>
    [Id(11)]
    internal int ReleaseLevel { get; init; }

    /// <summary>The buckets whose N is below the default; null if there are none.</summary>
    [Id(12)]
    internal ImmutableArray<BucketCopies>? FewerCopies { get; init; }

    /// <summary>Why the node refuses requests that depend on its catalog; null if it serves them.</summary>
    [Id(13)]
    internal string? CatalogDoubt { get; init; }

    /// <summary>The buckets whose N rises, each with the new N; null if there are none.</summary>
    [Id(14)]
    internal ImmutableArray<BucketCopies>? Raising { get; init; }

    /// <summary>What the node asks of its peers; null from release 8847e8fb.</summary>
    [Id(20)]
    internal PeerProof? PeerProof { get; init; }

    /// <summary>The members' configured keys; null unless they differ.</summary>
    [Id(21)]
    internal ImmutableArray<ConfiguredKeyView>? ConfiguredKeys { get; init; }
}

/// <summary>A configured node as the answering node sees it.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Zone">Its zone.</param>
/// <param name="Weight">Its weight.</param>
/// <param name="Status">Whether it is an active member of the cluster.</param>
/// <param name="Address">Its silo's address and generation; null while it is down.</param>
/// <param name="Belief">What gossip says of it; null before the answering node has begun to gossip.</param>
/// <param name="Report">What it says itself; null where it was not asked, or did not answer.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeView")]
public sealed record NodeView(
    [property: Id(0)] string Node,
    [property: Id(1)] string Zone,
    [property: Id(2)] int Weight,
    [property: Id(3)] NodeStatus Status,
    [property: Id(4)] string? Address,
    [property: Id(5)] MemberView? Belief = null,
    [property: Id(6)] NodeReport? Report = null)
{
    /// <summary>What it is to the ring.</summary>
    [Id(7)]
    public NodeRole Role { get; init; }

    /// <summary>Why it leaves its roles to others; null if it is well and not drained, or is down.</summary>
    [Id(8)]
    internal NodeCondition? Condition { get; init; }

    /// <summary>Its expired certificates, by what it said last; null if there are none.</summary>
    [Id(20)]
    internal ImmutableArray<NodeTrouble>? Troubles { get; init; }
}

/// <summary>A node's standing.</summary>
[GenerateSerializer, Alias("kv.NodeStatus")]
public enum NodeStatus
{
    /// <summary>It has stopped, or neither answers nor is heard of by gossip.</summary>
    Down,

    /// <summary>It runs, as far as the answering node knows.</summary>
    Up,
}

/// <summary>What a node is to the ring. The value is sent.</summary>
[GenerateSerializer, Alias("kv.NodeRole")]
public enum NodeRole
{
    /// <summary>It is a member.</summary>
    Member = 0,

    /// <summary>It is no member any more, and still hands over what it holds.</summary>
    Leaving = 1,

    /// <summary>It is no member: it may become one, was one, or only takes requests.</summary>
    Spare = 2,
}

/// <summary>What the answering node believes of a member, by gossip.</summary>
/// <param name="Status">Alive, suspected by the answering node, down for all, or left.</param>
/// <param name="Phi">How unlikely the member's silence is, as −log10 of a probability, to two decimals; 1,000 at most, 0 for the answering node itself.</param>
/// <param name="Incarnation">Its incarnation; 0 when it was never heard of.</param>
/// <param name="Heartbeat">Its heartbeat.</param>
/// <param name="HeartbeatAgeSeconds">How long ago that was heard of, to the millisecond.</param>
/// <param name="Since">Since when it has had the status.</param>
/// <param name="RingVersion">The version of the ring that it goes by; 0 when it was never heard of.</param>
/// <param name="SuspectedBy">The nodes that suspect it.</param>
[GenerateSerializer, Immutable, Alias("kv.MemberView")]
public sealed record MemberView(
    [property: Id(0)] MemberStatus Status,
    [property: Id(1)] double Phi,
    [property: Id(2)] long Incarnation,
    [property: Id(3)] long Heartbeat,
    [property: Id(4)] double HeartbeatAgeSeconds,
    [property: Id(5)] DateTimeOffset Since,
    [property: Id(6)] long RingVersion,
    [property: Id(7)] ImmutableArray<string> SuspectedBy)
{
    /// <summary>More says nothing: phi of a long silence grows without bounds.</summary>
    public const double MaxPhi = 1_000;
}

/// <summary>What a node says of itself and of the others.</summary>
/// <param name="Hints">What it keeps for other nodes.</param>
/// <param name="AntiEntropy">How its exchanges stand.</param>
/// <param name="Reaping">How it gets on with forgetting what was deleted.</param>
/// <param name="ReadRepairs">The repairs that its reads began.</param>
/// <param name="Opinions">What it believes of members, in the order of their names: of all while they are no more than <see cref="MaxOpinions"/>, else of those that it does not have alive, the first so many.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeReport")]
public sealed record NodeReport(
    [property: Id(0)] ImmutableArray<HintsView> Hints,
    [property: Id(1)] AntiEntropySummary AntiEntropy,
    [property: Id(2)] ReapStatus Reaping,
    [property: Id(3)] ReadRepairCounts ReadRepairs,
    [property: Id(4)] ImmutableArray<MemberOpinion> Opinions)
{
    /// <summary>A report has no more opinions: together, nodes say about members what grows with their number, not with its square.</summary>
    public const int MaxOpinions = 32;

    /// <summary>What it has to do, and what it holds.</summary>
    [Id(5)]
    public NodeLoad? Load { get; init; }

    /// <summary>How far its machine's clock is ahead of the cluster time; null if it does not know.</summary>
    [Id(6)]
    internal TimeSpan? ClockOffset { get; init; }

    /// <inheritdoc cref="NodeIntroduction.ReleaseLevel"/>
    [Id(7)]
    internal int ReleaseLevel { get; init; }

    /// <inheritdoc cref="NodeIntroduction.AllowedLevel"/>
    [Id(8)]
    internal int AllowedLevel { get; init; }

    /// <summary>How its scrubs stand.</summary>
    [Id(12)]
    internal ScrubStatus? Scrub { get; init; }

    /// <summary>The Redis commands that it has refused; null if there are none.</summary>
    [Id(13)]
    internal ImmutableArray<RefusedCommand>? RefusedCommands { get; init; }

    /// <summary>What it has lately refused or ended for lack of room; null if nothing.</summary>
    [Id(14)]
    internal OverloadReport? Overload { get; init; }

    /// <summary>What it lacks room for; null if nothing.</summary>
    [Id(20)]
    internal ImmutableArray<NodeTrouble>? Troubles { get; init; }
}

/// <summary>What a node has to do, and what it holds.</summary>
/// <param name="Running">Client requests that it runs.</param>
/// <param name="Requests">Client requests that it has run since it started.</param>
/// <param name="StoreBytes">Bytes of the records in its store, replaced ones included; null where the store does not know.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeLoad")]
public sealed record NodeLoad(
    [property: Id(0)] int Running,
    [property: Id(1)] long Requests,
    [property: Id(2)] long? StoreBytes);

/// <summary>What a node believes of a member.</summary>
/// <param name="Node">The member's name.</param>
/// <param name="Status">What is believed of it.</param>
[GenerateSerializer, Immutable, Alias("kv.MemberOpinion")]
public readonly record struct MemberOpinion(
    [property: Id(0)] string Node,
    [property: Id(1)] MemberStatus Status);
