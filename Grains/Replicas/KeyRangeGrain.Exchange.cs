using OrleansKv.AntiEntropy;
using OrleansKv.DataTypes;
using OrleansKv.Storage;

namespace OrleansKv.Replicas;

/// <content>The replica's side of exchanges with the other home replicas.</content>
public sealed partial class KeyRangeGrain
{
    /// <inheritdoc/>
    public ValueTask<TreeReply> GetRootAsync(ExchangeScope scope) =>
        AnswerAsync(scope, tree => [new TreeHash(0, tree.Hash(scope.SharedBy, 0, 0))]);

    /// <inheritdoc/>
    public ValueTask<TreeReply> CompareAsync(ExchangeScope scope, int level, ImmutableArray<TreeHash> hashes) =>
        AnswerAsync(scope, tree => tree.Compare(scope.SharedBy, level, hashes));

    /// <inheritdoc/>
    public async ValueTask<LeafReply> ListLeavesAsync(ExchangeScope scope, ImmutableArray<int> leaves, int maxKeys)
    {
        var (status, tree) = await PrepareAsync(scope.RingVersion);
        if (status != ExchangeStatus.Ok) return new LeafReply(status, 0, []);
        var (listed, keys) = tree!.List(scope.SharedBy, leaves, maxKeys);
        return new LeafReply(ExchangeStatus.Ok, listed, keys);
    }

    /// <inheritdoc/>
    public async ValueTask<FetchReply> FetchAsync(ImmutableArray<ulong> keys, int maxBytes)
    {
        try
        {
            var names = await _range.GetNamesAsync();
            return await ReadAllAsync(keys.Length, i => _range.TryName(names, keys[i], out var key) ? key : null, withValues: true, maxBytes, atOnce: 1);
        }
        catch (IOException exception)
        {
            return NotRead(exception);
        }
    }

    /// <summary>Reads keys from the first one on, as many as fit into so many bytes, but one at least.</summary>
    /// <param name="count">How many there are.</param>
    /// <param name="keyAt">Each of them; null for one that is not there.</param>
    /// <param name="withValues">False: as for a digest read.</param>
    /// <param name="maxBytes">The most bytes.</param>
    /// <param name="atOnce">How many to read ahead: the disk answers each after a while.</param>
    private async ValueTask<FetchReply> ReadAllAsync(int count, Func<int, ObjectKey?> keyAt, bool withValues, int maxBytes, int atOnce)
    {
        try
        {
            var versions = ImmutableArray.CreateBuilder<KeyVersions>();
            var reads = new Queue<(ObjectKey Key, ValueTask<VersionSet?> Set)?>(atOnce);
            var (begun, handled, bytes) = (0, 0, 0L);
            for (; handled < count; handled++)
            {
                for (; begun < count && begun < handled + atOnce; begun++) reads.Enqueue(keyAt(begun) is { } next ? (next, ReadSoundAsync(next)) : null);
                if (reads.Dequeue() is not var (key, read) || await read is not { } set) continue;
                var held = new KeyVersions(key, withValues ? set : set.WithoutValues());
                bytes += ExchangeSize.Of(key, held.Set);
                if (versions.Count > 0 && bytes > maxBytes) break;
                versions.Add(held);
            }

            return new FetchReply(ExchangeStatus.Ok, handled, versions.DrainToImmutable());
        }
        catch (IOException exception)
        {
            return NotRead(exception);
        }
    }

    private FetchReply NotRead(IOException exception)
    {
        logger.StoreNotRead(_id, exception.Reason());
        return new FetchReply(ExchangeStatus.StoreFailed, 0, []);
    }

    /// <inheritdoc/>
    public async ValueTask<RepairReply> RepairAsync(ImmutableArray<MergeCommand> sets)
    {
        // All at once, so that they are durable with one or a few batches of the store.
        var statuses = await Task.WhenAll(sets.Select(command => MergeAsync(command).AsTask()));
        return new RepairReply(
            statuses.Count(static status => status == WriteStatus.Stored), statuses.FirstOrDefault(static status => status != WriteStatus.Stored));
    }

