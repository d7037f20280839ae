using OrleansKv.Access;
using OrleansKv.Handoff;

namespace OrleansKv.Transfer;

/// <summary>A vnode's calls for bulk transfers. Key: <c>range@node</c>.</summary>
[Alias("kv.IReplicaTransferGrain"), DefaultGrainType("keyrange")]
internal interface IReplicaTransferGrain : IGrainWithStringKey
{
    /// <summary><see cref="IReplicaExchangeGrain.FetchAsync"/>, with the records in <see cref="FetchReply.Packed"/>.</summary>
    [Alias("FetchPacked"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<FetchReply> FetchPackedAsync(ImmutableArray<ulong> keys, int maxBytes);

    /// <summary><see cref="IReplicaExchangeGrain.RepairAsync"/>, with the records encoded as in the log.</summary>
    [Alias("RepairPacked"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<RepairReply> RepairPackedAsync(PackedMerges merges);

    /// <summary>The number of keys in the replica's Merkle tree.</summary>
    [Alias("CountKeys"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<int> CountKeysAsync();

    /// <summary>
    /// Lists the keys of buckets of so many home replicas at most: one page, from a leaf of the Merkle tree on. If wanted, nodes that are
    /// away get hints for theirs.
    /// </summary>
    [Alias("ListForeignPage"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ForeignKeysReply> ListForeignPageAsync(
        long ringVersion, int replicas, ImmutableArray<string> away, bool getHints, int firstLeaf, int maxKeys);
}

/// <summary>Merge commands for one replica. <paramref name="Conflicts"/> has one byte for each record.</summary>
[GenerateSerializer, Immutable, Alias("kv.PackedMerges")]
internal sealed record PackedMerges(
    [property: Id(0)] ImmutableArray<CallBatch> Records,
    [property: Id(1)] CallBatch Conflicts,
    [property: Id(2)] long RingVersion,
    [property: Id(3)] long RepairTicket,
    [property: Id(4)] StandIn? StandIn);

/// <summary>What reading or storing one batch cost a node.</summary>
/// <param name="Turn">How long the replica could serve nobody else.</param>
/// <param name="Rest">How long the caller is to wait before its next batch.</param>
/// <param name="Share">The share of time that the node's clients or its operator leave for transfers.</param>
[GenerateSerializer, Immutable, Alias("kv.SliceCost")]
internal sealed record SliceCost([property: Id(0)] TimeSpan Turn, [property: Id(1)] TimeSpan Rest, [property: Id(2)] double Share);

/// <summary>The progress of a node's transfers.</summary>
/// <param name="KeysLacking">Estimated keys that it has yet to fetch, or that it counts for a replica that is down.</param>
/// <param name="BytesLacking">Their estimated size.</param>
/// <param name="KeysPerSecond">Keys that its exchanges moved, over the last seconds.</param>
/// <param name="SecondsLeft">Time to fetch the rest at that rate; null if keys lack a copy and none is being fetched.</param>
/// <param name="PacePercent">The share of time that transfers may take now.</param>
/// <param name="PaceFixed">Whether an operator has set that share.</param>
/// <param name="Refilling">True until the node knows that it has all that it ever acknowledged.</param>
/// <param name="HandingOver">True while it may hold keys that belong to other nodes.</param>
[GenerateSerializer, Immutable, Alias("kv.TransferStatus")]
internal sealed record TransferStatus(
    [property: Id(0)] long KeysLacking,
    [property: Id(1)] long BytesLacking,
    [property: Id(2)] long KeysPerSecond,
    [property: Id(3)] long? SecondsLeft,
    [property: Id(4)] int PacePercent,
    [property: Id(5)] bool PaceFixed,
    [property: Id(6)] bool Refilling,
    [property: Id(7)] bool HandingOver);

/// <summary>Sets the pace of all nodes. The grain of <see cref="IRepairGrain"/> has it.</summary>
[Alias("kv.IPaceGrain"), DefaultGrainType("repair")]
internal interface IPaceGrain : IGrainWithIntegerKey
{
    /// <summary>Fixes the pace at 1 to 100 percent, or makes it automatic with null. Returns the nodes that did not take it.</summary>
    [Alias("SetPace"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<ImmutableArray<string>> SetPaceAsync(int? percent);
}

/// <summary>Sets the pace of one node, until it restarts. The grain of <see cref="IAntiEntropyGrain"/> has it.</summary>
[Alias("kv.INodePaceGrain"), DefaultGrainType("antientropy")]
internal interface INodePaceGrain : IGrainWithStringKey
{
    [Alias("SetPace")]
    ValueTask SetPaceAsync(int? percent);
}
