using System.Collections.Concurrent;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Buckets;

/// <summary>Caches bucket properties, for calls that can also do without them.</summary>
internal sealed class RecentBuckets(IKvClient client, TimeProvider time)
{
    private const int Capacity = 10_000;

    /// <summary>A change of properties may take as long to reach all nodes.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, (BucketProperties? Properties, long At)> _known = new(StringComparer.Ordinal);

    /// <summary>If the cluster does not answer in time, returns the last known properties, or null.</summary>
    public async ValueTask<BucketProperties?> FindAsync(string bucket, CancellationToken cancellationToken)
    {
        if (_known.TryGetValue(bucket, out var known))
        {
            if (time.GetElapsedTime(known.At) < MaxAge) return known.Properties;
            // Other callers go on with the old properties meanwhile.
            _known.TryUpdate(bucket, (known.Properties, time.GetTimestamp()), known);
        }
        using var timer = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            return Note(bucket, await client.GetBucketAsync(bucket, either.Token));
        }
        catch (Exception exception) when (exception is KvException failure
            ? KvErrors.MayPassLater(failure.Status)
            : exception is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            // The properties are on other replicas than the caller's key, which may well be available.
            return _known.GetOrAdd(bucket, (null, time.GetTimestamp())).Properties;
        }
    }

    public void Forget(string bucket) => _known.TryRemove(bucket, out _);

    public BucketProperties Note(string bucket, BucketProperties properties)
    {
        if (_known.Count >= Capacity) _known.Clear();
        (client as KvClientBase)?.Buckets.NoteSeparator(bucket, properties.PartitionBy);
        _known[bucket] = (properties, time.GetTimestamp());
        return properties;
    }
}
