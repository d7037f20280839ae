using OrleansKv.Consensus;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination;

/// <summary>Runs the admitted transactions of all doors, each in the cheapest way that suits it.</summary>
internal sealed class TransactionRunner(
    Peers peers, RequestRunner runner, BucketLookup buckets, Registers registers, TableChoice tables, LockQueue queue)
{
    private static readonly KindCheck IsLinearizable = static (name, bucket) =>
        bucket.Consistency == Consistency.Linearizable ? null : $"A transaction needs linearizable buckets, and '{name}' is not one.";

    /// <summary>The first key must be a client's. Later ones may be the cluster's own.</summary>
    public async Task<PlanResult> RunAsync(TransactionPlan plan)
    {
        var (targets, notAfter) = (new DataTarget[plan.Keys.Length], plan.NotAfter);
        for (var i = 0; i < targets.Length; i++)
        {
            var key = plan.Keys[i].Key;
            var (refusal, target) = i > 0 && RegisterRecords.IsInternal(key.Bucket)
                ? (null, targets[0] with { Key = key, Bucket = buckets.PropertiesOf(key.Bucket) })
                : await FindAsync(plan.Keys[i], plan.Timeout, notAfter);
            if (target is null) return new(refusal, []);
            (targets[i], notAfter) = (target, target.Deadline);
        }

        RequestError? refused = null;
        var checkedPlan = plan.Then is null ? plan : plan with { Then = ThenAsync };
        var run = new TransactionRun(peers, registers, tables, checkedPlan, targets);
        var result = await run.TryWithoutLocksAsync() ?? await queue.RunAsync(run);
        if (result.Error?.Outcome == FailureOutcome.Unknown) ConsensusMetrics.Unknown.Add(1);
        return refused is null ? result : new(refused, []);

        async ValueTask<ImmutableArray<KeySteps>?> ThenAsync(ImmutableArray<RegisterAnswer?> answers)
        {
            var more = await plan.Then!(answers);
            foreach (var each in more ?? [])
                if (!RegisterRecords.IsInternal(each.Key.Bucket)) refused ??= (await FindAsync(each, plan.Timeout, notAfter: null)).Refusal;
            return refused is null ? more : null;
        }
    }

    /// <summary>Finds a key's bucket, or why a transaction cannot take these steps there.</summary>
    public ValueTask<(RequestError? Refusal, DataTarget? Target)> FindAsync(KeySteps key, TimeSpan? timeout, DateTimeOffset? notAfter) =>
        runner.PrepareAsync(
            key.Key, r: null, w: null, timeout, sloppy: null, notAfter, key.Steps.Any(Register.AddsValue) ? key.Bytes() : null,
            IsLinearizable);
}
