using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Access.Clients;
using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Configuration;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Transfer;
using OrleansKv.Versioning;

namespace OrleansKv.Backup;

/// <summary>Stores what a backup has, by the calls that repair uses.</summary>
public sealed class RestoreGrain(IServiceProvider services) : WorkerGrain, IRestoreGrain, IOpenToClients
{
    private const int RegistersAtOnce = 128;
    private const int BucketsAtOnce = 32;

    /// <summary>As long as replicas may take for a call: nobody waits for an answer here but the restore.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A slow pace must not make the request time out.</summary>
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(3);

    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly RestoreActivity _activity = services.GetRequiredService<RestoreActivity>();
    private readonly WorkUnderWay _requests = services.GetRequiredService<WorkUnderWay>();
    private readonly BucketLookup _buckets = services.GetRequiredService<BucketLookup>();
    private readonly BucketChanges _changes = services.GetRequiredService<BucketChanges>();
    private readonly Registers _registers = services.GetRequiredService<Registers>();
    private readonly RequestRunner _runner = services.GetRequiredService<RequestRunner>();

    /// <inheritdoc/>
    public async ValueTask<RequestError?> RestoreAsync(BackupRecords records)
    {
        _activity.Note();
        if (!LooseRecords.TryRead(records.Value.AsSpan(), out var sets)) return RequestRules.Invalid("The body is not a sequence of whole records.");
        // Promises belong to the key ranges of the cluster that made them.
        sets.RemoveAll(static held => RegisterRecords.IsInternal(held.Key.Bucket));
        foreach (var (key, set) in sets)
            if (Check(key, set) is { } refusal) return refusal;
        if (_runner.Enter(records.Value.Length) is { } overload) return overload;
        try
        {
            return await StoreAsync(sets);
        }
        finally
        {
            _requests.End(records.Value.Length);
        }
    }

    private DateTimeOffset Deadline => _peers.Time.GetUtcNow() + CallTimeout;

