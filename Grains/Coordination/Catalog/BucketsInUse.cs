using System.Collections.Concurrent;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Coordination.Catalog;

/// <summary>
/// Tells which buckets have keys, for a node whose catalog is in doubt: only an empty bucket can change its kind. Writes that a node has
/// taken alone since its start prove nothing, because it may have missed the change before them.
/// </summary>
internal sealed class BucketsInUse(Peers peers, INodeStore store, ILogger<ClusterCatalog> logger)
{
    private const int MaxBuckets = 10_000;
    private const int KeysPerRange = 16;

    private readonly ConcurrentDictionary<string, bool> _written = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (long At, Task<bool> Answer)> _asked = new(StringComparer.Ordinal);
    private readonly long _started = peers.Time.GetTimestamp();

    /// <summary>Notes that more than one node has taken a write to the bucket.</summary>
    public void NoteWritten(string bucket)
    {
        if (_written.ContainsKey(bucket)) return;
        if (_written.Count >= MaxBuckets) _written.Clear();
        _written[bucket] = true;
    }

    /// <summary>Whether one of the nodes has the bucket in use. Requests share an answer for a moment.</summary>
    public Task<bool> AskAsync(string bucket, ImmutableArray<string> nodes)
    {
        if (_asked.TryGetValue(bucket, out var last) && peers.Time.GetElapsedTime(last.At) < peers.Options.ReplicaTimeout)
            return last.Answer;
        if (_asked.Count >= MaxBuckets) _asked.Clear();
        return (_asked[bucket] = (peers.Time.GetTimestamp(), AskNowAsync(bucket, nodes))).Answer;
    }

    /// <summary>This node's own answer.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<bool> HasAsync(string bucket)
    {
        if (!await peers.HasOwnKeysAsync(store, bucket)) return false;
        if (_written.ContainsKey(bucket)) return true;
        var stored = peers.Catalog.Find(bucket)?.Properties?.Type is null ? bucket : CellNames.BucketOf(bucket);
        var started = peers.Time.GetUtcNow() - peers.Time.GetElapsedTime(_started);
        foreach (var range in await peers.ListOwnRangesAsync(store))
        {
            var versions = await (await peers.OpenOwnAsync(range)).SampleAsync(stored, KeysPerRange);
            if (!versions.Exists(each => each.Dot.Actor.Node != peers.Node || each.Written.Time < started)) continue;
            NoteWritten(bucket);
            return true;
        }

        return false;
    }

    private async Task<bool> AskNowAsync(string bucket, ImmutableArray<string> nodes)
    {
        var answers = await peers.AskAllAsync(
            nodes, (ICatalogGrain node) => node.IsInUseAsync(bucket), peers.Options.ReplicaTimeout,
            (node, exception) => logger.CatalogNotSynced(node, exception.Reason()));
        return answers.ContainsValue(true);
    }
}
