using OrleansKv.Catalog;
using OrleansKv.Consensus;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;
using OrleansKv.Transactions;
using OrleansKv.Usage;

namespace OrleansKv.Coordination;

/// <summary>Lets transactions in: it checks the node's load, the buckets and their quotas.</summary>
internal sealed class TransactionRunner(
    Peers peers, RequestRunner runner, BucketLookup buckets, Quotas quotas, Registers registers, TableChoice tables, ClusterCatalog catalog)
    : ITransactionRunner
{
    public bool IsEnabled => peers.Catalog.State.Level != FeatureLevel.BeforeCatalog;

    public ValueTask<PlanResult> RunAsync(TransactionPlan plan, CancellationToken cancellationToken) => runner.MeasureAsync(
        KvOperation.Redis, this, plan, Math.Min(plan.Keys.Sum(static key => key.Bytes()), peers.Options.MaxValueBytes),
        static (self, plan) => self.RunAdmittedAsync(plan), static (_, error) => new PlanResult(error, []), static result => result.Error,
        cancellationToken);

    /// <summary>For a request that is counted already. The first key must be a client's. Later ones may be the cluster's own.</summary>
    public async Task<PlanResult> RunAdmittedAsync(TransactionPlan plan)
    {
        var (targets, notAfter) = (new DataTarget[plan.Keys.Length], plan.NotAfter);
        for (var i = 0; i < targets.Length; i++)
        {
            var key = plan.Keys[i].Key;
            var (refusal, target) = i > 0 && RegisterRecords.IsInternal(key.Bucket)
                ? (null, targets[0] with { Key = key, Bucket = buckets.PropertiesOf(key.Bucket) })
                : await FindAsync(key, plan.Timeout, notAfter);
            if ((refusal ?? await CheckQuotaAsync(target!, plan.Keys[i])) is { } error) return new(error.NotDone(), []);
            (targets[i], notAfter) = (target!, target!.Deadline);
        }

        RequestError? overQuota = null;
        var checkedPlan = plan.Then is null ? plan : plan with { Then = ThenAsync };
        var result = await new TransactionRun(peers, registers, tables, checkedPlan, targets).RunAsync();
        if (result.Error?.Outcome == FailureOutcome.Unknown) ConsensusMetrics.Unknown.Add(1);
        return overQuota is null ? result : new(overQuota, []);

        async ValueTask<ImmutableArray<KeySteps>?> ThenAsync(ImmutableArray<RegisterAnswer?> answers)
        {
            var more = await plan.Then!(answers);
            var byKey = targets.ToDictionary(static target => target.Key);
            foreach (var each in more ?? []) overQuota ??= await CheckQuotaAsync(byKey[each.Key], each);
            return overQuota is null ? more : null;
        }
    }

    /// <summary>Finds a key's bucket, or why no transaction can use it.</summary>
    public async ValueTask<(RequestError? Refusal, DataTarget? Target)> FindAsync(
        ObjectKey key, TimeSpan? timeout, DateTimeOffset? notAfter)
    {
        var (refusal, target) = await runner.PrepareAsync(key, r: null, w: null, timeout, sloppy: null, notAfter);
        if (IsEnabled && target is { IsLinearizable: false })
        {
            // The node may have missed the bucket's creation. Clients do not retry an invalid request, so only a majority may call it one.
            var reach = await catalog.SyncAsync(peers.Time.GetUtcNow() + Waits.Half(peers, target.Deadline));
            (refusal, target) = await runner.PrepareAsync(key, r: null, w: null, timeout, sloppy: null, target.Deadline);
            if (target is { IsLinearizable: false }) refusal = reach.Error;
        }

        return (refusal ?? Check(target!), target);
    }

    private RequestError? Check(DataTarget target) =>
        !IsEnabled ? RequestRules.Invalid("Transactions need feature level 2. Upgrade all nodes first.")
        : !target.IsLinearizable ? RequestRules.Invalid($"A transaction needs linearizable buckets, and '{target.Key.Bucket}' is not one.")
        : null;

    private ValueTask<RequestError?> CheckQuotaAsync(DataTarget target, KeySteps key) =>
        target.Bucket.QuotaBytes is not null && key.Steps.Any(Register.AddsValue) ? quotas.CheckAsync(target, key.Bytes()) : default;
}
