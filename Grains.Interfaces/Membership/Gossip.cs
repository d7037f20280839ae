using Orleans.Concurrency;
using OrleansKv.Time;

namespace OrleansKv.Membership;

/// <summary>A node's part in the gossip about members. Key: the node's name; pinned to it.</summary>
[Alias("kv.IGossipGrain")]
internal interface IGossipGrain : IGrainWithStringKey
{
    /// <summary>Begins to gossip; nothing when it does already.</summary>
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>Takes what the sender has newer, and answers with what it lacks.</summary>
    [Alias("Exchange")]
    ValueTask<GossipReply> ExchangeAsync(GossipDigest digest);

    /// <summary>Takes the records that the answer to a digest asked for.</summary>
    [Alias("Deliver"), OneWay]
    ValueTask DeliverAsync(GossipDelta delta);

    /// <summary>What this node saw happen to members, the oldest first; the last <c>256</c>, of earlier lives of the node too.</summary>
    [Alias("GetHistory")]
    ValueTask<ImmutableArray<MembershipEvent>> GetHistoryAsync();
}

/// <summary>Opens an exchange: all that the sender knows, in short.</summary>
/// <param name="Members">The members; in a large cluster a part of them, another one each time.</param>
/// <param name="IsWhole">True when the sender knows no other member.</param>
[GenerateSerializer, Immutable, Alias("kv.GossipDigest")]
internal sealed record GossipDigest(
    [property: Id(0)] ImmutableArray<MemberDigest> Members,
    [property: Id(1)] bool IsWhole)
{
    /// <summary>How far the two nodes' stores have come.</summary>
    [Id(2)]
    internal MarkNote? Marks { get; init; }
}

/// <summary>A record in short. Where the reader has the same incarnation and facts already, it is the whole news.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Incarnation">The record's incarnation.</param>
/// <param name="Status">The record's status.</param>
/// <param name="Heartbeat">The record's heartbeat.</param>
/// <param name="FactsVersion">The version of the record's facts.</param>
[GenerateSerializer, Immutable, Alias("kv.MemberDigest")]
internal readonly record struct MemberDigest(
    [property: Id(0)] string Node,
    [property: Id(1)] long Incarnation,
    [property: Id(2)] MemberStatus Status,
    [property: Id(3)] long Heartbeat,
    [property: Id(4)] long FactsVersion);

/// <summary>Answers a digest with what its sender lacks, and asks for what the answering node lacks.</summary>
/// <param name="Newer">Members of which the sender has the facts, but not the last heartbeat or status.</param>
/// <param name="Records">Records that the sender lacks; bounded: the rest comes with later exchanges.</param>
/// <param name="Wanted">The members whose records the answering node lacks; bounded.</param>
[GenerateSerializer, Immutable, Alias("kv.GossipReply")]
internal sealed record GossipReply(
    [property: Id(0)] ImmutableArray<MemberDigest> Newer,
    [property: Id(1)] ImmutableArray<MemberRecord> Records,
    [property: Id(2)] ImmutableArray<string> Wanted)
{
    /// <summary>The answering node's clocks.</summary>
    [Id(3)]
    internal ClockReading? Clock { get; init; }

    /// <summary>How far the two nodes' stores have come.</summary>
    [Id(4)]
    internal MarkNote? Marks { get; init; }
}

/// <summary>Ends an exchange: the records that the other node wanted.</summary>
/// <param name="Records">The records.</param>
[GenerateSerializer, Immutable, Alias("kv.GossipDelta")]
internal sealed record GossipDelta([property: Id(0)] ImmutableArray<MemberRecord> Records);

/// <summary>What the cluster knows of a node: what nodes gossip.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Incarnation">Rises with every start of the node, and whenever it refutes that it is suspected or down. 0: never heard of.</param>
/// <param name="Status">What is believed of that incarnation.</param>
/// <param name="Heartbeat">Counts the node's gossip rounds.</param>
/// <param name="Facts">What the node says of itself.</param>
[GenerateSerializer, Immutable, Alias("kv.MemberRecord")]
internal sealed record MemberRecord(
    [property: Id(0)] string Node,
    [property: Id(1)] long Incarnation,
    [property: Id(2)] MemberStatus Status,
    [property: Id(3)] long Heartbeat,
    [property: Id(4)] MemberFacts Facts);

