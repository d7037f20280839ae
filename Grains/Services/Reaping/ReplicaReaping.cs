using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;

namespace OrleansKv.Reaping;

/// <summary>A replica's side of forgetting keys that were deleted or have expired.</summary>
internal sealed class ReplicaReaping(
    Replica replica, ReplicaIndexes indexes, ReplicaCheck check, RegisterReaping registers, Peers peers, ILogger logger)
{
    /// <summary>
    /// The keys of a bucket whose link is further behind are not listed: they would take the places of other buckets' keys.
    /// </summary>
    private static readonly TimeSpan LongBacklog = TimeSpan.FromSeconds(30);

    public async ValueTask<EndedKeysReply> ListEndedAsync(long ringVersion, DateTimeOffset endedBefore, int maxKeys)
    {
        try
        {
            var (status, tree) = await check.PrepareAsync(ringVersion);
            if (status != ExchangeStatus.Ok) return new EndedKeysReply(status, [], 0);
            var ending = await indexes.GetEndingKeysAsync();
            var backlogs = peers.Replication.Backlogs(peers.Time.GetUtcNow());
            var ended = await ending.ListAsync(
                replica.Reads.ReadSoundAsync, endedBefore, maxKeys,
                bucket => backlogs.GetValueOrDefault(CellNames.OwnerOf(bucket)) > LongBacklog);
            // A bucket that came while these were read is not known yet: its keys have time.
            var keys = ended.Select(each => new EndedKey(each.Key, each.Digest, tree!.ReplicasOf(each.Key.Bucket))).Where(static key => key.N > 0);
            return new EndedKeysReply(ExchangeStatus.Ok, [.. keys], ending.Count);
        }
        catch (IOException exception)
        {
            logger.EndedKeysNotRead(replica.Id, exception.Reason());
            return new EndedKeysReply(ExchangeStatus.StoreFailed, [], 0);
        }
    }

    public async ValueTask<HeldKeysReply> GetHeldAsync(long ringVersion, ImmutableArray<EndedKey> keys)
    {
        var (status, tree) = await check.PrepareAsync(ringVersion);
        return new HeldKeysReply(status, status == ExchangeStatus.Ok ? [.. keys.Select(key => Held(tree!, key.Key))] : []);
    }

    public async ValueTask<int> ReapAsync(long ringVersion, ImmutableArray<EndedKey> keys)
    {
        if ((await check.PrepareAsync(ringVersion)).Status != ExchangeStatus.Ok) return 0;
        keys = await registers.AllowAsync(keys);
        await replica.NumberExpiredAsync(keys.Select(static key => key.Key));
        var (status, tree) = await check.PrepareAsync(ringVersion);
        if (status != ExchangeStatus.Ok) return 0;
        return await replica.RemoveAsync(
            keys.Where(key => Held(tree!, key.Key) == new HeldKey(true, key.Digest)).Select(static key => key.Key));
    }

    private HeldKey Held(MerkleTree tree, ObjectKey key)
    {
        if (replica.InFlight.Contains(key)) return new HeldKey(true, 0);
        return tree.TryFind(KeyHash.Of(key), out var digest) ? new HeldKey(true, digest) : default;
    }
}
