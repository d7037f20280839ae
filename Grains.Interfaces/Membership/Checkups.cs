using OrleansKv.Traffic;

namespace OrleansKv.Membership;

/// <summary>Watches a node's health, and hands its roles over and back. Key: the node's name; pinned to it.</summary>
[Alias("kv.ICheckupGrain")]
internal interface ICheckupGrain : IGrainWithStringKey
{
    /// <summary>Begins to watch; nothing when it does already.</summary>
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>Takes a neighbor's findings. The neighbor times the call, and compares its own figures with the answer.</summary>
    [Alias("Check"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<Vitals> CheckAsync(Checkup checkup);

    /// <summary>Takes a node's new condition. Answers true when no write of this node depends on a role that the other gives up.</summary>
    [Alias("Hear"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<bool> HearAsync(MemberRecord record);

    /// <summary>Drains the node, or undoes that. Answers within 15 seconds, once the others go by it.</summary>
    [Alias("SetDrained"), ResponseTimeout("00:00:20")]
    ValueTask<DrainOutcome> SetDrainedAsync(bool isDrained);
}

/// <summary>The same grain as <see cref="IGossipGrain"/>, for news that cannot wait for a round. A node calls its own.</summary>
[Alias("kv.IGossipNewsGrain"), DefaultGrainType("gossip")]
internal interface IGossipNewsGrain : IGrainWithStringKey
{
    /// <summary>Sets the node's condition, and returns its new record.</summary>
    [Alias("Tell")]
    ValueTask<MemberRecord> TellAsync(NodeCondition? condition);

    /// <summary>Takes a record. The node's coordinators go by it when this returns.</summary>
    [Alias("Hear")]
    ValueTask HearAsync(MemberRecord record);
}

/// <summary>What a node tells a neighbor with each probe.</summary>
/// <param name="From">The sender.</param>
/// <param name="Findings">The sender's probes of the receiver that have ended since the last one.</param>
/// <param name="IsHurried">The sender has clients or has seen a late answer, so the receiver should probe often too.</param>
/// <param name="WantsDisk">The sender's disk seems slow, and it needs fresh figures of other disks to compare.</param>
[GenerateSerializer, Immutable, Alias("kv.Checkup")]
internal sealed record Checkup(
    [property: Id(0)] string From, [property: Id(1)] ImmutableArray<Finding> Findings, [property: Id(2)] bool IsHurried,
    [property: Id(3)] bool WantsDisk);

/// <summary>The round trip of one probe, beside the median and the p95 of the sender's other neighbors.</summary>
[GenerateSerializer, Immutable, Alias("kv.Finding")]
internal readonly record struct Finding(
    [property: Id(0)] TimeSpan RoundTrip, [property: Id(1)] TimeSpan UsualMedian, [property: Id(2)] TimeSpan UsualTail);

/// <summary>What a node has measured of itself in one period.</summary>
/// <param name="Write">The latency of its disk's writes; null without any.</param>
/// <param name="Read">The latency of the reads that waited for its disk; null without any.</param>
/// <param name="DiskBytes">Bytes a second that it has written and read.</param>
/// <param name="Cores">The processor time of its process, in cores.</param>
[GenerateSerializer, Immutable, Alias("kv.Vitals")]
internal readonly record struct Vitals(
    [property: Id(0)] TimeSpan? Write, [property: Id(1)] TimeSpan? Read, [property: Id(2)] double DiskBytes,
    [property: Id(3)] double Cores)
{
    /// <summary>How long work waits at its log now.</summary>
    [Id(4)]
    public TimeSpan Backlog { get; init; }

    [Id(5)]
    public FlowNews Flows { get; init; }
}

/// <summary>Why a node is sick.</summary>
[GenerateSerializer, Alias("kv.Ailment")]
internal enum Ailment
{
    None,

    /// <summary>Its disk's writes are slow, or hang.</summary>
    DiskWrites,

    /// <summary>Its disk's reads are slow, or hang.</summary>
    DiskReads,

    /// <summary>Some of its answers are very late: the process pauses, or its network loses packets.</summary>
    Stalls,

    /// <summary>All its answers are late: it is far away.</summary>
    Far,
}

/// <summary>Why a node leaves its roles to the other replicas. It gossips this itself; a well node has none.</summary>
/// <param name="Cause">Its sickness; none if it is only drained.</param>
/// <param name="IsDrained">An operator has drained it.</param>
/// <param name="Since">When it gave up its roles.</param>
/// <param name="Measured">The latency for which it was called sick.</param>
/// <param name="Usual">The other nodes' latency at that time.</param>
/// <param name="Handover">Its tenure since the handover was completed; 0 while writes may still depend on it.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeCondition")]
internal sealed record NodeCondition(
    [property: Id(0)] Ailment Cause, [property: Id(1)] bool IsDrained, [property: Id(2)] DateTimeOffset Since,
    [property: Id(3)] TimeSpan Measured, [property: Id(4)] TimeSpan Usual, [property: Id(5)] long Handover)
{
    /// <summary>It is far and has clients that write with a local quorum, so the replicas of its zone still mint those writes.</summary>
    [Id(6)]
    public bool HasLocalWrites { get; init; }
}

[GenerateSerializer, Alias("kv.DrainOutcome")]
internal enum DrainOutcome
{
    /// <summary>All nodes that are up go by it, and it outlasts a restart.</summary>
    Done,

    /// <summary>The same, but the node's disk has not stored it yet. A restart before that would undo it.</summary>
    NotStored,

    /// <summary>It is in force at the node, but another node has not confirmed it in time. Gossip tells that one.</summary>
    NotConfirmed,

    /// <summary>Nothing was changed. Only release 0.3.0 answers so, while it sees a node of an older one.</summary>
    Refused,
}
