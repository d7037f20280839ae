using OrleansKv.Access;
using OrleansKv.Transfer;

namespace OrleansKv.AntiEntropy;

/// <summary>Drives the exchanges that a node begins. Key: the node's name; pinned to it.</summary>
[Alias("kv.IAntiEntropyGrain")]
internal interface IAntiEntropyGrain : IGrainWithStringKey
{
    /// <summary>Has the node begin, if it has not yet.</summary>
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>
    /// Keeps that another node is there, and says which nodes it knows. A node that is known with another data directory than the one that it has has lost its disk, or has an older one back.
    /// </summary>
    /// <param name="node">The other node.</param>
    /// <param name="identity">What tells its data directory from others of the same name; durable there.</param>
    /// <exception cref="IOException">What the node knows cannot be read, or its store is new and takes nothing.</exception>
    [Alias("Meet")]
    ValueTask<NodeNotes> MeetAsync(string node, string identity);

    /// <summary>How far the node is with the key ranges that move and that it has a part in.</summary>
    [Alias("GetMoves")]
    ValueTask<ImmutableArray<RangeMoveReport>> GetMovesAsync();

    /// <summary>How things stand.</summary>
    [Alias("GetStatus")]
    ValueTask<AntiEntropyStatus> GetStatusAsync();

    /// <summary>How things stand, in short.</summary>
    [Alias("GetSummary")]
    ValueTask<AntiEntropySummary> GetSummaryAsync();

    /// <summary>
    /// Begins a repair round at once: an exchange of each of the node's ranges, or of one of them, with each other home replica. It takes the place of
    /// one that is under way. Returns the number of exchanges.
    /// </summary>
    /// <param name="id">The round's id.</param>
    /// <param name="range">The range; null for all.</param>
    [Alias("Repair")]
    ValueTask<int> RepairAsync(string id, int? range);

    /// <summary>Pauses the node's exchanges, or resumes them. It does not outlive the node's process.</summary>
    [Alias("SetPaused")]
    ValueTask SetPausedAsync(bool isPaused);
}

/// <summary>What a node answers to one that it meets.</summary>
/// <param name="Nodes">The nodes that it knows to be there, or to have been, itself and the other one among them.</param>
/// <param name="RingVersion">The version of the ring that it goes by.</param>
/// <param name="IsKept">True when it has kept durably that the other one is there.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeNotes")]
internal sealed record NodeNotes(
    [property: Id(0)] ImmutableArray<NodeNote> Nodes,
    [property: Id(1)] long RingVersion,
    [property: Id(2)] bool IsKept);

/// <summary>A node that is known to be there, or to have been.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Identities">What tells the data directories that it was met with from others of that name: the newest last, and no more of them than it takes to know that there were several.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeNote")]
internal sealed record NodeNote([property: Id(0)] string Node, [property: Id(1)] ImmutableArray<string> Identities);

/// <summary>How the exchanges that a node begins stand. Counts are since the node's process started.</summary>
/// <param name="Node">The node.</param>
/// <param name="IsPaused">True while it begins none.</param>
/// <param name="Running">Exchanges that run.</param>
/// <param name="Exchanges">Exchanges that came to their end.</param>
/// <param name="Failures">Exchanges that did not.</param>
/// <param name="KeysRepaired">Version sets that were stored because of an exchange, on either side.</param>
/// <param name="Messages">Messages to and from peers.</param>
/// <param name="Bytes">Their bytes, as counted by exchanges: see docs/internals/repair.md.</param>
/// <param name="TreesRebuilt">Trees that were made anew because they did not say what the store has.</param>
/// <param name="Ranges">Each of the node's home ranges with each other home replica.</param>
/// <param name="Round">The last repair round; null when none was asked for.</param>
[GenerateSerializer, Immutable, Alias("kv.AntiEntropyStatus")]
public sealed record AntiEntropyStatus(
    [property: Id(0)] string Node,
    [property: Id(1)] bool IsPaused,
    [property: Id(2)] int Running,
    [property: Id(3)] long Exchanges,
    [property: Id(4)] long Failures,
    [property: Id(5)] long KeysRepaired,
    [property: Id(6)] long Messages,
    [property: Id(7)] long Bytes,
    [property: Id(8)] long TreesRebuilt,
    [property: Id(9)] ImmutableArray<RangeExchangeStatus> Ranges,
    [property: Id(10)] RepairRoundStatus? Round);

/// <summary>How a range stands with one other home replica.</summary>
/// <param name="Range">The range.</param>
/// <param name="Peer">The other home replica's node.</param>
/// <param name="Age">Time since the last exchange that came to its end; null when there was none since the node's process started.</param>
/// <param name="OutOfDate">Keys that the last exchange found to differ, and repaired unless it failed.</param>
/// <param name="Failure">Why the last attempt failed; null when it did not.</param>
[GenerateSerializer, Immutable, Alias("kv.RangeExchangeStatus")]
public sealed record RangeExchangeStatus(
    [property: Id(0)] int Range,
    [property: Id(1)] string Peer,
    [property: Id(2)] TimeSpan? Age,
    [property: Id(3)] long OutOfDate,
    [property: Id(4)] string? Failure);

