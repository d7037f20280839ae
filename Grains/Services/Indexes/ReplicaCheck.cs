using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Indexes;

/// <summary>Makes a replica's index fit for background work: verified if in doubt, and with the N of each bucket.</summary>
internal sealed class ReplicaCheck(
    Replica replica, ReplicaIndexes indexes, CurrentRing ring, BucketLookup buckets, QuorumReader reader, TimeSpan timeout,
    TimeProvider time, ILogger logger)
{
    /// <summary>The share of its timeout for which a call waits for the leaves. After a start, they are counted range by range.</summary>
    private const double CountingShare = 0.8;

    private readonly Dictionary<string, int> _replicas = new(StringComparer.Ordinal);
    private Task _counting = Task.CompletedTask;

    /// <summary>A bucket's N as of the last <see cref="PrepareAsync"/>; 0 if the range had no keys of it.</summary>
    public int ReplicasOf(string bucket) => _replicas.GetValueOrDefault(bucket);

    /// <summary>Whether the range has this version. It must be durable, or a restart would take again what that one refuses.</summary>
    public bool IsCurrent(long ringVersion) =>
        ringVersion == ring.Snapshot.VersionOf(replica.Id.Range) && ringVersion <= ring.DurableVersion;

    /// <summary>The range's keys, once the N of all their buckets is known.</summary>
    /// <param name="ringVersion">The caller's version of the range.</param>
    /// <param name="withLeaves">False saves counting the leaves, and leaves <see cref="RangeKeys.ReplicasOf"/> unknown.</param>
    public async ValueTask<(ExchangeStatus Status, RangeKeys? Keys)> PrepareAsync(long ringVersion, bool withLeaves = true)
    {
        if (!IsCurrent(ringVersion)) return (ExchangeStatus.StaleRing, null);
        try
        {
            if (indexes.IsDoubtful) await VerifyAsync();
            foreach (var key in indexes.TakeDamaged()) await RepairByReadAsync(key);
            if (await LearnBucketsAsync(withLeaves) is not { } keys) return (ExchangeStatus.BucketUnknown, null);
            return IsCurrent(ringVersion) ? (ExchangeStatus.Ok, keys) : (ExchangeStatus.StaleRing, null);
        }
        catch (IOException exception)
        {
            return (NotRead(exception), null);
        }
    }

    /// <summary>Answers from some keys, in a turn in which they and the ring version are current.</summary>
    public async ValueTask<T> AnswerAsync<T>(
        long ringVersion, IEnumerable<ulong> hashes, Func<WatchedKeys, T> answer, Func<ExchangeStatus, T> refuse)
    {
        var (status, _) = await PrepareAsync(ringVersion, withLeaves: false);
        if (status != ExchangeStatus.Ok) return refuse(status);
        try
        {
            using var held = await indexes.WatchAsync(hashes);
            return IsCurrent(ringVersion) ? answer(held) : refuse(ExchangeStatus.StaleRing);
        }
        catch (IOException exception)
        {
            return refuse(NotRead(exception));
        }
    }

    public ExchangeStatus NotRead(IOException exception)
    {
        if (exception is not RangeWithheldException) logger.StoreNotRead(replica.Id, exception.Reason());
        return ExchangeStatus.StoreFailed;
    }

    public async ValueTask<VerifyReply> VerifyAsync()
    {
        try
        {
            var differing = await indexes.VerifyAsync(replica.InFlight);
            if (differing > 0) logger.TreeRebuilt(replica.Id, differing);
            return new VerifyReply(ExchangeStatus.Ok, await indexes.CountAsync(), differing);
        }
        catch (IOException exception)
        {
            return new VerifyReply(NotRead(exception), 0, 0);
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
            await replica.ReadRegisterAsync(key);
            return;
        }
        var all = bucket with { R = new QuorumSize(QuorumKind.All, 0) };
        QuorumRead.Start(reader, new DataTarget(key, all, IsSloppy: false, deadline));
    }

    /// <summary>Null when the properties of a bucket cannot be read, or its keys are not in the leaves yet.</summary>
    private async ValueTask<RangeKeys?> LearnBucketsAsync(bool withLeaves)
    {
        var (deadline, began) = (time.GetUtcNow() + timeout, time.GetTimestamp());
        while (true)
        {
            foreach (var (bucket, _) in (await indexes.GetKeysAsync()).Buckets)
            {
                if ((await buckets.FindAsync(bucket, deadline)).Properties is not { } properties) return null;
                _replicas[bucket] = ring.Snapshot.LayoutOf(replica.Id.Range).WidestOf(bucket, properties.N);
            }

            // A new bucket may have come while others were looked up.
            var keys = await indexes.GetKeysAsync();
            var replicas = keys.Buckets.ConvertAll(bucket => KeyValuePair.Create(bucket.Name, ReplicasOf(bucket.Name)));
            if (replicas.Exists(static bucket => bucket.Value == 0)) continue;
            if (!withLeaves) return keys;
            if (_counting.IsCompleted)
            {
                if (replicas.TrueForAll(bucket => keys.ReplicasOf(bucket.Key) == bucket.Value)) return keys;
                _counting = keys.SetReplicasAsync(replicas).AsTask();
            }

            var (counting, left) = (_counting, (CountingShare * timeout) - time.GetElapsedTime(began));
            if (!await Waits.EndsWithinAsync(counting, left, time)) return null;
            await counting;
        }
    }
}
