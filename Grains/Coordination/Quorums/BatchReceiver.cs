using OrleansKv.Replicas;
using static OrleansKv.Replicas.IKeyRangeGrain;

namespace OrleansKv.Coordination.Batches;

/// <summary>Hands the calls of a batch to the replicas of this node.</summary>
internal sealed class BatchReceiver(OwnReplicas replicas, Peers peers)
{
    public async ValueTask<CallBatch> MergeBatchAsync(CallBatch batch)
    {
        var merges = new List<Task<WriteStatus>>();
        for (var rest = batch.Value.AsSpan(); !rest.IsEmpty;)
        {
            var (range, merge) = BatchedMerge.Read(ref rest);
            // Coordinators send only new writes in batches, so the bytes need not say it.
            var command = merge with { IsNewWrite = true };
            if (replicas.Find(range) is { } replica) merges.Add(replica.MergeAsync(command));
            else merges.Add(peers.Grains.Replica<IKeyRangeGrain>(range, peers.Node).MergeAsync(command).AsTask());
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
            var (range, ringVersion, digest, key) = CallHead.Read(ref rest);
            answers.Add((byte?)replicas.Find(range)?.Reads.TryAnswerSame(key, ringVersion, digest)?.Status ?? SendAlone);
        }

        return new(new CallBatch([.. answers]));
    }
}
