using System.Text.Json.Serialization;
using OrleansKv.Access;

namespace OrleansKv.Ring;

/// <summary>A node's part in the agreement on the ring: the same grain as <see cref="IRingGrain"/>, as other nodes call it. Key: the node's name; pinned to it.</summary>
[Alias("kv.IRingAgreementGrain"), DefaultGrainType("ring")]
internal interface IRingAgreementGrain : IGrainWithStringKey
{
    /// <summary>The newest state that the node knows. It takes the given one, where that is newer.</summary>
    [Alias("Sync")]
    ValueTask<RingState> SyncAsync(RingState state);

    /// <summary>Asks for the promise to accept nothing of a lower rank for the version after a state.</summary>
    [Alias("Promise")]
    ValueTask<RingVote> PromiseAsync(RingState state, RingBallot ballot);

    /// <summary>Asks to accept a proposal for the version after a state.</summary>
    [Alias("Accept")]
    ValueTask<RingVote> AcceptAsync(RingState state, RingBallot ballot, RingState proposal);

    /// <summary>What the node says of itself to a cluster that is to take it in.</summary>
    [Alias("Introduce")]
    ValueTask<NodeIntroduction> IntroduceAsync();

    /// <summary>How far the node is with what the ring asks of it.</summary>
    [Alias("GetMoves")]
    ValueTask<MoveReport> GetMovesAsync();
}

