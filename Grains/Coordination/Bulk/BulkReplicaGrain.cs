using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using OrleansKv.Pinning;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Hands the items of a bulk write to this node's replicas. They all begin at once, so they share the store's syncs.</summary>
[Reentrant, Pinned, GrainDirectory(PinnedPlacement.Directory), Immovable, KeepAlive]
internal sealed class BulkReplicaGrain(Peers peers) : Grain, IBulkReplicaGrain
{
    /// <summary>What a key holds may travel with its new version. This bounds the size of those messages.</summary>
    internal const int MaxHeldBytes = 8 * 1024;

    private const int MaxPendingReads = 32;

    public async ValueTask<ImmutableArray<Probed>> ProbeAsync(string bucket, int completeUpTo, ImmutableArray<BulkKey> keys)
    {
        var (answers, reads) = (new Probed[keys.Length], new List<Task>());
        for (var i = 0; i < keys.Length; i++)
        {
            if (Own(keys[i])?.Reads.TryRead(new(bucket, keys[i].Key), keys[i].RingVersion) is { } reply) Note(i, reply);
            else reads.Add(ReadAsync(i));
            if (reads.Count < MaxPendingReads) continue;
            await Task.WhenAll(reads);
            reads.Clear();
        }

        await Task.WhenAll(reads);
        return [.. answers];

        async Task ReadAsync(int i) => Note(i, await GrainOf(keys[i]).ReadAsync(new(bucket, keys[i].Key), keys[i].RingVersion));

        void Note(int i, ReadReply reply) => answers[i] = peers.Deletions.Apply(new(bucket, keys[i].Key), reply) switch
        {
            _ when reply.CompleteUpTo < completeUpTo => new(Holding.Unusual),
            { Status: ReadStatus.Missing } or { Status: ReadStatus.Found, Set.IsNothing: true } => new(Holding.Nothing),
            { Status: ReadStatus.Found, Set: { } set } when VersionSetCodec.MaxLengthOf(set) <= MaxHeldBytes => new(
                set.Live(peers.Time.GetUtcNow()).IsEmpty ? Holding.Ended : Holding.Value,
                RecordCodec.DigestOf(keys[i].Range, new(bucket, keys[i].Key), set)),
            _ => new(Holding.Unusual),
        };
    }

    public async ValueTask<ImmutableArray<BulkMinted>> MintAsync(
        string bucket, ConflictPolicy conflict, DateTimeOffset deadline, ImmutableArray<BulkMint> writes)
    {
        var replies = await Task.WhenAll(writes.Select(write =>
        {
            var command = new WriteCommand(
                new(bucket, write.Key.Key), write.Content, write.Context ?? CausalContext.Empty, conflict,
                write.IfAbsent ? BulkPut.Absent : null, Known: null, write.Key.RingVersion, deadline);
            return Own(write.Key)?.MintAsync(command, isOperation: false, early: null) ?? GrainOf(write.Key).WriteAsync(command).AsTask();
        }));
        return [.. replies.Select(Encode)];
    }

    public async ValueTask<ImmutableArray<WriteStatus>> MergeAsync(string bucket, ConflictPolicy conflict, ImmutableArray<BulkMerge> sets)
    {
        var statuses = await Task.WhenAll(sets.Select(merge =>
        {
            var command = EncodedSets.CommandOf(bucket, conflict, merge);
            return Own(merge.Key)?.MergeAsync(command) ?? GrainOf(merge.Key).MergeAsync(command).AsTask();
        }));
        return [.. statuses];
    }

    internal static WriteReply Decode(BulkMinted minted) => minted.Set is { } bytes && EncodedSets.Decode(bytes) is var set
        ? new(minted.Status, set, set.Siblings[minted.Sibling].Dot)
        : new(minted.Status, null, default);

    private static BulkMinted Encode(WriteReply reply)
    {
        if (reply.Set is not { } set) return new(reply.Status, null, 0);
        var sibling = 0;
        while (set.Siblings[sibling].Dot != reply.Dot) sibling++;
        return new(reply.Status, EncodedSets.Encode(set), sibling);
    }

    private Replica? Own(BulkKey key) => peers.OwnReplicas.Find(key.Range);

    private IKeyRangeGrain GrainOf(BulkKey key) => peers.Grains.Replica<IKeyRangeGrain>(key.Range, peers.Node);
}
