using OrleansKv.Consensus;
using OrleansKv.Pacing;
using OrleansKv.Replicas;
using OrleansKv.Transfer;

namespace OrleansKv.AntiEntropy;

/// <summary>A replica's side of anti-entropy.</summary>
internal sealed class ReplicaExchange(
    Replica replica, ReplicaIndexes indexes, ReplicaCheck check, Acceptor acceptor, ReapedRegisters reaped, ForegroundLatency foreground,
    TransferPace pace, TransferProgress progress)
{
    public ValueTask<TreeReply> GetRootAsync(ExchangeScope scope) =>
        AnswerAsync(scope, tree => [new TreeHash(0, tree.Hash(scope.SharedBy, 0, 0))]);

    public ValueTask<TreeReply> CompareAsync(ExchangeScope scope, int level, ImmutableArray<TreeHash> hashes) =>
        AnswerAsync(scope, tree => tree.Compare(scope.SharedBy, level, hashes));

    public async ValueTask<LeafReply> ListLeavesAsync(ExchangeScope scope, ImmutableArray<int> leaves, int maxKeys)
    {
        var (status, tree) = await check.PrepareAsync(scope.RingVersion);
        if (status != ExchangeStatus.Ok) return new LeafReply(status, 0, []);
        var (listed, keys) = tree!.List(scope.SharedBy, leaves, maxKeys);
        return new LeafReply(ExchangeStatus.Ok, listed, keys);
    }

    public async ValueTask<FetchReply> FetchAsync(ImmutableArray<ulong> keys, int maxBytes, bool packs)
    {
        try
        {
            replica.Lookups++;
            var names = await indexes.GetNamesAsync();
            var begun = pace.Now;
            var reading = replica.Reads.ReadAllAsync(
                keys.Length, i => indexes.TryName(names, keys[i], out var key) ? key : null, withValues: true, maxBytes, atOnce: 1);
            var turn = pace.Now - begun;
            var reply = await reaped.RemoveFromAsync(await reading);
            if (packs) reply = reply with { Versions = [], Packed = PackedRecords.Pack(reply.Versions) };
            return reply with { IsIdle = !foreground.HasClients, Cost = pace.Spend(begun, turn) };
        }
        catch (IOException exception)
        {
            return replica.Reads.NotRead(exception);
        }
    }

    public async ValueTask<RepairReply> RepairAsync(ImmutableArray<MergeCommand> sets)
    {
        var begun = pace.Now;
        // All at once, so that they are durable with one or a few batches of the store.
        var merging = Task.WhenAll(sets.Select(replica.MergeAsync));
        var turn = pace.Now - begun;
        var statuses = await merging;
        return new RepairReply(
            statuses.Count(static status => status == WriteStatus.Stored),
            statuses.FirstOrDefault(static status => status != WriteStatus.Stored))
        {
            // Senders without a ticket, such as links, keep their own pace, and must not use up the time for repair.
            Cost = sets is [{ RepairTicket: not 0 }, ..] ? pace.Spend(begun, turn) : new SliceCost(turn, TimeSpan.Zero, 1),
            RepairTicket = replica.RepairTicket,
        };
    }

    private async ValueTask<TreeReply> AnswerAsync(ExchangeScope scope, Func<MerkleTree, ImmutableArray<TreeHash>> answer)
    {
        var (status, tree) = await check.PrepareAsync(scope.RingVersion);
        // A replica that is filled from this one must get the votes that are still on their way to the disk.
        if (status == ExchangeStatus.Ok && acceptor.FlushAsync() is { IsCompleted: false } flushing)
        {
            await flushing;
            (status, tree) = await check.PrepareAsync(scope.RingVersion);
        }
        return status == ExchangeStatus.Ok
            ? new TreeReply(status, answer(tree!), tree!.WidestBucket)
            {
                RepairTicket = replica.RepairTicket,
                AwaitsCopy = progress.Awaits(replica.Id.Range),
            }
            : new TreeReply(status, [], 0);
    }
}
