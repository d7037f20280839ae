// A restore merges the records of a backup into the cluster, with the versions that they had. A replace instead gives keys the values of
// the backup by ordinary writes. These invariants hold:
//
// 1. Every request may be sent again, to any node. A repeat changes nothing that the first try has stored.
// 2. All records of a request are checked before the first is stored. A record that does not fit its bucket is left out and reported.
// 3. The properties in a request are set before its keys are stored.
// 4. A restore undoes no later write of a client: plain records are merged as repair merges them, and registers go through their proposers.
//    Promises, transaction tables and intents of the backup's cluster are never restored.
// 5. A restore succeeds only when every home replica that was asked has stored the records, and hints are stored for the others.

using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Admission.Memory;
using OrleansKv.Backup;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Services.Reaping;
using OrleansKv.Storage.Log;

namespace OrleansKv.Services.Backup;

/// <summary>Checks what <c>kv restore</c> sends, and has it stored.</summary>
internal sealed class RestoreGrain(IServiceProvider services) : WorkerGrain, IRestoreGrain, IRestoreStepGrain, IOpenToClients
{
    /// <summary>As long as replicas may take for a call: nobody waits for an answer here but the restore.</summary>
    internal static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    private readonly IServiceProvider _services = services;
    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly RestoreActivity _activity = services.GetRequiredService<RestoreActivity>();
    private readonly WorkUnderWay _requests = services.GetRequiredService<WorkUnderWay>();
    private readonly BucketLookup _lookup = services.GetRequiredService<BucketLookup>();
    private readonly RestoredBuckets _buckets = services.GetRequiredService<RestoredBuckets>();
    private readonly RestoredAccess _access = services.GetRequiredService<RestoredAccess>();
    private readonly Registers _registers = services.GetRequiredService<Registers>();
    private readonly RequestRunner _runner = services.GetRequiredService<RequestRunner>();

    /// <inheritdoc/>
    public async ValueTask<RequestError?> RestoreAsync(BackupRecords records)
    {
        var receipt = await TakeAsync(records, StoreAsync);
        return receipt.Refused is [var first, ..] ? RequestRules.Invalid(first.Reason) : receipt.Error;
    }

    ValueTask<RestoreReceipt> IRestoreStepGrain.RunAsync(RestoreStep step, BackupRecords body) => new(step switch
    {
        RestoreStep.Check => TakeAsync(body, sets => _buckets.CheckAsync(sets.FindAll(IsProperties))),
        RestoreStep.Access => _access.AddAsync(body.Value),
        RestoreStep.Compare or RestoreStep.Replace => ReplaceAsync(body, writes: step == RestoreStep.Replace),
        RestoreStep.Mark => _buckets.MarkAsync(body.Value),
        RestoreStep.Store => TakeAsync(body, StoreAsync),
        _ => Task.FromResult(new RestoreReceipt { Error = RequestRules.Invalid("This node's release does not know the step.") }),
    });

    private static bool IsProperties(KeyVersions held) => held.Key.Bucket == BucketLookup.ReservedBucket;

    private async Task<RestoreReceipt> TakeAsync(BackupRecords records, Func<List<KeyVersions>, Task<RestoreReceipt>> use)
    {
        if (!LooseRecords.TryRead(records.Value.AsSpan(), out var sets))
            return new() { Error = RequestRules.Invalid("The body is not a sequence of whole records.") };
        // Promises belong to the key ranges of the cluster that made them.
        sets.RemoveAll(static held => RegisterRecords.IsInternal(held.Key.Bucket));
        foreach (var (key, set) in sets)
            if (Check(key, set) is { } refusal) return new() { Error = refusal };
        return await AdmitAsync(records, () => use(sets));
    }

    private async Task<RestoreReceipt> ReplaceAsync(BackupRecords body, bool writes) =>
        ReplaceRequest.Read(body.Value.AsSpan()) is { } request
            ? await AdmitAsync(body, () => ActivatorUtilities.CreateInstance<ReplaceBatch>(_services).RunAsync(request, writes))
            : new() { Error = RequestRules.Invalid("The body is not a line that names a bucket, followed by whole records.") };

    private async Task<RestoreReceipt> AdmitAsync(BackupRecords body, Func<Task<RestoreReceipt>> run)
    {
        if (_runner.Enter(body.Value.Length) is { } overload) return new() { Error = overload };
        try
        {
            return await run();
        }
        finally
        {
            _requests.End(body.Value.Length);
        }
    }

    private async Task<RestoreReceipt> StoreAsync(List<KeyVersions> sets)
    {
        _activity.Note();
        if (await _buckets.SetAsync(sets.FindAll(IsProperties)) is { } error) return new() { Error = error };
        sets.RemoveAll(IsProperties);
        return await new RestoreBatch(_peers, _lookup, _registers).StoreAsync(sets);
    }

    private static RequestError? Check(ObjectKey key, VersionSet set)
    {
        if (!set.Verify()) return RequestRules.Invalid("A value does not match its checksum.");
        if (set.IsRegister())
        {
            // The name of a head depends on its bucket's separator, and is checked with that.
            return (PartitionNames.IsHidden(key.Key) ? RequestRules.CheckBucket(key.Bucket) : RequestRules.Check(key))
                ?? CheckRegister(RegisterRecords.ProposalOf(set)!);
        }

        if (CellNames.IsBucket(key.Bucket)) return Cells.Check(key, set);
        if (key.Bucket != BucketLookup.ReservedBucket) return RequestRules.Check(key);
        return RequestRules.CheckBucket(key.Key) ?? (BucketRecord.Read(new(key, set)) is null
            ? RequestRules.Invalid($"The record of the bucket '{key.Key}' has no readable properties.")
            : null);
    }

    private static RequestError? CheckRegister(Proposal record)
    {
        try
        {
            var revision = RegisterNotes.Read(record.Notes).Revision;
            var isSound = record.Ballot is > 0 and < long.MaxValue / 4 && revision >= 0 && revision <= record.Ballot;
            return isSound ? null : RequestRules.Invalid("A linearizable key has an invalid ballot or revision.");
        }
        catch (InvalidDataException exception)
        {
            return RequestRules.Invalid(exception.Message);
        }
    }
}