/// <summary>How the exchanges that a node begins stand, in short; the whole is <see cref="AntiEntropyStatus"/>. Counts are since the node's process started.</summary>
/// <param name="IsPaused">True while it begins none.</param>
/// <param name="Running">Exchanges that run.</param>
/// <param name="Ranges">Its home ranges.</param>
/// <param name="OutOfDate">Those with the other home replicas that are not known to hold the same; none when all is well.</param>
/// <param name="KeysOutOfDate">Keys that the last exchanges of all ranges found to differ: they repaired them, unless they failed.</param>
/// <param name="Oldest">Age of the last exchange of that range and peer whose last one is the oldest; since the start where there was none.</param>
/// <param name="Exchanges">Exchanges that came to their end.</param>
/// <param name="Failures">Exchanges that did not.</param>
/// <param name="Round">The last repair round; null when none was asked for.</param>
[GenerateSerializer, Immutable, Alias("kv.AntiEntropySummary")]
public sealed record AntiEntropySummary(
    [property: Id(0)] bool IsPaused,
    [property: Id(1)] int Running,
    [property: Id(2)] int Ranges,
    [property: Id(3)] ImmutableArray<RangePeer> OutOfDate,
    [property: Id(4)] long KeysOutOfDate,
    [property: Id(5)] TimeSpan Oldest,
    [property: Id(6)] long Exchanges,
    [property: Id(7)] long Failures,
    [property: Id(8)] RepairRoundStatus? Round)
{
    [Id(9)]
    internal TransferStatus? Transfer { get; init; }
}

/// <summary>A home range of a node, and another home replica that is not known to hold the same.</summary>
/// <param name="Range">The range.</param>
/// <param name="Peer">The other home replica's node.</param>
/// <param name="HasFailed">True when the last attempt of an exchange with it failed, or it was down; false when there was none yet since the node's process started.</param>
[GenerateSerializer, Immutable, Alias("kv.RangePeer")]
public readonly record struct RangePeer(
    [property: Id(0)] int Range,
    [property: Id(1)] string Peer,
    [property: Id(2)] bool HasFailed);

/// <summary>Speaks to the anti-entropy of every node from whichever silo took the call. A stateless worker, of any key.</summary>
[Alias("kv.IRepairGrain")]
public interface IRepairGrain : IGrainWithIntegerKey
{
    /// <summary>Begins a repair round.</summary>
    /// <param name="range">The range to repair; null for all.</param>
    /// <param name="node">The node whose ranges to repair; null for all.</param>
    [Alias("Start"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RepairStarted> StartAsync(int? range, string? node);

    /// <summary>How each node stands.</summary>
    [Alias("GetStatus"), AllowClients(AccessNeed.Monitor)]
    ValueTask<ImmutableArray<NodeRepairStatus>> GetStatusAsync();

    /// <summary>Pauses the exchanges of all nodes, or resumes them.</summary>
    [Alias("SetPaused"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<ImmutableArray<NodeRepairStatus>> SetPausedAsync(bool isPaused);
}

/// <summary>What came of asking for a repair round.</summary>
/// <param name="Refusal">Why there is none; null when it began.</param>
/// <param name="Id">The round's id.</param>
/// <param name="Exchanges">The exchanges that belong to it, on all nodes that answered.</param>
/// <param name="Unreached">Nodes that should take part and did not answer.</param>
[GenerateSerializer, Immutable, Alias("kv.RepairStarted")]
public sealed record RepairStarted(
    [property: Id(0)] string? Refusal,
    [property: Id(1)] string Id,
    [property: Id(2)] int Exchanges,
    [property: Id(3)] ImmutableArray<string> Unreached);

/// <summary>How the anti-entropy of a node stands, or why that is not known.</summary>
/// <param name="Node">The node.</param>
/// <param name="Status">How it stands; null when the node did not answer.</param>
/// <param name="Failure">Why it did not; null when it did.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeRepairStatus")]
public sealed record NodeRepairStatus(
    [property: Id(0)] string Node,
    [property: Id(1)] AntiEntropyStatus? Status,
    [property: Id(2)] string? Failure);

/// <summary>How a node's part of a repair round stands.</summary>
/// <param name="Id">The round's id.</param>
/// <param name="Total">Exchanges that belong to it.</param>
/// <param name="Done">Those that came to their end.</param>
/// <param name="Failed">Those that failed, or whose peer is down. They are tried again, but not as part of the round.</param>
/// <param name="Keys">Version sets that were stored because of it, on either side.</param>
/// <param name="Bytes">Bytes that it moved.</param>
[GenerateSerializer, Immutable, Alias("kv.RepairRoundStatus")]
public sealed record RepairRoundStatus(
    [property: Id(0)] string Id,
    [property: Id(1)] int Total,
    [property: Id(2)] int Done,
    [property: Id(3)] int Failed,
    [property: Id(4)] long Keys,
    [property: Id(5)] long Bytes)
{
    /// <summary>True when nothing of it is left to do.</summary>
    public bool HasEnded => Done + Failed >= Total;
}
