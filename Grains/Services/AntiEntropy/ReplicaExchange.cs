using OrleansKv.Coordination.Consensus;
using OrleansKv.Services.Indexes;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Transfer;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>A replica's side of anti-entropy.</summary>
internal sealed class ReplicaExchange(
    Replica replica, ReplicaIndexes indexes, ReplicaCheck check, Acceptor acceptor, ReapedRegisters reaped,
    TransferPace pace, TransferProgress progress, CatchUp? catchUp)
{
    public ValueTask<TreeReply> GetRootAsync(ExchangeScope scope) =>
        AnswerAsync(scope, static tree => [new TreeHash(0, tree.Hash(0, 0))]);

    public ValueTask<TreeReply> CompareAsync(ExchangeScope scope, int level, ImmutableArray<TreeHash> hashes) =>
        AnswerAsync(scope, tree => tree.Compare(level, hashes));

    public async ValueTask<LeafReply> ListLeavesAsync(ExchangeScope scope, ImmutableArray<int> leaves, int maxKeys)
    {
        var (status, keys) = await check.PrepareAsync(scope.RingVersion);
        if (status != ExchangeStatus.Ok) return new LeafReply(status, 0, []);
        try
        {
            var shared = keys!.Buckets.Select(static each => each.Name).Where(name => check.ReplicasOf(name) >= scope.SharedBy).ToHashSet();
            var reply = await keys.ScanAsync(scan =>
            {
                var (listed, page) = scan.ListLeaves(shared, leaves, maxKeys);
                if (scope.PartSums.IsDefaultOrEmpty) return new LeafReply(status, listed, page);
                var parts = new LeafParts(leaves[..listed]);
                var equal = parts.FindEqual(page, scope.PartSums);
                return new LeafReply(status, listed, [.. parts.Differing(page, equal)]) { EqualParts = equal };
            });
            // By a newer ring, a hand-over may have dropped keys before the scan came to them.
            return check.IsCurrent(scope.RingVersion) ? reply : new(ExchangeStatus.StaleRing, 0, []);
        }
        catch (IOException exception)
        {
            return new LeafReply(check.NotRead(exception), 0, []);
        }
    }

    public async ValueTask<FetchReply> FetchAsync(ImmutableArray<ulong> keys, int maxBytes, bool packs)
    {
        try
        {
            var begun = pace.Now;
            using var held = await indexes.WatchAsync(keys);
            var (found, turnBegun) = (keys.Select(held.Find).ToList(), pace.Now);
            replica.Lookups++;
            var reading = replica.Reads.ReadAllAsync(keys.Length, i => found[i]?.Key, withValues: true, maxBytes, atOnce: 1);
            var turn = pace.Now - turnBegun;
            var reply = await reading;
            if (reply.Versions.Length < reply.Handled && HasLostSome(found, reply, held)) indexes.Doubt();
            reply = await reaped.RemoveFromAsync(reply);
            if (packs) reply = reply with { Versions = [], Packed = PackedRecords.Pack(reply.Versions) };
            return reply with { Cost = pace.Spend(begun, turn) };
        }
        catch (IOException exception)
        {
            return replica.Reads.NotRead(exception);
        }
    }

    public async ValueTask<RepairReply> RepairAsync(ImmutableArray<MergeCommand> sets)
    {
        var (begun, ticket, superseded, changed) = (pace.Now, sets.IsEmpty ? 0 : sets[0].RepairTicket, 0, 0);
        var countSuperseded = ticket == RecordChannel.RestoreTicket ? new Action(() => superseded++) : null;
        var countChanged = new Action(() => changed++);
        // All at once, so that they are durable with one or a few batches of the store.
        var merging = Task.WhenAll(sets.Select(set => replica.MergeAsync(set, countSuperseded, countChanged)));
        var turn = pace.Now - begun;
        var statuses = await merging;
        // Under load, repair also brings writes that were only on their way. Those change nothing, and are no sign of lag.
        if (ticket is not (0 or RecordChannel.RestoreTicket))
            catchUp?.Received(ticket == RecordChannel.PacedTicket ? sets.Length : changed);
        return new RepairReply(
            statuses.Count(static status => status == WriteStatus.Stored),
            statuses.FirstOrDefault(static status => status != WriteStatus.Stored))
        {
            // Senders without a ticket, such as links, keep their own pace, and must not use up the time for repair.
            Cost = ticket != 0 ? pace.Spend(begun, turn) : new SliceCost(turn, TimeSpan.Zero, 1),
            Superseded = superseded,
            RepairTicket = replica.RepairTicket,
        };
    }

    /// <summary>Whether the store lacks a key that the index has, and no write explains that.</summary>
    private bool HasLostSome(List<StoredKey?> found, FetchReply read, WatchedKeys held) => found.Take(read.Handled).OfType<StoredKey>()
        .ExceptBy(read.Versions.Select(static each => each.Key), static each => each.Key)
        .Any(each => held.Find(KeyHash.Of(each.Key)) == each && !replica.InFlight.Contains(each.Key));

    private async ValueTask<TreeReply> AnswerAsync(ExchangeScope scope, Func<MerkleLevels, ImmutableArray<TreeHash>> answer)
    {
        var (status, keys) = await check.PrepareAsync(scope.RingVersion);
        // A replica that is filled from this one must get the votes that are still on their way to the disk.
        if (status == ExchangeStatus.Ok && acceptor.FlushAsync() is { IsCompleted: false } flushing)
        {
            await flushing;
            (status, keys) = await check.PrepareAsync(scope.RingVersion);
        }

        if (status != ExchangeStatus.Ok) return new TreeReply(status, [], 0);
        var widest = keys!.Buckets.Select(bucket => check.ReplicasOf(bucket.Name)).DefaultIfEmpty().Max();
        return new TreeReply(status, answer(MerkleLevels.Of(keys, scope.SharedBy)), widest)
        {
            RepairTicket = replica.RepairTicket,
            AwaitsCopy = progress.Awaits(replica.Id.Range),
        };
    }
}