    /// <inheritdoc/>
    public async ValueTask<bool> HasKeysAsync(string bucket) =>
        (await _range.GetAsync()) is var tree && (tree.Holds(bucket) || tree.Holds(CellNames.BucketOf(bucket)));

    /// <inheritdoc/>
    public async ValueTask<VerifyReply> VerifyAsync()
    {
        try
        {
            var differing = await _range.VerifyAsync(_inFlight.Keys);
            if (differing > 0) logger.TreeRebuilt(_id, differing);
            return new VerifyReply(ExchangeStatus.Ok, (await _range.GetAsync()).Count, differing);
        }
        catch (IOException exception)
        {
            logger.StoreNotRead(_id, exception.Reason());
            return new VerifyReply(ExchangeStatus.StoreFailed, 0, 0);
        }
    }

    private async ValueTask<TreeReply> AnswerAsync(ExchangeScope scope, Func<MerkleTree, ImmutableArray<TreeHash>> answer)
    {
        var (status, tree) = await PrepareAsync(scope.RingVersion);
        return status == ExchangeStatus.Ok ? new TreeReply(status, answer(tree!), tree!.WidestBucket) : new TreeReply(status, [], 0);
    }

    /// <summary>The tree, once it is known how many home replicas each bucket has that has keys in it.</summary>
    private async ValueTask<(ExchangeStatus Status, MerkleTree? Tree)> PrepareAsync(long ringVersion)
    {
        // After a restart it must not take again what by the version of the exchange it refuses.
        var version = ring.Snapshot.VersionOf(_id.Range);
        if (ringVersion != version || version > ring.DurableVersion) return (ExchangeStatus.StaleRing, null);
        try
        {
            if (_range.IsDoubtful) await VerifyAsync();
            foreach (var key in _range.TakeDamaged()) await RepairByReadAsync(key);
            return await LearnBucketsAsync() is { } tree ? (ExchangeStatus.Ok, tree) : (ExchangeStatus.BucketUnknown, null);
        }
        catch (IOException exception)
        {
            logger.StoreNotRead(_id, exception.Reason());
            return (ExchangeStatus.StoreFailed, null);
        }
    }

    /// <summary>
    /// A damaged copy is in no tree. Where others have the key the exchange brings it back; whether it is one that nobody else has, and that need not block the key, only a read of all
    /// home replicas can tell. It repairs what it finds, and nobody waits for it.
    /// </summary>
    private async ValueTask RepairByReadAsync(ObjectKey key)
    {
        var deadline = time.GetUtcNow() + _antiEntropy.CallTimeout;
        if ((await _buckets.FindAsync(key.Bucket, deadline)).Properties is not { } bucket) return;
        var all = bucket with { R = new QuorumSize(QuorumKind.All, 0) };
        QuorumRead.Start(_coordination, new DataTarget(key, all, IsSloppy: false, deadline));
    }

    /// <summary>Null when the properties of a bucket cannot be read.</summary>
    private async ValueTask<MerkleTree?> LearnBucketsAsync()
    {
        var deadline = time.GetUtcNow() + _antiEntropy.CallTimeout;
        while (true)
        {
            var replicas = new List<KeyValuePair<string, int>>();
            foreach (var bucket in (await _range.GetAsync()).Buckets.ToList())
            {
                if ((await _buckets.FindAsync(bucket, deadline)).Properties is not { } properties) return null;
                replicas.Add(KeyValuePair.Create(bucket, properties.N));
            }

            // A new bucket may have come while others were looked up: the next time those are known, and nothing comes in between.
            var tree = await _range.GetAsync();
            tree.SetReplicas(replicas);
            if (tree.Buckets.All(bucket => tree.ReplicasOf(bucket) > 0)) return tree;
        }
    }

    /// <summary>What the store has of a key; null when it has nothing, or nothing that may be passed on.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    internal async ValueTask<VersionSet?> ReadSoundAsync(ObjectKey key)
    {
        try
        {
            return await _range.ReadAsync(key) is { } set && set.Verify() ? set : null;
        }
        catch (RecordDamagedException)
        {
            return null;
        }
    }
}
