using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Coordination.Usage;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination;

/// <summary>Runs the admitted transactions of all doors, each in the cheapest way that suits it.</summary>
internal sealed class TransactionRunner(TransactionServices services, RequestRunner runner, BucketLookup buckets, LockQueue queue)
{
    private static readonly KindCheck IsLinearizable = static (name, bucket) =>
        bucket.Consistency == Consistency.Linearizable ? null : $"A transaction needs linearizable buckets, and '{name}' is not one.";

    /// <summary>The first key must be a client's. Later ones may be the cluster's own.</summary>
    public async Task<PlanResult> RunAsync(TransactionPlan plan)
    {
        List<DataTarget> found = [];
        RequestError? refused = null;
        TransactionRun? run = null;
        try
        {
            if (await FindAllAsync(plan.Keys, plan.Timeout, plan.NotAfter, found) is { } refusal) return new(refusal, []);
            var checkedPlan = plan.Then is null ? plan : plan with { Then = ThenAsync };
            run = new TransactionRun(services, checkedPlan, [.. found]);
            var result = await run.TryWithoutLocksAsync() ?? await queue.RunAsync(run);
            if (result.Error?.Outcome == FailureOutcome.Unknown) ConsensusMetrics.Unknown.Add(1);
            return refused is null ? result : new(refused, []);
        }
        finally
        {
            _ = FreeRoomAsync(found, run?.Ending ?? Task.CompletedTask);
        }

        async ValueTask<ImmutableArray<KeySteps>?> ThenAsync(ImmutableArray<RegisterAnswer?> answers)
        {
            if (await plan.Then!(answers) is not { } more) return null;
            // It may wait for room while it holds its keys, so it must not wait for its own share.
            if (more.Any(static each => !RegisterRecords.IsInternal(each.Key.Bucket)))
                foreach (var target in found) target.Room?.Dispose();
            refused ??= await FindAllAsync(more, plan.Timeout, notAfter: null, found);
            return refused is null ? more : null;
        }
    }

    /// <summary>Finds a key's bucket, or why a transaction cannot use it.</summary>
    public ValueTask<(RequestError? Refusal, DataTarget? Target)> FindAsync(
        ObjectKey key, TimeSpan? timeout, DateTimeOffset? notAfter, long? adds = null) =>
        runner.PrepareAsync(key, r: null, w: null, timeout, sloppy: null, notAfter, adds, IsLinearizable);

    /// <summary>A count of a bucket sees a write only when that is settled.</summary>
    private static async Task FreeRoomAsync(List<DataTarget> targets, Task ending)
    {
        if (!targets.Exists(static target => target.Room is not null)) return;
        await ending.ConfigureAwait(Turns.InTurn);
        foreach (var target in targets) target.Room?.Dispose();
    }

    /// <summary>Adds a target for each key. The first key of a bucket asks its quota for the bytes of all.</summary>
    private async ValueTask<RequestError?> FindAllAsync(
        ImmutableArray<KeySteps> keys, TimeSpan? timeout, DateTimeOffset? notAfter, List<DataTarget> found)
    {
        var adds = keys.Where(static each => each.Steps.Any(Register.AddsValue))
            .AggregateBy(static each => each.Key.Bucket, 0L, static (sum, each) => sum + each.Bytes() + Quotas.RecordBytes).ToDictionary();
        foreach (var (key, _) in keys)
        {
            var (refusal, target) = found.Count > 0 && RegisterRecords.IsInternal(key.Bucket)
                ? (null, found[0] with { Key = key, Bucket = buckets.PropertiesOf(key.Bucket), Room = null })
                : await FindAsync(key, timeout, notAfter, adds.Remove(key.Bucket, out var bytes) ? bytes : null);
            if (target is null) return refusal;
            found.Add(target);
            notAfter = target.Deadline;
        }

        return null;
    }
}