/// <summary>What is believed of a node, in the order in which it counts within one incarnation: a later one is not taken back by an earlier one.</summary>
[GenerateSerializer, Alias("kv.MemberStatus")]
public enum MemberStatus
{
    /// <summary>Nothing speaks against it.</summary>
    Alive,

    /// <summary>The node that says so has not heard of it for longer than its heartbeats make likely. An opinion: it never stands in a record that is gossiped.</summary>
    Suspect,

    /// <summary>A majority suspected it long enough. It stays so until it is heard of in a higher incarnation.</summary>
    Down,

    /// <summary>It has left on purpose.</summary>
    Left,
}

/// <summary>What a node says of itself; nobody else changes it.</summary>
/// <param name="Version">Rises with every change within an incarnation.</param>
/// <param name="Zone">Its zone.</param>
/// <param name="Weight">Its weight.</param>
/// <param name="RingVersion">The version of the ring that it goes by.</param>
/// <param name="CompleteRanges">How many key ranges it holds complete as a home replica.</param>
/// <param name="Suspicions">The nodes that it suspects, in the order of their names; bounded.</param>
[GenerateSerializer, Immutable, Alias("kv.MemberFacts")]
internal sealed record MemberFacts(
    [property: Id(0)] long Version,
    [property: Id(1)] string Zone,
    [property: Id(2)] int Weight,
    [property: Id(3)] long RingVersion,
    [property: Id(4)] int CompleteRanges,
    [property: Id(5)] ImmutableArray<Suspicion> Suspicions)
{
    /// <summary>The version of its catalog.</summary>
    [Id(6)]
    internal long CatalogVersion { get; init; }

    /// <summary>Why it leaves its roles to others; null if it is well and not drained.</summary>
    [Id(7)]
    internal NodeCondition? Condition { get; init; }

    /// <summary>Always set. Release 0.3.0 takes a node without it for an older one, and turns features off.</summary>
    [Id(8)]
    internal bool HasCheckups { get; init; }

    /// <summary>Where it is being refilled; null if nowhere.</summary>
    [Id(9)]
    internal RangeGaps? Gaps { get; init; }

    /// <summary>The base URL of its HTTP API; null if it advertises none.</summary>
    [Id(10)]
    internal string? Url { get; init; }

    /// <summary>The change of the ring that it waits for; null if none.</summary>
    [Id(11)]
    internal RingChange? Wish { get; init; }

    /// <summary>Null if it has no certificate.</summary>
    [Id(20)]
    internal CertificateEnds? Certificates { get; init; }
}

/// <summary>A node's opinion that another one may be down.</summary>
/// <param name="Node">The node that is suspected.</param>
/// <param name="Incarnation">The incarnation that is suspected: a higher one refutes it.</param>
[GenerateSerializer, Immutable, Alias("kv.Suspicion")]
internal readonly record struct Suspicion([property: Id(0)] string Node, [property: Id(1)] long Incarnation);

/// <summary>An entry of a node's membership history.</summary>
/// <param name="At">When, by the clock of the node that saw it.</param>
/// <param name="Kind">What happened.</param>
/// <param name="Node">To which node.</param>
/// <param name="Incarnation">In which incarnation of that node.</param>
[GenerateSerializer, Immutable, Alias("kv.MembershipEvent")]
internal sealed record MembershipEvent(
    [property: Id(0)] DateTimeOffset At,
    [property: Id(1)] MembershipEventKind Kind,
    [property: Id(2)] string Node,
    [property: Id(3)] long Incarnation);

/// <summary>What happened to a node, as another or the node itself saw it.</summary>
[GenerateSerializer, Alias("kv.MembershipEventKind")]
internal enum MembershipEventKind
{
    /// <summary>The seeing node began to suspect it.</summary>
    Suspected,

    /// <summary>It was heard of again and is no longer suspected by the seeing node; or, of the seeing node itself, it raised its incarnation because others suspected it or had it down.</summary>
    Refuted,

    /// <summary>It is down: a majority suspected it long enough.</summary>
    Down,

    /// <summary>It was down or had left, and is back.</summary>
    Back,

    /// <summary>It left on purpose.</summary>
    Left,
}
