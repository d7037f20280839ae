using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Hands the items of a bulk write to this node's replicas. They all begin at once, so they share the store's syncs.</summary>
internal sealed class BulkReplicas(Peers peers)
{
    /// <summary>What a key holds may travel with its new version. This bounds the size of those messages.</summary>
    internal const int MaxHeldBytes = 8 * 1024;

    private const int MaxPendingReads = 32;

    public Task<LinkMessage> ServeAsync(BulkCall call) => call switch
    {
        BulkProbeCall probe => ProbeAsync(probe),
        BulkMintCall mint => MintAsync(mint),
        _ => MergeAsync((BulkMergeCall)call),
    };

    private async Task<LinkMessage> ProbeAsync(BulkProbeCall call)
    {
        var (bucket, completeUpTo, keys) = call;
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
        return new BulkProbeDone([.. answers]);

        async Task ReadAsync(int i)
        {
            var (key, version) = (new ObjectKey(bucket, keys[i].Key), keys[i].RingVersion);
            Note(i, await (Own(keys[i])?.ReadAsync(key, version) ?? GrainOf(keys[i]).ReadAsync(key, version)));
        }

        void Note(int i, ReadReply reply) => answers[i] = peers.Deletions.Apply(new(bucket, keys[i].Key), reply) switch
        {
            _ when reply.CompleteUpTo < completeUpTo || reply.IsFenced || reply.KindVersion > call.KindVersion => new(Holding.Unusual),
            { Status: ReadStatus.Missing } or { Status: ReadStatus.Found, Set.IsNothing: true } => new(Holding.Nothing),
            { Status: ReadStatus.Found, Set: { } set } when VersionSetCodec.MaxLengthOf(set) <= MaxHeldBytes => new(
                set.Live(peers.Time.GetUtcNow()).IsEmpty ? Holding.Ended : Holding.Value,
                RecordCodec.DigestOf(keys[i].Range, new(bucket, keys[i].Key), set)),
            _ => new(Holding.Unusual),
        };
    }

    private async Task<LinkMessage> MintAsync(BulkMintCall call)
    {
        var replies = await Task.WhenAll(call.Writes.Select(write =>
        {
            var command = new WriteCommand(
                new(call.Bucket, write.Key.Key), write.Content, write.Context ?? CausalContext.Empty, call.Conflict,
                write.IfAbsent ? BulkPut.Absent : null, Known: null, write.Key.RingVersion, call.Deadline)
            {
                KindVersion = call.KindVersion,
            };
            return Own(write.Key)?.MintAsync(command, isOperation: false, early: null) ?? GrainOf(write.Key).WriteAsync(command).AsTask();
        }));
        return new BulkMintDone([.. replies.Select(Encode)]);
    }

    private async Task<LinkMessage> MergeAsync(BulkMergeCall call)
    {
        var statuses = await Task.WhenAll(call.Sets.Select(merge =>
        {
            var command = EncodedSets.CommandOf(call.Bucket, call.Conflict, merge, call.KindVersion);
            return Own(merge.Key)?.MergeAsync(command) ?? GrainOf(merge.Key).MergeAsync(command).AsTask();
        }));
        return new BulkMergeDone([.. statuses]);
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
