using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Transactions;

namespace OrleansKv.Services.Transactions;

/// <summary>How far a transaction has been cleaned up.</summary>
internal enum RecoveryStage
{
    Open,

    /// <summary>Its keys are free, but a late prepare may still take one.</summary>
    Settled,
    Forgotten,
}

/// <summary>
/// Ends transactions in place of their coordinators, like DynamoDB's recovery manager (Idziorek et al., 2023). Every step goes
/// through a proposer and can be repeated. So any number of nodes may do this at once, also beside a coordinator that is only slow.
/// </summary>
internal sealed class TransactionRecovery(
    TimeProvider time, CoordinationOptions options, NodeCatalog catalog, Registers registers, BucketLookup buckets,
    ILogger<TransactionSweep> logger)
{
    private const int KeysAtOnce = 16;

    private DateTimeOffset Deadline => time.GetUtcNow() + options.RequestTimeout;

    /// <summary>Takes a table's entry as far as it can now.</summary>
    public async Task<RecoveryStage> RecoverAsync(int n, int table, TableEntry entry, RecoveryStage stage)
    {
        var manifest = Manifest.Read(entry.Manifest);
        var id = manifest.IdOf(n, table, entry.Number);
        // Before the settles: only those that begin after the last prepare free the keys for good.
        var isFinal = ArePreparesOver(entry, manifest);
        if (stage == RecoveryStage.Settled && !isFinal) return stage;
        var state = await AbortIfIdleAsync(id);
        if (state == TransactionState.Absent) return RecoveryStage.Forgotten;
        if (TransactionTable.VerdictOf(id, state) is not { } verdict) return stage;
        var areSettled = true;
        foreach (var some in manifest.Keys.Chunk(KeysAtOnce))
            areSettled &= !(await Task.WhenAll(some.Select(key => SettleAsync(key, verdict, manifest.CatalogVersion)))).Contains(false);
        if (!areSettled) return RecoveryStage.Open;
        // With a fence, or a slow coordinator could write the entry again.
        if (!isFinal || !Succeeded(await registers.DecideAsync(id, TableAction.Forget, Deadline, fences: true)))
            return RecoveryStage.Settled;
        SweepMetrics.Swept.Add(1);
        return RecoveryStage.Forgotten;
    }

    /// <summary>Ends a key's intent unless its coordinator is at work. The transaction's entry may be gone.</summary>
    public async Task ResolveAsync(ObjectKey key, TransactionId owner)
    {
        if (TransactionTable.VerdictOf(owner, await AbortIfIdleAsync(owner)) is { } verdict)
            await SettleAsync(key, verdict, catalogVersion: 0);
    }

    /// <summary>The deadline may be from a wrong clock, so it counts only as long as a request can last.</summary>
    private bool ArePreparesOver(TableEntry entry, Manifest manifest)
    {
        var (now, margin) = (time.GetUtcNow().ToUnixTimeMilliseconds(), 2 * (long)options.ReplicaTimeout.TotalMilliseconds);
        return now - margin >= manifest.Deadline || entry.IsIdle(now, (long)options.MaxRequestTimeout.TotalMilliseconds + margin);
    }

    /// <summary>Pending also if the table does not answer.</summary>
    private async Task<TransactionState> AbortIfIdleAsync(TransactionId id)
    {
        var state = await registers.FindStateAsync(id, TableAction.AbortIfIdle, fences: true, Deadline);
        if (state is null) logger.RecoveryPutOff("Too few replicas of its table or its keys answered.");
        return state ?? TransactionState.Pending;
    }

    private async Task<bool> SettleAsync(ObjectKey key, Verdict verdict, long catalogVersion)
    {
        var knowsBucket = catalog.State.Version >= catalogVersion;
        return buckets.PropertiesOf(key.Bucket) is { Consistency: Consistency.Linearizable, N: var n }
            ? Succeeded(await registers.RunAsync(key, n, new(RegisterAction.Settle) { Verdict = verdict }, Deadline))
            : knowsBucket;
    }

    private bool Succeeded(RegisterResult result)
    {
        if (result.Error is { } error) logger.RecoveryPutOff(error.Detail);
        return result.Error is null;
    }
}
