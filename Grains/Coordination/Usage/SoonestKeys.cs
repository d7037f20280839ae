using OrleansKv.Storage.Index;
using OrleansKv.Usage;

namespace OrleansKv.Coordination.Usage;

/// <summary>
/// Finds the keys of a bucket that expire soonest in one key range. They share their queue with other buckets, and with evicted keys that
/// wait for reaping. So it remembers how many such keys come first, and jumps over them for a while. For the turns of a grain.
/// </summary>
internal sealed class SoonestKeys(string bucket, KeyTraits queue)
{
    /// <summary>Ranges differ by chance, so each offers more than its share.</summary>
    private const int LeastKeys = 4, MostKeys = 32, TimesShare = 3;

    /// <summary>How far it reads behind the first key that it has found.</summary>
    private const int MostRows = 1_024;

    /// <summary>The keys in front are read again after so long for each. So the cost per second does not grow with them.</summary>
    internal static readonly TimeSpan SkipPerKey = TimeSpan.FromMilliseconds(2);

    private Front _front;

    /// <exception cref="IOException">The index cannot be read.</exception>
    public async ValueTask<EvictionOffer> FindAsync(RangeKeys keys, long share, TimeSpan now)
    {
        var totals = keys.TotalsOf(bucket);
        if (totals.Ending <= totals.Tombstones) return new([], long.MaxValue);
        var skips = now - _front.ReadAt < _front.Keys * SkipPerKey;
        // The totals show that the range has such keys. Few are among the deleted ones, which can be very many.
        if (skips && await ScanAsync(_front) is var offer && (!offer.Keys.IsEmpty || queue == KeyTraits.Deleted)) return offer;
        return await ScanAsync(new(now));

        async ValueTask<EvictionOffer> ScanAsync(Front front)
        {
            (var found, _front) = await keys.ScanAsync(scan => Scan(keys, scan, front, share));
            return found;
        }
    }

    private (EvictionOffer, Front) Scan(RangeKeys keys, RangeScan scan, Front front, long share)
    {
        var (found, bytes, rows, horizon) = (ImmutableArray.CreateBuilder<ExpiringKey>(), 0L, 0, long.MaxValue);
        foreach (var key in scan.ByEnd(queue, long.MaxValue, front.Last))
        {
            var isValue = key.Key.Bucket == bucket && !key.Is(KeyTraits.Tombstone) && !PartitionNames.IsHidden(key.Key.Key);
            // A transaction that holds a key may itself be waiting for room. The key can go later, so the offer is not complete.
            if (isValue && key.Is(KeyTraits.Intent))
            {
                horizon = long.MaxValue - 1;
            }
            else if (isValue && keys.Find(key.Key) is { } placed)
            {
                var pages = keys.Heads > 0 ? scan.PagesOf(key.Key).Sum(page => (long?)keys.Find(page.Key)?.Place.Length) ?? 0 : 0;
                found.Add(new(key.Key.Key, key.EndTicks, int.CreateSaturating(placed.Place.Length + pages)));
                bytes += placed.Place.Length + pages;
            }

            if (found.Count == 0) front = front with { Last = key, Keys = front.Keys + 1 };
            else if (++rows == MostRows || found.Count == MostKeys || (found.Count >= LeastKeys && bytes >= TimesShare * share))
                return (new(found.ToImmutable(), key.EndTicks), front);
        }

        return (new(found.ToImmutable(), horizon), front);
    }

    private readonly record struct Front(TimeSpan ReadAt, IndexedKey? Last = null, int Keys = 0);
}
