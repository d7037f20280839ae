using System.Collections.Concurrent;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Buckets;

/// <summary>Which buckets are linearizable, as far as answers have shown. That never changes once a bucket has keys.</summary>
internal sealed class BucketKinds
{
    private const int Capacity = 10_000;

    private readonly ConcurrentDictionary<string, bool> _known = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> _separators = new(StringComparer.Ordinal);

    /// <summary>Keeps n, the time to live, the change feed, the quota, eviction and partitions.</summary>
    public static BucketProperties AsLinearizable(BucketProperties found) =>
        new(found.N, QuorumSize.Quorum, QuorumSize.Quorum, KvConflict.LastWriteWins, Consistency.Linearizable, found.Ttl)
        {
            Changes = found.Changes,
            QuotaBytes = found.QuotaBytes,
            Evicts = found.Evicts,
            PartitionBy = found.PartitionBy,
        };

    /// <summary>Throws if the bucket evicts.</summary>
    public static BucketProperties RequireKept(BucketProperties found, string bucket, string use) => found.Evicts
        ? throw new KvException(
            KvCodes.BucketInUse, $"The bucket '{bucket}' evicts, so it cannot keep {use}. Set the option Bucket to another name.")
        : found;

    /// <summary>Throws unless the bucket is linearizable.</summary>
    public static async Task RequireLinearizableAsync(IKvClient client, string bucket, string user, CancellationToken cancellationToken)
    {
        var kinds = (client as KvClientBase)?.Buckets;
        if (kinds?.IsLinearizable(bucket) is true) return;
        var properties = await client.GetBucketAsync(bucket, cancellationToken);
        kinds?.Note(bucket, properties);
        if (properties.Consistency == Consistency.Linearizable) return;
        var type = properties.Type is { } known ? $", with the type '{EnumText.Of(known)}'" : "";
        throw KvErrors.Invalid(
            $"{user} needs a linearizable bucket, and '{bucket}' is {EnumText.Of(properties.Consistency)}{type}. "
            + "Make one before its first write: kv bucket NAME consistency=linearizable");
    }

    /// <summary>Null if no answer has shown it.</summary>
    public bool? IsLinearizable(string bucket) => _known.TryGetValue(bucket, out var known) ? known : null;

    /// <summary>Null if the bucket has no partitions, or no answer has shown them. A wrong guess costs a request one hop.</summary>
    public string? SeparatorOf(string bucket) => _separators.TryGetValue(bucket, out var separator) ? separator : null;

    public void NoteSeparator(string bucket, string? separator)
    {
        if (separator == SeparatorOf(bucket)) return;
        if (_separators.Count >= Capacity) _separators.Clear();
        if (separator is null) _separators.TryRemove(bucket, out _);
        else _separators[bucket] = separator;
    }

    public void Note(string bucket, object? answer)
    {
        bool? shown = answer switch
        {
            KvGetResult { Revision: not null } or KvWriteResult { Revision: not null } => true,
            BucketProperties { Consistency: Consistency.Linearizable } => true,
            KvGetResult { Context: not null } or KvWriteResult { Context: not null } => false,
            _ => null,
        };
        if (shown is null || shown == IsLinearizable(bucket)) return;
        if (_known.Count >= Capacity) _known.Clear();
        _known[bucket] = shown.Value;
    }
}
