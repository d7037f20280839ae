using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Reaping;

/// <summary>
/// Walks the dead keys in one of a range's <see cref="IndexedKey.EndQueues"/>. All buckets share it, and the keys of one may be held up
/// for days. So it remembers the longest run of such keys, and jumps over that for a while. A jump only delays reaping. One pass at a time.
/// </summary>
internal sealed class EndQueue(KeyTraits traits)
{
    internal const int MinSkipped = 1_024;

    /// <summary>A run is read again after so long for each of its keys. So the cost per second does not grow with it.</summary>
    internal static readonly TimeSpan SkipPerKey = TimeSpan.FromMilliseconds(20);

    private Run _longest;

    /// <summary>The keys with a first confirmation that the last pass jumped over.</summary>
    public int SkippedConfirmed { get; private set; }

    /// <summary>The keys that have ended and had their grace, earliest first.</summary>
    /// <param name="keys">The range.</param>
    /// <param name="round">The round.</param>
    /// <param name="buckets">Those whose home replicas are all up.</param>
    /// <exception cref="IOException">The index cannot be read.</exception>
    public async IAsyncEnumerable<List<IndexedKey>> PagesAsync(RangeKeys keys, ReapRound round, HashSet<string> buckets)
    {
        SkippedConfirmed = 0;
        if (!round.MayConfirm(traits)) yield break;
        var (skipped, run, before, size) = (_longest, default(Run), round.DeadBefore(traits), round.Options.MaxKeysPerRange);
        var skips = skipped.Keys >= MinSkipped && round.Began - skipped.ReadAt < skipped.Keys * SkipPerKey
            && buckets.IsSubsetOf(skipped.Buckets);
        if (!skips) _longest = default;
        for (IndexedKey? after = null; ;)
        {
            var end = skips ? Math.Min(before, skipped.FirstTicks) : before;
            var page = await keys.ScanAsync(scan => scan.ByEnd(traits, end, after).Take(size).ToList());
            foreach (var key in page)
            {
                if (run.Keys == 0) run = new Run(key.EndTicks, round.Began, buckets);
                run = buckets.Contains(key.Key.Bucket) && !round.IsHeldByLink(key) ? default
                    : run with { Last = key, Keys = run.Keys + 1, Confirmed = run.Confirmed + (round.IsConfirmed(key) ? 1 : 0) };
                if (run.Keys > _longest.Keys) _longest = run;
                after = key;
            }

            if (page.Count > 0) yield return page;
            if (page.Count == size) continue;
            if (!skips) yield break;
            (skips, run, after, SkippedConfirmed) = (false, skipped with { Buckets = buckets }, skipped.Last, skipped.Confirmed);
        }
    }

    private readonly record struct Run(
        long FirstTicks, TimeSpan ReadAt, HashSet<string> Buckets, IndexedKey Last = default, int Keys = 0, int Confirmed = 0);
}
