using System.Collections.Concurrent;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Transfer;

/// <summary>Opens the channels of a node. Safe for concurrent use.</summary>
internal sealed class RecordChannels(Peers peers)
{
    /// <summary>The silo of each node that is known to take packed records. After a restart, a node may run an earlier release.</summary>
    private readonly ConcurrentDictionary<string, SiloAddress> _packing = new(StringComparer.Ordinal);

    public RecordChannel Open(int range, string node) => new(
        peers.Grains.Replica<IReplicaExchangeGrain>(range, node), peers.Time,
        () => _packing.TryGetValue(node, out var silo) && silo.Equals(peers.Nodes.AddressOf(node)),
        packs =>
        {
            // Calls within a node are not serialized.
            if (packs && node != peers.Node && peers.Nodes.AddressOf(node) is { } silo) _packing[node] = silo;
            else _packing.TryRemove(node, out _);
        });
}

/// <summary>
/// The one way by which batches of records leave and reach a replica: for exchanges, hand-over, hints, restore and replication links.
/// Records travel packed once the node has shown that it understands that.
/// </summary>
internal sealed class RecordChannel(IReplicaExchangeGrain replica, TimeProvider time, Func<bool> packs, Action<bool> setPacks)
{
    /// <summary>A ticket that no replica gives out. It only says that the sender rests as the answer asks.</summary>
    public const long PacedTicket = -1;

    public IReplicaExchangeGrain Replica => replica;

    private IReplicaTransferGrain Packing => field ??= replica as IReplicaTransferGrain ?? replica.AsReference<IReplicaTransferGrain>();

    /// <inheritdoc cref="IReplicaExchangeGrain.FetchAsync"/>
    public async Task<FetchReply> FetchAsync(ImmutableArray<ulong> keys, int maxBytes, TimeSpan timeout)
    {
        var isPacked = packs();
        var call = isPacked ? Packing.FetchPackedAsync(keys, maxBytes) : replica.FetchAsync(keys, maxBytes);
        var reply = await WaitAsync(call, static reply => reply.Cost, timeout);
        return isPacked ? reply with { Versions = PackedRecords.Unpack(reply.Packed), Packed = [] } : reply;
    }

    /// <summary>Merges at least one record into the replica. All have the same ticket and hints.</summary>
    public Task<RepairReply> StoreAsync(ImmutableArray<MergeCommand> merges, TimeSpan timeout) => WaitAsync(
        packs() ? Packing.RepairPackedAsync(PackedRecords.Pack(merges)) : replica.RepairAsync(merges), static reply => reply.Cost, timeout);

    private async Task<T> WaitAsync<T>(ValueTask<T> call, Func<T, SliceCost?> costOf, TimeSpan timeout)
    {
        SliceCost? cost = null;
        try
        {
            var reply = await call.AsTask().WaitAsync(timeout, time);
            cost = costOf(reply);
            return reply;
        }
        finally
        {
            setPacks(cost is not null);
        }
    }
}
