using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Replication;

namespace OrleansKv.Services.Replication;

/// <summary>Reads and writes the properties of buckets at both ends of a link.</summary>
internal sealed class LinkedBuckets(
    Peers peers, BucketLookup lookup, NodeCatalog catalog, BucketChanges changes, BucketRequests requests, ReplicationSync sync)
{
    /// <summary>Changes when this cluster is rebuilt or restored. Null while it has no catalog.</summary>
    public string? History => catalog.State is { Version: > 0 } state ? state.Cluster + state.Branch : null;

    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    /// <summary>Whether two buckets merge versions alike. N, quorums and the ttl may differ.</summary>
    public static bool Match(BucketProperties left, BucketProperties right) => KindOf(left) == KindOf(right);

    /// <summary>The properties that somebody gave the bucket; null if it has none, or was dropped.</summary>
    public BucketProperties? FindOwn(string bucket) => catalog.FindWritten(bucket)?.Properties is { IsDropped: false } own ? own : null;

    public Task<BucketResult> ReadAsync(string bucket) => lookup.ReadAsync(bucket, Deadline);

    /// <exception cref="LinkFailedException">The properties are not known.</exception>
    public async Task<BucketProperties> FindAsync(string bucket)
    {
        var (error, properties) = await lookup.FindAsync(bucket, Deadline);
        return properties ?? throw new LinkFailedException(error!.Detail);
    }

    public ImmutableArray<Deletion> DeletionsOf(string bucket) => peers.Deletions.All.RemoveAll(each => each.Bucket != bucket);

    public LinkBatch BatchOf(BatchKind kind, ClusterLink link, string bucket, BucketProperties? properties) =>
        LinkBatch.Of(kind, link, properties) with
        {
            // Releases before 0.3.0 lowered the default to the size of a small cluster.
            HasDefaultN = properties?.N == lookup.Defaults.N || properties?.N == lookup.ReplicasOf(lookup.Defaults),
            History = History is { } history ? history + peers.Replication.CopyOf(bucket)?.Branch : null,
        };

    /// <summary>A batch for records and deletions. Without any, it asks whether the target still has what it was sent.</summary>
    public LinkBatch DataOf(ClusterLink link, Checkpoint at, WrittenBucket? bucket) =>
        BatchOf(BatchKind.Data, link, at.Bucket, bucket?.Properties) with
        {
            PropertiesWritten = bucket?.Written.Value ?? 0,
            Generation = at.Generation,
            TargetSince = at.TargetSince,
            SharedUpTo = at.SharedUpTo,
            KnownDeletions = [.. DeletionsOf(at.Bucket).Select(static each => each.Id)],
        };

    public async Task<RequestError?> SwitchFeedOnAsync(string bucket)
    {
        var (error, properties) = await ReadAsync(bucket);
        if (properties is not { Changes: false }) return error;
        var wanted = properties with { Changes = true };
        return await requests.ChangeAsync(bucket, new(wanted, BucketFields.Changes), Deadline) is { } changed
            ? changed.Result.Error
            : await WriteAsync(bucket, wanted);
    }

    /// <summary>Whether the bucket surely has neither properties nor keys, as after a drop. Null if the drop is about to finish.</summary>
    public async Task<bool?> IsUnusedAsync(string bucket) =>
        FindOwn(bucket) is not null || !peers.Ring.Snapshot.Nodes.All(peers.IsReachable) ? false
        : peers.Deletions.FindUnfinished((BucketLookup.ReservedBucket, bucket)) is not null ? null
        : await HasKeysAsync(bucket, needsAll: true) == false;

    /// <summary>Null if the absent nodes could form a write quorum. Tombstones of a linearizable bucket do not count.</summary>
    public async Task<bool?> HasKeysAsync(string bucket, bool needsAll = false)
    {
        var own = catalog.FindWritten(bucket)?.Properties ?? lookup.Defaults;
        var w = needsAll ? 1 : QuorumArithmetic.Resolve(own.W, lookup.ReplicasOf(own));
        var (hasKeys, absent) = await changes.FindKeysAsync(bucket, nodes => nodes.Count < w, Deadline);
        if (hasKeys && own.Consistency == Consistency.Linearizable)
        {
            var nodes = peers.Ring.Snapshot.Nodes;
            var answers = await sync.AskAsync(node => node.HasValuesAsync(bucket), peers.Options.RequestTimeout, nodes.Except(absent));
            (hasKeys, absent) = (answers.ContainsValue(true), [.. nodes.Except(answers.Keys)]);
        }

        return hasKeys ? true : absent.Count < w ? false : null;
    }

    /// <summary>The properties with which this cluster would take a source's records, or why it cannot.</summary>
    public async Task<BucketResult> PlanAsync(string bucket, BucketProperties source, bool hasDefaultN)
    {
        var read = await ReadAsync(bucket);
        if (read.Properties is not { } present) return read;
        var hasKeys = FindOwn(bucket) is not null || present.Consistency == Consistency.Linearizable ? true : await HasKeysAsync(bucket);
        if (hasKeys == true && !Match(present, source))
        {
            var reason = $"The bucket '{bucket}' has {KindOf(source)} at the source, but {KindOf(present)} at the target.";
            return new(LinkRules.Refused(reason), null);
        }

        if (FindOwn(bucket) is not null) return read;
        var nodes = peers.Ring.Snapshot.Ring.Members.Length;
        var n = hasKeys == false && !hasDefaultN ? Math.Min(source.N, Math.Max(nodes, lookup.Defaults.N)) : present.N;
        var takesQuorums = n == source.N && BucketRules.CheckCounts(source.R, source.W, nodes) is null;
        var (r, w) = takesQuorums ? (source.R, source.W) : (QuorumSize.Quorum, QuorumSize.Quorum);
        var planned = new BucketProperties(n, r, w, source.Conflict, source.Consistency, source.Ttl)
        {
            Type = source.Type,
            PartitionBy = source.PartitionBy,
            Changes = present.Changes,
            QuotaBytes = present.QuotaBytes,
            Evicts = present.Evicts && source.Conflict != ConflictPolicy.Merge,
        };
        return changes.Check(planned, present) is { } unfit
            ? new(LinkRules.Refused($"The bucket '{bucket}' does not fit the target: {unfit}"), null)
            : new(null, planned);
    }

    public async Task<RequestError?> WriteAsync(string bucket, BucketProperties properties) =>
        (await changes.WriteAsync(bucket, properties, Deadline)).Error;

    private static string KindOf(BucketProperties bucket) =>
        MergeRuleOf(bucket) + (bucket.PartitionBy is { } separator ? $" and partitionBy '{separator}'" : "");

    private static string MergeRuleOf(BucketProperties bucket) =>
        bucket.Consistency == Consistency.Linearizable ? "consistency 'linearizable'"
        : bucket.Type is { } type ? $"type '{EnumText.Of(type)}'"
        : $"conflict '{EnumText.Of(bucket.Conflict)}'";
}
