using OrleansKv.Coordination.Quorums;
using OrleansKv.Transfer;

namespace OrleansKv.Services.Transfer;

/// <summary>Opens the channels of a node.</summary>
internal static class RecordChannels
{
    /// <summary>Calls within a node are not serialized, so packing would only cost.</summary>
    public static RecordChannel ChannelTo(this Peers peers, int range, string node) =>
        new(peers.Grains.Replica<IReplicaExchangeGrain>(range, node), peers.Time, packs: node != peers.Node);
}

/// <summary>
/// The one way by which batches of records leave and reach a replica: for exchanges, hand-over, hints, restore and replication links.
/// </summary>
internal sealed class RecordChannel(IReplicaExchangeGrain replica, TimeProvider time, bool packs)
{
    /// <summary>A ticket that no replica gives out. It only says that the sender rests as the answer asks.</summary>
    public const long PacedTicket = -1;

    /// <summary>The same for a restore. The replica has not missed its records, and counts those that lose.</summary>
    public const long RestoreTicket = -2;

    public IReplicaExchangeGrain Replica => replica;

    private IReplicaTransferGrain Packing => field ??= replica as IReplicaTransferGrain ?? replica.AsReference<IReplicaTransferGrain>();

    /// <inheritdoc cref="IReplicaExchangeGrain.FetchAsync"/>
    public async Task<FetchReply> FetchAsync(ImmutableArray<ulong> keys, int maxBytes, TimeSpan timeout)
    {
        var call = packs ? Packing.FetchPackedAsync(keys, maxBytes) : replica.FetchAsync(keys, maxBytes);
        var reply = await call.AsTask().WaitAsync(timeout, time);
        return packs ? reply with { Versions = PackedRecords.Unpack(reply.Packed), Packed = [] } : reply;
    }

    /// <summary>Merges at least one record into the replica. All have the same ticket and hints.</summary>
    public Task<RepairReply> StoreAsync(ImmutableArray<MergeCommand> merges, TimeSpan timeout) =>
        (packs ? Packing.RepairPackedAsync(PackedRecords.Pack(merges)) : replica.RepairAsync(merges)).AsTask().WaitAsync(timeout, time);
}
