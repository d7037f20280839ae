using OrleansKv.Coordination.Batches;
using static OrleansKv.Replicas.IKeyRangeGrain;

namespace OrleansKv.Replicas;

/// <content>How the replica hands the calls of a batch to the replicas of its node.</content>
public sealed partial class KeyRangeGrain
{
    /// <inheritdoc/>
    public async ValueTask<CallBatch> MergeBatchAsync(CallBatch batch)
    {
        var merges = new List<Task<WriteStatus>>();
        for (var rest = batch.Value.AsSpan(); !rest.IsEmpty;)
        {
            var (range, merge) = BatchedMerge.Read(ref rest);
            // Coordinators send only new writes in batches, so the bytes need not say it.
            var command = merge with { IsNewWrite = true };
            if (replicas.Find(range) is { } replica) merges.Add(replica.MergeInTurnAsync(command));
            else merges.Add(GrainFactory.Replica<IKeyRangeGrain>(range, _id.Node).MergeAsync(command).AsTask());
        }

        // A slow key must not make the others late. Where all are slow, the store is, and to send them again would only add to its load.
        Task all = Task.WhenAll(merges);
        await all.WaitAsync(_coordination.Options.ReplicaTimeout / 4, time).ConfigureAwait(Waits.InTurn);
        if (!merges.Exists(static merge => merge.IsCompleted)) await all.ConfigureAwait(Waits.InTurn);
        var answers = new byte[merges.Count];
        for (var i = 0; i < answers.Length; i++) answers[i] = merges[i].IsCompletedSuccessfully ? (byte)await merges[i] : SendAlone;
        return new CallBatch([.. answers]);
    }

    /// <inheritdoc/>
    public ValueTask<CallBatch> CompareBatchAsync(CallBatch batch)
    {
        var answers = new List<byte>();
        for (var rest = batch.Value.AsSpan(); !rest.IsEmpty;)
        {
            var (range, ringVersion, digest, key) = CallHead.Read(ref rest);
            answers.Add((byte?)replicas.Find(range)?.TryAnswerSame(key, ringVersion, digest)?.Status ?? SendAlone);
        }

        return new(new CallBatch([.. answers]));
    }
}
