using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;
using OrleansKv.Usage;

namespace OrleansKv.Coordination.Usage;

/// <summary>Answers from the totals that the index has in memory, and counts for this node's quota checks.</summary>
internal sealed class NodeUsageGrain(
    Peers peers, NodeIndex index, RangeCompleteness completeness, BucketLookup lookup, BucketCounter counter) : PinnedGrain, INodeUsageGrain
{
    /// <summary>A partial count must not open a full bucket. But while a node stays dead, deletes must make room in the end.</summary>
    private static readonly TimeSpan WholeCountLife = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, (long Bytes, long At)> _wholeCounts = new(StringComparer.Ordinal);

    /// <summary>The buckets of the count that has not begun yet.</summary>
    private List<string>? _waiting;
    private Task<Dictionary<string, long>> _lastCount = Task.FromResult(new Dictionary<string, long>());

    /// <summary>The name under which the store has a bucket's data.</summary>
    public static string StoredNameOf(string bucket, BucketProperties properties) =>
        properties.Type is null ? bucket : CellNames.BucketOf(bucket);

    /// <summary>What users see of a stored bucket: no tombstones, and whole values in place of their cells.</summary>
    public static (long Keys, long Bytes) LiveOf(string stored, BucketTotals totals) =>
        (CellNames.IsBucket(stored) ? totals.Values : totals.Keys - totals.Tombstones - totals.Heads,
            totals.Bytes - totals.TombstoneBytes);

    /// <exception cref="IOException">The index cannot be read.</exception>
    public async ValueTask<RangeSums> SumAsync(ImmutableArray<string> buckets, int n, ImmutableArray<int> ranges)
    {
        var stored = buckets.Select(name => StoredNameOf(name, lookup.PropertiesOf(name))).ToArray();
        var kinds = buckets.Any(name => lookup.PropertiesOf(name).Consistency == Consistency.Linearizable)
            ? RecordKinds.All
            : RecordKinds.Plain;
        var (keys, bytes, counted) = (new long[stored.Length], new long[stored.Length], new List<int>());
        foreach (var range in ranges)
        {
            var held = await index.GetAsync(range);
            var layout = peers.Ring.Snapshot.LayoutOf(range);
            if (RangeLayout.PlaceIn(layout.ReadList, peers.Node) >= n || completeness.CompleteUpTo(range, layout.Version, kinds) < n)
                continue;
            counted.Add(range);
            for (var i = 0; i < stored.Length; i++)
            {
                var live = LiveOf(stored[i], held.TotalsOf(stored[i]));
                (keys[i], bytes[i]) = (keys[i] + live.Keys, bytes[i] + live.Bytes);
            }
        }

        return new([.. keys], [.. bytes], [.. counted]);
    }

    public async ValueTask<long> CountBytesAsync(string bucket)
    {
        if (_waiting is null) _lastCount = CountAfterAsync(_lastCount, _waiting = [bucket]);
        else _waiting.Add(bucket);
        return Math.Max((await _lastCount).GetValueOrDefault(bucket), _wholeCounts.GetValueOrDefault(bucket).Bytes);
    }

    private async Task<Dictionary<string, long>> CountAfterAsync(Task previous, List<string> buckets)
    {
        await previous.ConfigureAwait(Turns.InTurn);
        _waiting = null;
        var (counted, now) = ((await counter.CountAsync(buckets)).Buckets, peers.Time.GetTimestamp());
        foreach (var (name, whole) in _wholeCounts)
            if (peers.Time.GetElapsedTime(whole.At, now) > WholeCountLife) _wholeCounts.Remove(name);
        foreach (var usage in counted.Where(static each => !each.Partial)) _wholeCounts[usage.Bucket] = (usage.Bytes, now);
        return counted.ToDictionary(static each => each.Bucket, static each => each.Bytes);
    }
}
