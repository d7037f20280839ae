using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Consensus;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;
using OrleansKv.Upgrade;

namespace OrleansKv.Reaping;

/// <summary>Serves <see cref="IReplicaReapGrain"/>, by which nodes of earlier releases reap during a rolling upgrade.</summary>
internal sealed class ReapingByName(
    Replica replica, ReplicaIndexes indexes, ReplicaCheck check, ReplicaReaping reaping, Func<string, BucketState> stateOf,
    TimeProvider time, ILogger logger)
{
    public async ValueTask<EndedKeysReply> ListEndedAsync(long ringVersion, DateTimeOffset endedBefore, int maxKeys)
    {
        try
        {
            var (status, tree) = await check.PrepareAsync(ringVersion);
            if (status != ExchangeStatus.Ok) return new EndedKeysReply(status, [], 0);
            var ending = await indexes.GetEndingKeysAsync();
            await ending.ReadUnknownAsync(replica.Reads.ReadSoundAsync, maxKeys);
            var keys = ending.List(each => each.Ticks < endedBefore.UtcTicks, maxKeys)
                .Select(each => new EndedKey(each.Name, each.Ending.Digest, tree!.ReplicasOf(each.Name.Bucket)));
            return new EndedKeysReply(ExchangeStatus.Ok, [.. keys.Where(static key => key.N > 0)], ending.Count);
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
        var removed = 0;
        foreach (var bucket in keys.GroupBy(static key => key.Key.Bucket))
        {
            var (page, floor) = (new List<KeyDigest>(), 0L);
            foreach (var (key, digest, _) in bucket)
            {
                if (stateOf(key.Bucket) != BucketState.Plain)
                {
                    if (await reaping.ReadRemovableAsync(key, time.GetUtcNow()) is not { } record) continue;
                    // The caller removes all copies at once. So it turns an expired value into a tombstone first, by consensus.
                    if (!record.Content.IsTombstone && !RegisterRecords.IsSide(key.Bucket)) continue;
                    floor = Math.Max(floor, record.Ballot);
                }

                page.Add(new KeyDigest(KeyHash.Of(key), digest));
            }

            removed += (await reaping.RemoveAsync(new PageRemoval(ringVersion, bucket.Key, [.. page], floor, replica.Lookups))).Length;
        }

        return removed;
    }

    private HeldKey Held(MerkleTree tree, ObjectKey key)
    {
        if (replica.InFlight.Contains(key)) return new HeldKey(true, 0);
        return tree.TryFind(KeyHash.Of(key), out var digest) ? new HeldKey(true, digest) : default;
    }
}
