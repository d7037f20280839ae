using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Consensus;
using OrleansKv.Replicas;
using OrleansKv.Storage.Index;
using OrleansKv.Telemetry;

namespace OrleansKv.Reaping;

/// <summary>Serves <see cref="IReplicaReapGrain"/>, which is public. No node calls it.</summary>
internal sealed class ReapingByName(
    Replica replica, ReplicaCheck check, ReplicaReaping reaping, Func<string, BucketState> stateOf, TimeProvider time, ILogger logger)
{
    public async ValueTask<EndedKeysReply> ListEndedAsync(long ringVersion, DateTimeOffset endedBefore, int maxKeys)
    {
        try
        {
            var (status, keys) = await check.PrepareAsync(ringVersion, withLeaves: false);
            if (status != ExchangeStatus.Ok) return new EndedKeysReply(status, [], 0);
            var ended = await keys!.ScanAsync(scan => IndexedKey.EndQueues
                .SelectMany(queue => scan.ByEnd(queue, endedBefore.UtcTicks).Take(maxKeys))
                .OrderBy(static key => key.EndTicks).Take(maxKeys).ToList());
            var known = ended.Select(key => new EndedKey(key.Key, key.Digest, check.ReplicasOf(key.Key.Bucket)));
            var pending = int.CreateSaturating(keys.Sum(static totals => totals.Ending));
            return new EndedKeysReply(ExchangeStatus.Ok, [.. known.Where(static key => key.N > 0)], pending);
        }
        catch (IOException exception)
        {
            logger.EndedKeysNotRead(replica.Id, exception.Reason());
            return new EndedKeysReply(ExchangeStatus.StoreFailed, [], 0);
        }
    }

    public ValueTask<HeldKeysReply> GetHeldAsync(long ringVersion, ImmutableArray<EndedKey> keys) => check.AnswerAsync(
        ringVersion, keys.Select(static key => KeyHash.Of(key.Key)),
        held => new HeldKeysReply(ExchangeStatus.Ok, [.. keys.Select(key => Held(held, key.Key))]),
        static status => new HeldKeysReply(status, []));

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

    private HeldKey Held(WatchedKeys held, ObjectKey key)
    {
        if (replica.InFlight.Contains(key)) return new HeldKey(true, 0);
        return held.Find(KeyHash.Of(key)) is { Digest: var digest } ? new HeldKey(true, digest) : default;
    }
}
