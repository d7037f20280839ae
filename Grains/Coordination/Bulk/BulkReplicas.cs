using System.Buffers;
using System.Runtime.InteropServices;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Storage.Log;

namespace OrleansKv.Coordination.Bulk;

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
            if (ReadAsync(i) is { IsCompletedSuccessfully: false } read) reads.Add(read);
            if (reads.Count < MaxPendingReads) continue;
            await Task.WhenAll(reads);
            reads.Clear();
        }

        await Task.WhenAll(reads);
        return new BulkProbeDone(ImmutableCollectionsMarshal.AsImmutableArray(answers));

        async Task ReadAsync(int i) => Note(i, await peers.Own(keys[i].Range).ReadAsync(new(bucket, keys[i].Key), keys[i].RingVersion));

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
                WriteId = write.WriteId,
                KindVersion = call.KindVersion,
            };
            return peers.Own(write.Key.Range).MintAsync(command, isOperation: false, early: null);
        }));
        return new BulkMintDone([.. replies.Select(Encode)]);
    }

    private async Task<LinkMessage> MergeAsync(BulkMergeCall call)
    {
        var statuses = await Task.WhenAll(call.Sets.Select(merge =>
        {
            var command = new MergeCommand(new(call.Bucket, merge.Key.Key), Decode(merge.Set), call.Conflict, merge.Key.RingVersion)
            {
                IsNewWrite = true,
                KindVersion = call.KindVersion,
                Replaces = merge.Replaces,
            };
            return peers.Own(merge.Key.Range).MergeAsync(command);
        }));
        return new BulkMergeDone(ImmutableCollectionsMarshal.AsImmutableArray(statuses));
    }

    internal static WriteReply Decode(BulkMinted minted) => minted.Set is { } bytes && Decode(bytes) is var set
        ? new(minted.Status, set, set.Siblings[minted.Sibling].Dot)
        : new(minted.Status, null, default);

    private static BulkMinted Encode(WriteReply reply)
    {
        if (reply.Set is not { } set) return new(reply.Status, null, 0);
        // A retry has overtaken the write, and its version has been replaced since. The key goes alone.
        if (set.Find(reply.Dot) is null) return new(WriteStatus.HoldsOther, null, 0);
        var sibling = 0;
        while (set.Siblings[sibling].Dot != reply.Dot) sibling++;
        return new(reply.Status, Encode(set), sibling, reply.Replaces);
    }

    /// <summary>Encodes a version set as the log does.</summary>
    internal static CallBatch Encode(VersionSet set)
    {
        var buffer = ArrayPool<byte>.Shared.Rent((int)VersionSetCodec.MaxLengthOf(set));
        var bytes = ImmutableArray.Create(buffer, 0, VersionSetCodec.Write(set, buffer));
        ArrayPool<byte>.Shared.Return(buffer);
        return new CallBatch(bytes);
    }

    /// <exception cref="FormatException">The bytes are no version set.</exception>
    private static VersionSet Decode(CallBatch bytes) =>
        VersionSetCodec.TryRead(bytes.Value.AsSpan(), out var set) ? set : throw new FormatException("A version set arrived damaged.");
}