/// <summary>All that the nodes have agreed on about the ring. Each version is decided by a majority of the members of the version before.</summary>
/// <param name="Version">Rises by one with every change.</param>
/// <param name="Memberships">The memberships that key ranges go by, from the oldest to the newest: that one is where all are to get.</param>
/// <param name="Ranges">Where the key ranges lie, in their order.</param>
/// <param name="Plans">The plans that are not done, and the last ones that are, from the oldest to the newest.</param>
/// <param name="Former">The nodes that were members, from the oldest to the newest; bounded.</param>
[GenerateSerializer, Immutable, Alias("kv.RingState")]
internal sealed record RingState(
    [property: Id(0)] long Version,
    [property: Id(1)] ImmutableArray<RingMembership> Memberships,
    [property: Id(2)] ImmutableArray<RangePlacement> Ranges,
    [property: Id(3)] ImmutableArray<RingPlan> Plans,
    [property: Id(4)] ImmutableArray<FormerMember> Former)
{
    /// <summary>The last step of the catalog. Each decision raises either its version or the ring's.</summary>
    [Id(5), JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal CatalogRecord? Catalog { get; init; }

    /// <summary>The buckets whose N rises. All ranges move in place for them.</summary>
    [Id(6), JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal RingRaise? Raise { get; init; }

    internal long CatalogVersion => Catalog?.Version ?? 0;

    internal bool IsAfter(RingState other) => Version > other.Version || CatalogVersion > other.CatalogVersion;
}

/// <summary>The members that a ring is computed from. Key ranges that move go by two of them for a while.</summary>
/// <param name="Id">Rises with every membership; never used twice.</param>
/// <param name="Members">The members, in the order of their names.</param>
[GenerateSerializer, Immutable, Alias("kv.RingMembership")]
internal sealed record RingMembership(
    [property: Id(0)] long Id,
    [property: Id(1)] ImmutableArray<RingVersionMember> Members);

/// <summary>A node in a version of the ring.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Weight">Its weight.</param>
/// <param name="Zone">Its zone.</param>
/// <param name="Identity">What tells its data directory from another one of the same name; null while it has not been heard.</param>
[GenerateSerializer, Immutable, Alias("kv.RingVersionMember")]
public sealed record RingVersionMember(
    [property: Id(0)] string Node,
    [property: Id(1)] int Weight,
    [property: Id(2)] string Zone,
    [property: Id(3)] string? Identity = null);

/// <summary>Where neighbouring key ranges of one state lie.</summary>
/// <param name="Count">How many ranges these are.</param>
/// <param name="Version">The version of the ring in which they were given this state: requests that go by an older one are refused.</param>
/// <param name="Membership">The membership by which they lie; while they move, the one that they come from.</param>
/// <param name="Target">While they move, the membership by which they are to lie; else 0.</param>
/// <param name="Phase">How far the move is.</param>
[GenerateSerializer, Immutable, Alias("kv.RangePlacement")]
internal sealed record RangePlacement(
    [property: Id(0)] int Count,
    [property: Id(1)] long Version,
    [property: Id(2)] long Membership,
    [property: Id(3)] long Target,
    [property: Id(4)] MovePhase Phase);

/// <summary>A node that was a member.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Identity">What told its data directory from others; null when it was never heard.</param>
/// <param name="WasRemoved">True when it was given up for dead: nobody waits for it, and it may not come back.</param>
/// <param name="Version">The version of the ring in which that happened.</param>
[GenerateSerializer, Immutable, Alias("kv.FormerMember")]
internal sealed record FormerMember(
    [property: Id(0)] string Node,
    [property: Id(1)] string? Identity,
    [property: Id(2)] bool WasRemoved,
    [property: Id(3)] long Version);

/// <summary>The rank of a proposal for the ring's next version.</summary>
/// <param name="Round">Counts attempts.</param>
/// <param name="Node">Who proposes: no two nodes have the same rank.</param>
[GenerateSerializer, Immutable, Alias("kv.RingBallot")]
internal sealed record RingBallot([property: Id(0)] long Round, [property: Id(1)] string Node);

/// <summary>A member's answer to a proposal for the ring's next version.</summary>
/// <param name="IsGiven">True when it promised, or accepted.</param>
/// <param name="Newer">The state of the ring, where the member knows a newer one than the proposer; else null.</param>
/// <param name="Promised">The highest ballot that it has promised; null for none.</param>
/// <param name="AcceptedBallot">The ballot of what it has accepted; null for nothing.</param>
/// <param name="Accepted">What it has accepted; null for nothing.</param>
/// <param name="Refusal">Why it has no vote; null when it has.</param>
[GenerateSerializer, Immutable, Alias("kv.RingVote")]
internal sealed record RingVote(
    [property: Id(0)] bool IsGiven,
    [property: Id(1)] RingState? Newer,
    [property: Id(2)] RingBallot? Promised,
    [property: Id(3)] RingBallot? AcceptedBallot,
    [property: Id(4)] RingState? Accepted,
    [property: Id(5)] string? Refusal)
{
    /// <summary>The member has stored this vote, but may have lost earlier ones with its disk.</summary>
    [Id(6)]
    internal bool IsUnsure { get; init; }
}

/// <summary>What a node says of itself to a cluster that is to take it in.</summary>
/// <param name="Cluster">The cluster's name that it is configured for.</param>
/// <param name="KeyRanges">The number of key ranges that it is configured for.</param>
/// <param name="TokensPerWeight">The vnode tokens per unit of weight that it is configured for.</param>
/// <param name="LoadBound">The load bound that it is configured for.</param>
/// <param name="StoreFormat">The version of the format in which its store keeps records.</param>
/// <param name="Now">Its clock.</param>
/// <param name="Identity">What tells its data directory from others of the same name.</param>
/// <param name="Weight">The weight that it is configured for.</param>
/// <param name="Zone">The zone that it is configured for.</param>
/// <param name="HoldsKeys">True when its store is not empty.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeIntroduction")]
internal sealed record NodeIntroduction(
    [property: Id(0)] string Cluster,
    [property: Id(1)] int KeyRanges,
    [property: Id(2)] int TokensPerWeight,
    [property: Id(3)] double LoadBound,
    [property: Id(4)] int StoreFormat,
    [property: Id(5)] DateTimeOffset Now,
    [property: Id(6)] string Identity,
    [property: Id(7)] int Weight,
    [property: Id(8)] string Zone,
    [property: Id(9)] bool HoldsKeys)
{
    /// <summary>The highest feature level of the node's release.</summary>
    [Id(17)]
    internal int ReleaseLevel { get; init; }

    /// <summary>The highest level that the node's settings allow.</summary>
    [Id(18)]
    internal int AllowedLevel { get; init; }

    /// <summary>The level that the node runs at; 0 while it does not know.</summary>
    [Id(19)]
    internal int ClusterLevel { get; init; }

    /// <summary>Null from release 8847e8fb, and while the node's store does not take its secret.</summary>
    [Id(20)]
    internal NodeCredentials? Credentials { get; init; }

    /// <summary>A node with a catalog gives its feature level as the format. A release below that level does not start beside it.</summary>
    internal bool HasCatalog => StoreFormat is >= FeatureLevel.Catalog and <= FeatureLevel.Latest;

    /// <summary>The format to compare. This release works with nodes that have a catalog, and with those that have none yet.</summary>
    internal int BaseFormat => HasCatalog ? 1 : StoreFormat;
}
