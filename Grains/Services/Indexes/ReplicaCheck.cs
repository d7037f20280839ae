using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.Ring;
using OrleansKv.Telemetry;

namespace OrleansKv.Replicas;

/// <summary>Makes a replica's indexes fit for background work: verified if in doubt, and with the N of each bucket.</summary>
internal sealed class ReplicaCheck(
    Replica replica, ReplicaIndexes indexes, CurrentRing ring, BucketLookup buckets, QuorumReader reader, TimeSpan timeout,
    TimeProvider time, ILogger logger)
{
    /// <summary>The tree, once it is known how many home replicas each bucket has that has keys in it.</summary>
    public async ValueTask<(ExchangeStatus Status, MerkleTree? Tree)> PrepareAsync(long ringVersion)
    {
        // After a restart it must not take again what by the version of the exchange it refuses.
        var version = ring.Snapshot.VersionOf(replica.Id.Range);
        if (ringVersion != version || version > ring.DurableVersion) return (ExchangeStatus.StaleRing, null);
        try
        {
            if (indexes.IsDoubtful) await VerifyAsync();
            foreach (var key in indexes.TakeDamaged()) await RepairByReadAsync(key);
            return await LearnBucketsAsync() is { } tree ? (ExchangeStatus.Ok, tree) : (ExchangeStatus.BucketUnknown, null);
        }
        catch (IOException exception)
        {
            logger.StoreNotRead(replica.Id, exception.Reason());
            return (ExchangeStatus.StoreFailed, null);
        }
    }

    public async ValueTask<VerifyReply> VerifyAsync()
    {
        try
        {
            var differing = await indexes.VerifyAsync(replica.InFlight);
            if (differing > 0) logger.TreeRebuilt(replica.Id, differing);
            return new VerifyReply(ExchangeStatus.Ok, (await indexes.GetTreeAsync()).Count, differing);
        }
        catch (IOException exception)
        {
            logger.StoreNotRead(replica.Id, exception.Reason());
            return new VerifyReply(ExchangeStatus.StoreFailed, 0, 0);
        }
    }

    /// <summary>
    /// A damaged copy is in no tree. Where others have the key the exchange brings it back; whether it is one that nobody else has, and
    /// that need not block the key, only a read of all home replicas can tell. It repairs what it finds, and nobody waits for it.
    /// </summary>
    private async ValueTask RepairByReadAsync(ObjectKey key)
    {
        var deadline = time.GetUtcNow() + timeout;
        if ((await buckets.FindAsync(key.Bucket, deadline)).Properties is not { } bucket) return;
        if (bucket.Consistency == Consistency.Linearizable)
        {
            await replica.ReadOrDiscardAsync(key);
            return;
        }
        var all = bucket with { R = new QuorumSize(QuorumKind.All, 0) };
        QuorumRead.Start(reader, new DataTarget(key, all, IsSloppy: false, deadline));
    }

    /// <summary>Null when the properties of a bucket cannot be read.</summary>
    private async ValueTask<MerkleTree?> LearnBucketsAsync()
    {
        var deadline = time.GetUtcNow() + timeout;
        while (true)
        {
            var replicas = new List<KeyValuePair<string, int>>();
            foreach (var bucket in (await indexes.GetTreeAsync()).Buckets.ToList())
            {
                if ((await buckets.FindAsync(bucket, deadline)).Properties is not { } properties) return null;
                replicas.Add(KeyValuePair.Create(bucket, properties.N));
            }

            // A new bucket may have come while others were looked up: the next time those are known, and nothing comes in between.
            var tree = await indexes.GetTreeAsync();
            tree.SetReplicas(replicas);
            if (tree.Buckets.All(bucket => tree.ReplicasOf(bucket) > 0)) return tree;
        }
    }
}
