using System.Text;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;
using static OrleansKv.Replicas.IKeyRangeGrain;

namespace OrleansKv.Coordination;

/// <summary>Serves the public batch calls of earlier releases. No node sends them. Each call gets one byte of the answer.</summary>
internal sealed class BatchReceiver(Peers peers)
{
    public async ValueTask<CallBatch> MergeBatchAsync(CallBatch batch)
    {
        var merges = new List<Task<WriteStatus>>();
        for (var rest = batch.Value.AsSpan(); !rest.IsEmpty;)
        {
            var (range, ringVersion, conflict, key) = ReadHead(ref rest);
            if (!Varint.TryReadBytes(ref rest, out var body) || !VersionSetCodec.TryRead(body, out var set))
                throw new FormatException("A version set in a batch is damaged.");
            // Coordinators send only new writes in batches, so the bytes need not say it.
            var command = new MergeCommand(key, set, (ConflictPolicy)conflict, ringVersion) { IsNewWrite = true };
            merges.Add(peers.Own(range).MergeAsync(command));
        }

        // A slow key must not make the others late. Where all are slow, the store is, and to send them again would only add to its load.
        Task all = Task.WhenAll(merges);
        await all.WaitAsync(peers.Options.ReplicaTimeout / 4, peers.Time).ConfigureAwait(Turns.InTurn);
        if (!merges.Exists(static merge => merge.IsCompleted)) await all.ConfigureAwait(Turns.InTurn);
        var answers = new byte[merges.Count];
        for (var i = 0; i < answers.Length; i++) answers[i] = merges[i].IsCompletedSuccessfully ? (byte)await merges[i] : SendAlone;
        return new CallBatch([.. answers]);
    }

    public ValueTask<CallBatch> CompareBatchAsync(CallBatch batch)
    {
        var answers = new List<byte>();
        for (var rest = batch.Value.AsSpan(); !rest.IsEmpty;)
        {
            var (range, ringVersion, digest, key) = ReadHead(ref rest);
            answers.Add((byte?)peers.OwnReplicas.Find(range)?.Reads.TryAnswerSame(key, ringVersion, digest)?.Status ?? SendAlone);
        }

        return new(new CallBatch([.. answers]));
    }

    /// <summary>Each call begins with three varints, then bucket and key, each behind its length.</summary>
    private static (int Range, long RingVersion, uint Argument, ObjectKey Key) ReadHead(ref ReadOnlySpan<byte> bytes) =>
        Varint.TryRead(ref bytes, out var range) && Varint.TryRead(ref bytes, out var ring) && Varint.TryRead(ref bytes, out var argument)
        && Varint.TryReadBytes(ref bytes, out var bucket) && Varint.TryReadBytes(ref bytes, out var key)
            ? ((int)range, (long)ring, (uint)argument, new ObjectKey(Encoding.UTF8.GetString(bucket), Encoding.UTF8.GetString(key)))
            : throw new FormatException("A call in a batch is damaged.");
}
