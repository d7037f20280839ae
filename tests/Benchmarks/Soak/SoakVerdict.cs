namespace OrleansKv.Benchmarks.Soak;

/// <summary>One line of a soak.</summary>
/// <param name="Minute">Since the load began.</param>
/// <param name="LiveKeys">Keys that were acknowledged and have not expired.</param>
/// <param name="FeedKeys">Keys written to the bucket with the feed so far.</param>
/// <param name="P99">Of the requests since the last sample, in milliseconds.</param>
internal sealed record SoakSample(double Minute, int LiveKeys, long FeedKeys, double P99, IReadOnlyList<NodeSample> Nodes);

/// <summary>A figure in the early and in the late window, and the bounds of the late one.</summary>
internal sealed record Trend(string Name, double Early, double Late, double Most, double Least = 0)
{
    public bool IsFlat => Late >= Least && Late <= Most;
}

/// <summary>Compares the first window after the warm-up with the last window of a soak.</summary>
internal static class SoakVerdict
{
    /// <summary>Counters and locks remember the ids of their operations for ten minutes, and are reaped some minutes later.</summary>
    public const int WarmUpMinutes = 15;

    /// <summary>A whole cycle of restarts, so that both windows see each node at every age.</summary>
    public const int WindowMinutes = 10;

    public const int LeastMinutes = WarmUpMinutes + (2 * WindowMinutes);
    public const int SamplesPerMinute = 3;

    /// <summary>Two writes, the expiry and the reaping of a session are an entry each.</summary>
    private const double JournalMiBPerKey = 4 * 40 / NodeSample.MiB;

    /// <summary>A node remembers the keys that its feed has served, in hash tables that double until they are full.</summary>
    private const double ServedMiBPerKey = 36 / NodeSample.MiB, ServedMiB = 11;

    /// <summary>The store's defaults: a newest segment, and half of the others dead. The rest is for the index.</summary>
    private const double SegmentMiB = 64, DiskPerLiveByte = 2, IndexMiB = 4;

    /// <summary>Empty if the soak is too short to judge.</summary>
    public static List<Trend> Judge(IReadOnlyList<SoakSample> samples, int minutes)
    {
        if (minutes < LeastMinutes) return [];
        var early = samples.Where(static sample => sample.Minute is > WarmUpMinutes and <= WarmUpMinutes + WindowMinutes).ToList();
        var late = samples.Where(sample => sample.Minute > minutes - WindowMinutes).ToList();
        var (due, fewest) = (WindowMinutes * SamplesPerMinute, Math.Min(early.Count, late.Count));
        if (fewest < due / 2) return [new("samples in a window", early.Count, fewest, due, due / 2.0)];

        var live = Both(static sample => sample.LiveKeys);
        var fed = Both(static sample => sample.FeedKeys);
        // Restarts and other programs only add latency. A store that slows down is slower in its best intervals too.
        var p99 = Both(static sample => sample.P99, 0.25);
        var served = Math.Min(ServedMiB, 2 * ServedMiBPerKey * fed.Late) - Math.Min(ServedMiB, ServedMiBPerKey * fed.Early);
        List<Trend> trends =
        [
            // With less live data, or none, flat figures would prove nothing.
            new("live keys", live.Early, live.Late, 1.1 * live.Early, Math.Max(1, 0.9 * live.Early)),
            new("p99 ms", p99.Early, p99.Late, 3 * p99.Early),
        ];
        foreach (var node in Enumerable.Range(0, late[0].Nodes.Count))
        {
            var journal = Add("journal MiB", static use => use.Journal, was => was + (JournalMiBPerKey * (fed.Late - fed.Early)));
            // The read cache may hold the journal's pages.
            var feed = served + Math.Max(0, journal.Late - journal.Early);
            var records = Add("records MiB", static use => use.Records, static was => (1.25 * was) + 0.25);
            // One tooth of compaction's saw can outlast a window. So the files are held to the records, which have no such teeth.
            Add("disk MiB", static use => use.Disk, _ => (DiskPerLiveByte * (records.Late + journal.Late)) + SegmentMiB + IndexMiB);
            Add("heap MiB", static use => use.Heap, was => was + feed + 4);
            // The index's native cache grows until it reaches its limit.
            var cache = Both(sample => sample.Nodes[node].IndexCache);
            Add("RSS MiB", static use => use.Resident, was => (1.2 * was) + feed + Math.Max(0, cache.Late - cache.Early));
            Add("handles", static use => use.Handles, static was => was + 20);

            Trend Add(string name, Func<NodeSample, double> figure, Func<double, double> most)
            {
                var (was, now) = Both(sample => figure(sample.Nodes[node]));
                trends.Add(new($"node-{node + 1} {name}", was, now, most(was)));
                return trends[^1];
            }
        }
        return trends;

        (double Early, double Late) Both(Func<SoakSample, double> figure, double quantile = 0.5) => (
            early.Select(figure).Order().ElementAt((int)(early.Count * quantile)),
            late.Select(figure).Order().ElementAt((int)(late.Count * quantile)));
    }
}
