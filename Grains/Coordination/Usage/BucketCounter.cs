using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;
using OrleansKv.Usage;

namespace OrleansKv.Coordination.Usage;

/// <summary>
/// Counts buckets over the cluster. One home replica answers for each key range, so copies, hints and ranges that are still being filled
/// do not count. For the turns of a grain.
/// </summary>
internal sealed class BucketCounter(Peers peers, BucketLookup lookup, ILogger<BucketCounter> logger)
{
    public async ValueTask<UsageResult> CountAsync(IEnumerable<string> buckets)
    {
        var names = buckets.Distinct().ToList();
        if (names.Select(static name => RequestRules.CheckBucket(name)).FirstOrDefault(static each => each is not null) is { } refusal)
            return new(refusal, []);
        if (!await Waits.EndsWithinAsync(peers.Catalog.Known, peers.Options.ReplicaTimeout, peers.Time))
            return new(ClusterCatalog.NotKnown, []);
        var deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout;
        foreach (var name in names)
            if ((await lookup.FindTrustedAsync(name, deadline)).Error is { } doubt) return new(doubt, []);
        var counted = await Task.WhenAll(names.GroupBy(name => lookup.PropertiesOf(name).N, (n, same) => CountAsync([.. same], n)));
        return new(null, [.. counted.SelectMany(static some => some).OrderBy(static each => each.Bucket, StringComparer.Ordinal)]);
    }

    /// <summary>The nodes that are worth asking.</summary>
    public HashSet<string> FindNodes() => [.. peers.Ring.Snapshot.Nodes.Where(node => node == peers.Node || peers.IsReachable(node))];

    private async Task<IEnumerable<BucketUsage>> CountAsync(ImmutableArray<string> buckets, int n)
    {
        var (keys, bytes) = (new long[buckets.Length], new long[buckets.Length]);
        var (nodes, open) = (FindNodes(), Enumerable.Range(0, peers.Ring.Snapshot.KeyRanges).ToHashSet());
        var asked = new HashSet<(string Node, int Range)>();
        while (open.GroupBy(NextNodeOf).Where(static ranges => ranges.Key is not null).ToList() is { Count: > 0 } round)
            await Task.WhenAll(round.Select(ranges => AskAsync(ranges.Key!, [.. ranges])));
        return buckets.Select((name, i) => new BucketUsage(name, keys[i], bytes[i], lookup.PropertiesOf(name).QuotaBytes, open.Count > 0));

        // While a range moves, its nodes may be a phase ahead of this one, so those of both lists are tried.
        string? NextNodeOf(int range) =>
            peers.Ring.Snapshot.LayoutOf(range).WriteHomes(n).OrderBy(node => peers.StandingOf(node).IsLate())
                .FirstOrDefault(node => nodes.Contains(node) && asked.Add((node, range)));

        async Task AskAsync(string node, ImmutableArray<int> ranges)
        {
            var answers = await peers.AskAllAsync(
                [node], (INodeUsageGrain grain) => grain.SumAsync(buckets, n, ranges), peers.Options.ReplicaTimeout,
                (_, exception) => logger.NotCounted(node, exception.Reason()));
            if (!answers.TryGetValue(node, out var sums))
            {
                nodes.Remove(node);
                return;
            }

            open.ExceptWith(sums.Ranges);
            for (var i = 0; i < keys.Length; i++) (keys[i], bytes[i]) = (keys[i] + sums.Keys[i], bytes[i] + sums.Bytes[i]);
        }
    }
}

/// <summary>Log messages of counting: event ids 1780 to 1789.</summary>
internal static partial class UsageLog
{
    [LoggerMessage(1780, LogLevel.Debug, "Node {Node} did not count its keys: {Reason}")]
    public static partial void NotCounted(this ILogger logger, string node, string reason);

    [LoggerMessage(1781, LogLevel.Debug, "Node {Node} did not evict: {Reason}")]
    public static partial void NotEvicted(this ILogger logger, string node, string reason);
}
