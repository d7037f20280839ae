using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using OrleansKv.Access.Clients;
using OrleansKv.AntiEntropy;
using OrleansKv.Configuration;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Pinning;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Backup;

/// <summary>Stores what a backup has, by the calls that repair uses.</summary>
[StatelessWorker, Reentrant, GrainDirectory(PinnedPlacement.Directory)]
public sealed class RestoreGrain(IServiceProvider services) : Grain, IRestoreGrain, IOpenToClients
{
    /// <summary>As long as replicas may take for a call: nobody waits for an answer here but the restore.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly WorkUnderWay _requests = services.GetRequiredService<WorkUnderWay>();
    private readonly BucketLookup _buckets = services.GetRequiredService<BucketLookup>();
    private readonly RequestRunner _runner = services.GetRequiredService<RequestRunner>();

    /// <inheritdoc/>
    public async ValueTask<RequestError?> RestoreAsync(BackupRecords records)
    {
        if (!LooseRecords.TryRead(records.Value.AsSpan(), out var sets)) return RequestRules.Invalid("The body is not a sequence of whole records.");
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
        if (CellNames.IsBucket(key.Bucket)) return Cells.Check(key, set);
        if (key.Bucket != BucketLookup.ReservedBucket) return RequestRules.Check(key);
        if (RequestRules.CheckBucket(key.Key) is { } refusal) return refusal;
        var reason = set.Siblings.Select(sibling => CheckProperties(sibling.Content)).FirstOrDefault(static reason => reason is not null);
        return reason is null ? null : RequestRules.Invalid($"The bucket '{key.Key}' cannot be restored to this cluster: {reason}");
    }

    private string? CheckProperties(ValueContent content)
    {
        try
        {
            var properties = BucketDocument.Read(content.Value.AsSpan());
            return BucketRules.Check(properties, _peers.Replicas.Ring.Ring.Members.Length, _peers.Options.MaxTtl);
        }
        catch (JsonException exception)
        {
            return exception.Message;
        }
    }

    private async Task<RequestError?> StoreAsync(List<KeyVersions> sets)
    {
        var merges = new Dictionary<KeyRangeId, List<MergeCommand>>();
        foreach (var (key, set) in sets)
        {
            var bucket = await _buckets.FindAsync(key.Bucket, Deadline);
            if (bucket.Properties is not { } properties) return bucket.Error;
            var table = _peers.Replicas;
            var range = KeySpace.RangeOf(key.Bucket, key.Key, table.Ring.KeyRanges);
            var merge = new MergeCommand(key, set, properties.Conflict, table.Ring.VersionOf(range));
            foreach (var home in table.HomeReplicas(range, properties.N).Concat(table.OtherHomeReplicas(range, properties.N)))
            {
                var id = new KeyRangeId(range, home.Node);
                if (!merges.TryGetValue(id, out var commands)) merges.Add(id, commands = []);
                commands.Add(merge);
            }
        }

        var refusals = await Task.WhenAll(merges.Select(of => StoreAsync(of.Key, [.. of.Value])));
        if (refusals.FirstOrDefault(static refusal => refusal is not null) is { } first) return first;
        foreach (var (key, _) in sets.Where(static held => held.Key.Bucket == BucketLookup.ReservedBucket))
            if (await _buckets.TakeRestoredAsync(key.Key, Deadline) is { } error) return error;
        return null;
    }

    private async Task<RequestError?> StoreAsync(KeyRangeId replica, ImmutableArray<MergeCommand> merges)
    {
        if (_peers.Nodes.IsDown(replica.Node)) return NotStored("it is down");
        try
        {
            var storing = GrainFactory.Replica<IReplicaExchangeGrain>(replica.Range, replica.Node).RepairAsync(merges).AsTask();
            var reply = await storing.WaitAsync(CallTimeout, _peers.Time);
            return reply.Refusal switch
            {
                WriteStatus.Stored => null,
                WriteStatus.StoreFull => new RequestError(KvErrorCode.StoreFull, $"Node {replica.Node} has no disk space left."),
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
