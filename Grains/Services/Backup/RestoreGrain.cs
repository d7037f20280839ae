using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using OrleansKv.Access.Clients;
using OrleansKv.AntiEntropy;
using OrleansKv.Configuration;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Telemetry;
using OrleansKv.Transfer;
using OrleansKv.Versioning;

namespace OrleansKv.Backup;

/// <summary>Stores what a backup has, by the calls that repair uses.</summary>
[StatelessWorker, Reentrant, GrainDirectory(PinnedPlacement.Directory), KeepAlive]
public sealed class RestoreGrain(IServiceProvider services) : Grain, IRestoreGrain, IOpenToClients
{
    private const int RegistersAtOnce = 128;

    /// <summary>As long as replicas may take for a call: nobody waits for an answer here but the restore.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A slow pace must not make the request time out.</summary>
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(3);

    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly RecordChannels _channels = services.GetRequiredService<RecordChannels>();
    private readonly RestoreActivity _activity = services.GetRequiredService<RestoreActivity>();
    private readonly WorkUnderWay _requests = services.GetRequiredService<WorkUnderWay>();
    private readonly BucketLookup _buckets = services.GetRequiredService<BucketLookup>();
    private readonly BucketDecisions _decisions = services.GetRequiredService<BucketDecisions>();
    private readonly Registers _registers = services.GetRequiredService<Registers>();
    private readonly RequestRunner _runner = services.GetRequiredService<RequestRunner>();
    private readonly ExpirySupport _expiry = services.GetRequiredService<ExpirySupport>();

    /// <inheritdoc/>
    public async ValueTask<RequestError?> RestoreAsync(BackupRecords records)
    {
        _activity.Note();
        if (!LooseRecords.TryRead(records.Value.AsSpan(), out var sets)) return RequestRules.Invalid("The body is not a sequence of whole records.");
        // Promises belong to the key ranges of the cluster that made them.
        sets.RemoveAll(static held => RegisterRecords.IsInternal(held.Key.Bucket));
        foreach (var (key, set) in sets)
            if (Check(key, set) is { } refusal) return refusal;
        if (sets.Exists(UsesExpiry) && await _expiry.CheckAsync(Deadline) is { } unsupported) return unsupported;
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

    private static bool UsesExpiry(KeyVersions held) => held.Set.Siblings.Any(version => held.Key.Bucket == BucketLookup.ReservedBucket
        ? BucketDocument.Read(version.Content.Value.AsSpan()) is { Type: not null, Ttl: not null }
        : CellNames.IsBucket(held.Key.Bucket) && CellExpiry.IsIn(version.Content));

    private RequestError? Check(ObjectKey key, VersionSet set)
    {
        if (!set.Verify()) return RequestRules.Invalid("A value does not match its checksum.");
        if (set.IsRegister()) return RequestRules.Check(key) ?? CheckRegister(RegisterRecords.ProposalOf(set)!);
        if (CellNames.IsBucket(key.Bucket)) return Cells.Check(key, set);
        if (key.Bucket != BucketLookup.ReservedBucket) return RequestRules.Check(key);
        if (RequestRules.CheckBucket(key.Key) is { } refusal) return refusal;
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
            var least = properties.Consistency == Consistency.Linearizable ? _decisions.OfDatabase.N : 0;
            return BucketRules.Check(properties, Math.Max(least, _peers.Replicas.Ring.Ring.Members.Length), _peers.Options.MaxTtl);
        }
        catch (JsonException exception)
        {
            return exception.Message;
        }
    }

    private async Task<RequestError?> StoreAsync(List<KeyVersions> sets)
    {
        var merges = new Dictionary<KeyRangeId, List<MergeCommand>>();
        var registers = new List<(ObjectKey Key, int N, RegisterOperation Restore)>();
        foreach (var (key, set) in sets)
        {
            var bucket = await _buckets.FindAsync(key.Bucket, Deadline);
            if (bucket.Properties is not { } properties) return bucket.Error;
            if (key.Bucket == BucketLookup.ReservedBucket && await DecideAsync(key.Key, set) is { } undecided) return undecided;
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
            {
                var id = new KeyRangeId(range, home.Node);
                if (!merges.TryGetValue(id, out var commands)) merges.Add(id, commands = []);
                commands.Add(merge);
            }
        }

        foreach (var some in registers.Chunk(RegistersAtOnce))
        {
            var results = await Task.WhenAll(some.Select(each => _registers.RunAsync(each.Key, each.N, each.Restore, Deadline)));
            if (results.FirstOrDefault(static result => result.Error is not null).Error is { } failure) return failure;
        }
        var refusals = await Task.WhenAll(merges.Select(of => StoreAsync(of.Key, [.. of.Value])));
        if (refusals.FirstOrDefault(static refusal => refusal is not null) is { } first) return first;
        foreach (var (key, _) in sets.Where(static held => held.Key.Bucket == BucketLookup.ReservedBucket))
            if (await _buckets.TakeRestoredAsync(key.Key, Deadline) is { } error) return error;
        return null;
    }

    /// <summary>A restored bucket becomes linearizable by the same decision as any other.</summary>
    private async Task<RequestError?> DecideAsync(string bucket, VersionSet documents)
    {
        var wanted = documents.Siblings.Select(static version => BucketDocument.Read(version.Content.Value.AsSpan()))
            .FirstOrDefault(static properties => properties.Consistency == Consistency.Linearizable);
        if (wanted is null) return null;
        if ((await _decisions.CreateAsync(bucket, wanted, Deadline) ?? _buckets.RefuseIfLinearizable(bucket, wanted)) is { } refusal)
            return refusal;
        // What a drop has left, or a Redis listener has created, is newer than the backup, and would win the merge.
        var (error, present) = await _buckets.ReadAsync(bucket, Deadline);
        var isReplaced = present is { IsDropped: true } || present == _decisions.OfDatabase;
        return isReplaced ? (await _buckets.WriteAsync(bucket, wanted, Deadline)).Error : error;
    }

    private async Task<RequestError?> StoreAsync(KeyRangeId replica, ImmutableArray<MergeCommand> merges)
    {
        if (_peers.Nodes.IsDown(replica.Node)) return NotStored("it is down");
        try
        {
            var reply = await _channels.Open(replica.Range, replica.Node).StoreAsync(merges, CallTimeout);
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
        }
        catch (Exception exception)
        {
            return NotStored(exception.Reason());
        }

        RequestError NotStored(string reason) => new(KvErrorCode.QuorumNotMet, $"Node {replica.Node} has not stored all: {reason}");
    }
}
