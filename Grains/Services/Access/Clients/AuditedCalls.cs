using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Queue;
using OrleansKv.Backup;
using OrleansKv.Deletions;
using OrleansKv.Replication;
using OrleansKv.Scrub;
using OrleansKv.Services.Backup;

namespace OrleansKv.Services.Access.Clients;

/// <summary>Knows which calls of clients are administrative changes, and records those that were not refused.</summary>
internal sealed class AuditedCalls(IAuditTrail trail, TimeProvider time)
{
    private const string Restore = "restore records from a backup", RepairAll = "repair all ranges on all nodes";
    private const string Replace = "replace keys from a backup in the bucket";

    /// <summary>
    /// A restore comes in many batches, and a wait for health asks for repair again and again. Those calls share an entry, until such a
    /// pause or the next restore's check.
    /// </summary>
    private static readonly TimeSpan RepeatPause = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private (Requester Who, string Action, long At, bool IsSure)? _repeated;

    public async Task RunAsync(IIncomingGrainCallContext context, Requester who)
    {
        if (context.Request.GetArgumentCount() > 0 && context.Request.GetArgument(0) is RestoreStep.Check or RestoreStep.Compare)
            lock (_lock) _repeated = null;
        try
        {
            await context.Invoke();
        }
        catch (Exception exception) when (exception is not AccessRefusedException)
        {
            if (ActionOf(context, null) is { } attempted) await RecordAsync(who, attempted, isSure: false);
            throw;
        }

        if (OutcomeOf(context.Result) is { } isSure && ActionOf(context, context.Result) is { } action)
            await RecordAsync(who, action, isSure);
    }

    /// <summary>Null for a call that only reads. A prefix is a part of keys, and is left out.</summary>
    private static string? ActionOf(IIncomingGrainCallContext context, object? result)
    {
        var call = context.Request;
        object?[] arguments = [.. Enumerable.Range(0, call.GetArgumentCount()).Select(call.GetArgument)];
        return (context.InterfaceMethod.Name, arguments) switch
        {
            (_, [string bucket, BucketProperties or BucketChangeRequest, _]) => $"set the bucket '{bucket}'{PropertiesOf(result)}",
            (_, [string bucket, DeletionScope.Bucket, _]) => $"drop the bucket '{bucket}'",
            (_, [string bucket, DeletionScope.Keys, _]) => $"delete all keys of the bucket '{bucket}'",
            (_, [string bucket, DeletionScope.Prefix, _]) => $"delete the keys with a prefix in the bucket '{bucket}'",
            (nameof(IDeletionGrain.TrimAsync), [string bucket, _, _]) => $"delete keys of a partition in the bucket '{bucket}'",
            (_, [AccessKey key]) => $"add the access key '{key.Name}' ({key.Id}): {GrantsOf(key)}",
            (nameof(IAccessGrain.WithdrawAsync), [string id]) => $"withdraw the access key {KeyOf(id, result)}",
            (_, [string id, KeyLimits limits]) =>
                $"limit the access key {KeyOf(id, result)}: "
                + $"{RateOf(limits.RequestsPerSecond)} requests/s, {RateOf(limits.BytesPerSecond)} bytes/s",
            (nameof(IDrainGrain.SetDrainedAsync), [string node, bool isDrained]) =>
                isDrained ? $"drain {node}" : $"end the drain of {node}",
            (nameof(IClusterScrubGrain.RequestScrubAsync), [var node]) => $"scrub {node ?? "all nodes"}",
            (nameof(IRepairGrain.StartAsync), [null, null]) => RepairAll,
            (nameof(IRepairGrain.StartAsync), [var range, var node]) =>
                $"repair {(range is null ? "all ranges" : $"range {range}")} on {node ?? "all nodes"}",
            (nameof(IRepairGrain.SetPausedAsync), [bool isPaused]) => isPaused ? "pause anti-entropy" : "resume anti-entropy",
            ("SetPaceAsync", [var percent]) => $"set the pace to {(percent is null ? "its default" : $"{percent} %")}",
            (nameof(IBackupGrain.CompleteAsync), _) => "complete a backup",
            (_, [BackupRecords] or [RestoreStep.Store, _]) => Restore,
            (_, [RestoreStep.Replace, BackupRecords body]) => $"{Replace} '{ReplaceRequest.ReadHead(body.Value.AsSpan())?.Bucket}'",
            (_, [RestoreStep.Access, _]) =>
                $"restore access keys from a backup. {string.Join(' ', (result as RestoreReceipt)?.Notes ?? [])}".TrimEnd(),
            (_, [LinkRequest { Action: not (LinkAction.List or LinkAction.Verify) } link]) =>
                $"{EnumText.Of(link.Action)} the {(link.Action == LinkAction.Promote ? "copy" : "link")} '{link.Name}'"
                + (link.Buckets.IsDefaultOrEmpty ? "" : $" of {string.Join(", ", link.Buckets)}") + HostsOf(link.Target.Urls),
            (_, [ImmutableArray<RingChange> { IsDefault: false } changes]) =>
                $"stage the plan {(result as RingPlanReply)?.Plans.FirstOrDefault()?.Plan.Id}: "
                + string.Join(", ", changes.Select(TextOf)),
            (nameof(IPlanGrain.CommitAsync), [string id]) => $"commit the plan {id}",
            (nameof(IRecoveryGrain.CommitAtRiskAsync), [string id, ImmutableArray<string> { IsDefault: false } dead]) =>
                $"commit the plan {id}, at the risk of giving up {string.Join(", ", dead)}",
            (nameof(IPlanGrain.CancelAsync), [string id]) => $"cancel the plan {id}",
            (nameof(IRecoveryGrain.RecoverAsync), [ImmutableArray<string> { IsDefaultOrEmpty: false } dead]) =>
                $"recover without {string.Join(", ", dead)}",
            _ => null,
        };
    }

