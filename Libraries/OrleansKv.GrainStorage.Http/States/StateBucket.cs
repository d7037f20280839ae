using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Buckets;
using OrleansKv.Coordination;
using OrleansKv.Versioning;

namespace OrleansKv.GrainStorage.States;

/// <summary>Makes a new bucket linearizable, uses a strong one if that is allowed, and refuses others. Event ids 6300 to 6399.</summary>
internal sealed partial class StateBucket(IKvClient client, string name, ILogger logger, bool allowsStrong = false)
{
    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private Task<bool>? _prepared;

    /// <summary>Returns whether the bucket is linearizable. Callers share one attempt, and the next caller repeats a failed one.</summary>
    public Task<bool> PrepareAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            // Off the scheduler of the grain that happens to be first.
            if (_prepared is null or { IsFaulted: true } or { IsCanceled: true }) _prepared = Task.Run(ChooseAsync, CancellationToken.None);
            return _prepared.WaitAsync(cancellationToken);
        }
    }

    /// <summary>
    /// Stops the start of a silo whose bucket is of no use. It makes no bucket, which an application without state would never need.
    /// </summary>
    public async Task CheckAtStartAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        using var patience = new CancellationTokenSource(StartPatience, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
        try
        {
            var found = await client.GetBucketAsync(name, end.Token);
            if (found is { Consistency: Consistency.Strong, Type: null } && !allowsStrong) throw StrongRefusal();
            if (found is { Consistency: Consistency.Eventual, Type: null }
                && await client.ListKeysAsync(name, new() { PageSize = 1 }, end.Token).AnyAsync(end.Token))
            {
                await PrepareAsync(end.Token);
            }
        }
        catch (Exception failure) when (
            failure is KvException || (failure is OperationCanceledException && patience.IsCancellationRequested))
        {
            // A silo may start before the store, or lack the right to list. The first use then makes the same check.
            NotChecked(logger, name, failure);
        }
    }

    private async Task<bool> ChooseAsync()
    {
        var found = BucketKinds.RequireKept(await client.GetBucketAsync(name), name, "grain state");
        if (found.Consistency == Consistency.Linearizable) return true;
        // A strong bucket stays strong even if it is empty: silos of a release before 0.3.0 may use it.
        if (found is { Consistency: Consistency.Eventual, Type: null } && await CreateAsync()) return true;
        // Another silo may have made it linearizable meanwhile. A bucket with a type is refused below, with that reason.
        if (!allowsStrong && await client.GetBucketAsync(name) is { Consistency: not Consistency.Linearizable, Type: null })
            throw StrongRefusal();

        var strong = new PackageBucket(
            client, name, static found => found with { Consistency = Consistency.Strong, Conflict = ConflictPolicy.Siblings });
        await strong.PrepareAsync(CancellationToken.None);
        if (strong.IsLinearizable) return true;
        StaysStrong(logger, name);
        return false;
    }

    private OrleansConfigurationException StrongRefusal() => new(
        $"The bucket '{name}' is strong, so a write of grain state that succeeded can be lost while nodes fail. Nothing was changed. "
        + $"Run 'kv migrate-grain-state {name} NEW', and set the option Bucket to that name. Or accept the risk with the option "
        + "AllowStrongBucket.");

    /// <summary>Returns false if somebody else has chosen the bucket's consistency meanwhile.</summary>
    private async Task<bool> CreateAsync()
    {
        try
        {
            await client.UpdateBucketAsync(name, BucketKinds.AsLinearizable);
            return true;
        }
        catch (KvException refusal) when (refusal.Code is KvCodes.BucketInUse or KvCodes.InvalidArgument)
        {
            // It has keys, or the cluster does not know linearizable buckets.
            if (await client.GetBucketAsync(name) is { Consistency: not Consistency.Eventual }) return false;
            throw new OrleansConfigurationException(
                $"The grain storage cannot make the bucket '{name}' linearizable, and changed nothing. {refusal.Message} Set the option "
                + $"Bucket to a new name. If the keys are states, copy them first: kv migrate-grain-state {name} NEW. Or accept that a "
                + $"write which succeeded can be lost while nodes fail: set AllowStrongBucket, and run "
                + $"kv bucket {name} consistency=strong");
        }
        catch (KvException failure)
        {
            // The choice is permanent, so a passing fault must not make it.
            throw failure.Restate(
                $"The grain storage could not create its bucket, and tries again at its next use. {failure.Message} An administrator can "
                + $"run 'kv bucket {name} consistency=linearizable', or accept weaker guarantees with consistency=strong and the "
                + "option AllowStrongBucket.",
                isUndone: true);
        }
    }

    [LoggerMessage(6301, LogLevel.Information, "The bucket '{Bucket}' is strong: a write of a duplicate activation can be lost. "
        + "'kv migrate-grain-state' copies it to a linearizable bucket.")]
    private static partial void StaysStrong(ILogger logger, string bucket);

    [LoggerMessage(6302, LogLevel.Debug, "The bucket '{Bucket}' could not be checked at the start, and is checked at its first use.")]
    private static partial void NotChecked(ILogger logger, string bucket, Exception exception);

    [LoggerMessage(6303, LogLevel.Information, "Parts of a replaced state stay in the bucket '{Bucket}' until its next large write.")]
    internal static partial void PartsNotRemoved(ILogger logger, string bucket, Exception exception);
}
