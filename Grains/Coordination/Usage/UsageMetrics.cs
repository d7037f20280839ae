using System.Diagnostics.Metrics;
using System.Runtime.InteropServices;
using OrleansKv.Admission.Load;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Storage.Index;
using OrleansKv.Usage;

namespace OrleansKv.Coordination.Usage;

internal static class UsageMetrics
{
    public static readonly NodeSources<BucketShares> Nodes = new();

    public static readonly KnownCounter Evicted = new(
        KvMetrics.Meter, "kv.evicted", "{key}", "Keys that were made to expire early, because their bucket had reached its quota.");

    static UsageMetrics()
    {
        Show("kv.bucket.keys", "{key}", "The node's share of a bucket's keys. The sum counts each key once.", static each => each.Keys);
        Show("kv.bucket.size", "By", "The node's share of a bucket's bytes. The sum counts each key once.", static each => each.Bytes);
        Show("kv.bucket.quota", "By", "A bucket's quota for the whole cluster; 0 for none.", static each => each.Quota ?? 0);
    }

    private static void Show(string name, string unit, string description, Func<BucketUsage, long> figure) =>
        KvMetrics.Meter.CreateObservableGauge(
            name,
            () => Nodes.Measure((node, shares) => shares.Read()
                .Select(each => new Measurement<long>(figure(each), KvMetrics.Of(node), new("kv.bucket", each.Bucket)))),
            unit, description);
}

/// <summary>What the buckets hold in the key ranges of which this node is the first reachable home replica.</summary>
internal sealed class BucketShares(Peers peers, NodeIndex index, BucketLookup lookup, BucketCounter counter)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>So many buckets have a series of their own. Clients can create any number.</summary>
    public const int MaxNamed = 100;

    /// <summary>Stands for all other buckets. No bucket can have this name.</summary>
    public const string Others = "$other";

    /// <summary>The gauges of one scrape share a reading.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(200);

    private Tuple<List<BucketUsage>, long>? _last;

    /// <summary>The store is open only while the silo runs.</summary>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(BucketShares), ServiceLifecycleStage.Active, _ => Task.FromResult(UsageMetrics.Nodes.Add(peers.Node, this)), _ =>
        {
            Dispose();
            return Task.CompletedTask;
        });

    public void Dispose() => UsageMetrics.Nodes.Remove(this);

    /// <summary>The largest buckets, and then the sum of the others.</summary>
    public List<BucketUsage> Read()
    {
        if (_last is var (read, at) && peers.Time.GetElapsedTime(at) < MaxAge) return read;
        var all = Sum().OrderByDescending(static each => each.Bytes).ThenBy(static each => each.Bucket, StringComparer.Ordinal).ToList();
        var rest = all[Math.Min(MaxNamed, all.Count)..];
        var others = new BucketUsage(Others, rest.Sum(static each => each.Keys), rest.Sum(static each => each.Bytes), null, Partial: true);
        return (_last = new([.. all.Take(MaxNamed), others], peers.Time.GetTimestamp())).Item1;
    }

    private IEnumerable<BucketUsage> Sum()
    {
        var (ring, nodes) = (peers.Ring.Snapshot, counter.FindNodes());
        var sums = new Dictionary<string, (long Keys, long Bytes)>(StringComparer.Ordinal);
        foreach (var range in index.Current.Ranges.Where(range => range.Range < ring.KeyRanges))
        {
            var (place, first) = ring.LayoutOf(range.Range).ReadList.Index().FirstOrDefault(home => nodes.Contains(home.Item));
            if (first != peers.Node) continue;
            foreach (var (stored, totals) in range.Buckets)
            {
                if (place > 0 && place >= lookup.PropertiesOf(stored).N) continue;
                var (keys, bytes) = NodeUsageGrain.LiveOf(stored, totals);
                ref var sum = ref CollectionsMarshal.GetValueRefOrAddDefault(sums, stored, out _);
                sum = (sum.Keys + keys, sum.Bytes + bytes);
            }
        }

        return from sum in sums
               let bucket = CellNames.OwnerOf(sum.Key)
               let properties = lookup.PropertiesOf(bucket)
               where !bucket.StartsWith('$') && NodeUsageGrain.StoredNameOf(bucket, properties) == sum.Key
               select new BucketUsage(bucket, sum.Value.Keys, sum.Value.Bytes, properties.QuotaBytes, Partial: true);
    }
}