    /// <summary>True if it was done, false if it may have been, null if nothing has changed.</summary>
    private static bool? OutcomeOf(object? result) => result switch
    {
        RequestError { Code: KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded, Outcome: not FailureOutcome.NotDone } => false,
        RequestError => null,
        ChangedBucket { Result.Error: null } changed when changed.Former == changed.Result.Properties => null,
        ChangedBucket changed => OutcomeOf(changed.Result),
        BucketResult bucket => OutcomeOf(bucket.Error),
        DeletionsResult deletions => OutcomeOf(deletions.Error),
        RestoreReceipt receipt => OutcomeOf(receipt.Error),
        LinkReply link => OutcomeOf(link.Error),
        AccessReply { Refusal: null, IsUnknown: false } access => OutcomeOf(access.Error),
        AccessReply or RepairStarted { Refusal: not null } or RecoveryReply { Refusal: not null } => null,
        RingPlanReply { Refusal: not null } or RingPlanReply { IsUnknown: true } => null,
        DrainReply { Status: DrainStatus.UnknownNode or DrainStatus.Refused } => null,
        DrainReply drain => drain.Status == DrainStatus.Done,
        RepairStarted { Exchanges: 0, Unreached.IsEmpty: false } => null,
        RepairStarted repair => repair.Unreached.IsEmpty,
        ImmutableArray<NodeScrubAnswer> nodes => nodes.All(static each => each.Failure is not null)
            ? null
            : nodes.All(static each => each.Failure is null),
        ImmutableArray<NodeRepairStatus> nodes => nodes.All(static each => each.Failure is null),
        // The nodes that did not take a pace.
        ImmutableArray<string> missed => missed.IsEmpty,
        _ => true,
    };

    private static string PropertiesOf(object? result) =>
        (result as BucketResult ?? (result as ChangedBucket)?.Result)?.Properties is not { } bucket ? "" : string.Concat(
            $": n={bucket.N} r={bucket.R} w={bucket.W} conflict={EnumText.Of(bucket.Conflict)}",
            $" consistency={EnumText.Of(bucket.Consistency)}",
            bucket.Type is { } type ? $" type={EnumText.Of(type)}" : "", bucket.Ttl is { } ttl ? $" ttl={TtlText.Of(ttl)}" : "",
            bucket.Changes ? " changes=true" : "", bucket.QuotaBytes is { } quota ? $" quota={quota}" : "",
            bucket.Evicts ? " evict=true" : "", bucket.PartitionBy is { } separator ? $" partitionBy={separator}" : "");

    private static string GrantsOf(AccessKey key) => key.Grants.IsDefault ? "" : string.Join(
        "; ", key.Grants.Select(static grant => $"{grant.Rights.ToString().ToLowerInvariant()} {grant.Buckets ?? "the cluster"}"));

    private static string TextOf(RingChange change) => $"{EnumText.Of(change.Kind)} {change.Node}"
        + (change.By is null ? "" : $" by {change.By}") + (change.Weight is null ? "" : $" weight={change.Weight}");

    /// <summary>The rest of a URL may hold a secret.</summary>
    private static string HostsOf(ImmutableArray<string> urls) => urls.IsDefaultOrEmpty
        ? ""
        : $" to {string.Join(", ", urls.Select(static url => Uri.TryCreate(url, UriKind.Absolute, out var uri) ? uri.Authority : "?"))}";

    private static string KeyOf(string id, object? result) => result is AccessReply { Keys: [var key] } ? $"'{key.Name}' ({id})" : id;

    private static string RateOf(long? limit) => limit is null ? "unlimited" : $"{limit}";

    private Task RecordAsync(Requester who, string action, bool isSure)
    {
        lock (_lock)
        {
            if (action is Restore or RepairAll || action.StartsWith(Replace, StringComparison.Ordinal))
            {
                var goesOn = _repeated is { } last && (last.Who, last.Action) == (who, action) && (last.IsSure || !isSure)
                    && time.GetElapsedTime(last.At) < RepeatPause;
                _repeated = (who, action, time.GetTimestamp(), isSure || (goesOn && _repeated!.Value.IsSure));
                if (goesOn) return Task.CompletedTask;
            }
        }

        return trail.RecordAsync(who, action, isSure);
    }
}