    private RequestError? Check(ObjectKey key, VersionSet set)
    {
        if (!set.Verify()) return RequestRules.Invalid("A value does not match its checksum.");
        if (set.IsRegister()) return RequestRules.Check(key) ?? CheckRegister(RegisterRecords.ProposalOf(set)!);
        if (CellNames.IsBucket(key.Bucket)) return Cells.Check(key, set);
        if (key.Bucket != BucketLookup.ReservedBucket) return RequestRules.Check(key);
        if (RequestRules.CheckBucket(key.Key) is { } refusal) return refusal;
        if (set.Siblings.IsEmpty) return RequestRules.Invalid($"The record of the bucket '{key.Key}' has no properties.");
        var reason = set.Siblings.Select(sibling => CheckProperties(sibling.Content)).FirstOrDefault(static reason => reason is not null);
        return reason is null ? null : RequestRules.Invalid($"The bucket '{key.Key}' cannot be restored to this cluster: {reason}");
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

    private string? CheckProperties(ValueContent content)
    {
        try
        {
            var properties = BucketDocument.Read(content.Value.AsSpan());
            // A small cluster must take its own backup, with the N of its Redis databases.
            var least = properties.Consistency == Consistency.Linearizable ? _changes.OfDatabase.N : 0;
            return BucketRules.Check(properties, Math.Max(least, _peers.Replicas.Ring.Ring.Members.Length), _peers.Options.MaxTtl);
        }
        catch (JsonException exception)
        {
            return exception.Message;
        }
    }

    private async Task<RequestError?> StoreAsync(List<KeyVersions> sets)
    {
        foreach (var some in sets.Where(IsProperties).Chunk(BucketsAtOnce))
            if (Array.Find(await Task.WhenAll(some.Select(SetAsync)), static each => each.Error is not null) is { } bad) return bad.Error;
        sets.RemoveAll(IsProperties);
        var merges = new List<(KeyRangeId Replica, MergeCommand Merge)>();
        var registers = new List<(ObjectKey Key, int N, RegisterOperation Restore)>();
        foreach (var (key, set) in sets)
        {
            var bucket = await _buckets.FindAsync(key.Bucket, Deadline);
            if (bucket.Properties is not { } properties) return bucket.Error;
            if (set.IsRegister() != (properties.Consistency == Consistency.Linearizable))
                return RequestRules.Invalid($"The bucket '{key.Bucket}' is linearizable in only one of the backup and this cluster.");
            if (RegisterRecords.ProposalOf(set) is { } record)
            {
                registers.Add((key, properties.N, new RegisterOperation(RegisterAction.Restore) { Restored = record }));
                continue;
            }
            var table = _peers.Replicas;
            var range = KeySpace.RangeOf(key.Bucket, key.Key, table.Ring.KeyRanges);
            var merge = new MergeCommand(key, _peers.Deletions.Revive(key, set), properties.Conflict, table.Ring.VersionOf(range))
            {
                RepairTicket = RecordChannel.PacedTicket,
            };
            foreach (var home in table.HomeReplicas(range, properties.N).Concat(table.OtherHomeReplicas(range, properties.N)))
                merges.Add((new KeyRangeId(range, home.Node), merge));
        }

        foreach (var some in registers.Chunk(RegistersAtOnce))
        {
            var results = await Task.WhenAll(some.Select(each => _registers.RunAsync(each.Key, each.N, each.Restore, Deadline)));
            if (results.FirstOrDefault(static result => result.Error is not null).Error is { } failure) return failure;
        }
        var refusals = await Task.WhenAll(
            merges.GroupBy(static each => each.Replica, static each => each.Merge, (replica, all) => StoreAsync(replica, [.. all])));
        return refusals.FirstOrDefault(static refusal => refusal is not null);

        static bool IsProperties(KeyVersions held) => held.Key.Bucket == BucketLookup.ReservedBucket;
    }

    /// <summary>Later properties stay, unless a drop has left them or a Redis listener has created them.</summary>
    private Task<BucketResult> SetAsync(KeyVersions held)
    {
        var version = held.Set.Siblings.MaxBy(static each => each.Written.Value)!;
        var (wanted, written) = (BucketDocument.Read(version.Content.Value.AsSpan()), version.Written.Value);
        return _changes.SetAsync(held.Key.Key, wanted, entry => Stays(entry.Properties!, entry.Written > written), Deadline, written);

        bool Stays(BucketProperties present, bool isLater) => wanted.Kind().IsLinearizable
            ? isLater && present.Kind() == wanted.Kind() && !present.IsDropped && present != _changes.OfDatabase
            : isLater || present.Kind().IsLinearizable;
    }

    private async Task<RequestError?> StoreAsync(KeyRangeId replica, ImmutableArray<MergeCommand> merges)
    {
        if (_peers.Nodes.IsDown(replica.Node)) return NotStored("it is down");
        var (channel, failure) = (_peers.ChannelTo(replica.Range, replica.Node), "");
        var reply = await Fallible.TryAsync(() => channel.StoreAsync(merges, CallTimeout), reason => failure = reason);
        if (reply is null) return NotStored(failure);
        if (reply.Cost is { Rest: var rest }) await Task.Delay(rest < LongestRest ? rest : LongestRest, _peers.Time);
        return reply.Refusal switch
        {
            WriteStatus.Stored => null,
            WriteStatus.StoreFull => new RequestError(KvErrorCode.StoreFull, $"Node {replica.Node} has no disk space left."),
            WriteStatus.MemoryFull => new RequestError(KvErrorCode.StoreFull, $"Node {replica.Node} has no memory left for new keys."),
            WriteStatus.StoreOverloaded => new RequestError(
                KvErrorCode.Overloaded, $"Too much waits for the disk of node {replica.Node}."),
            var other => NotStored(other.ToString()),
        };

        RequestError NotStored(string reason) => new(KvErrorCode.QuorumNotMet, $"Node {replica.Node} has not stored all: {reason}");
    }
}
