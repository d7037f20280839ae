using System.Collections.Concurrent;
using OrleansKv.Replicas;

namespace OrleansKv.Storage.Log;

/// <summary>What a store's segments say.</summary>
/// <param name="storeId">The store's id; null for an empty directory.</param>
/// <param name="cacheBytes">Bytes of version sets that are kept in memory.</param>
internal sealed class RecoveredLog(ulong? storeId, long cacheBytes)
{
    internal const int LeastRemovalBytes = 32 * 1024;

    private readonly VersionSetCache _cache = new(cacheBytes, isForHotKeys: true);
    private readonly ConcurrentDictionary<string, string> _buckets = new(StringComparer.Ordinal);

    public ulong? StoreId => storeId;

    public ConcurrentDictionary<int, RangeIndex> Indexes { get; } = new();

    /// <summary>The last epoch; 0 for none.</summary>
    public ulong Epoch { get; private set; }

    /// <summary>The highest mark of that epoch's counters.</summary>
    public ulong Mark { get; private set; }

    /// <summary>Damage in segments that were not removed.</summary>
    public List<DamagedExtent> Damage { get; } = [];

    /// <summary>The last segment that the newest snapshot covers; 0 for none.</summary>
    public int Covers { get; set; }

    /// <summary>The bytes of that snapshot.</summary>
    public long SnapshotBytes { get; set; }

    /// <summary>
    /// The last segment of each snapshot that the next start may find. That start may use any of them, also one that this start could not
    /// read.
    /// </summary>
    public HashSet<int> Snapshots { get; init; } = [];

    public RemovedSegments Removed { get; set; } = RemovedSegments.None;

    public SegmentUsage Usage { get; } = new();

    public LogStoreRecovery Recovery { get; set; } = null!;

    /// <summary>True when records were lost although they were synced.</summary>
    public bool HasNewDamage { get; set; }

    /// <summary>The first record that the last crash tore; null if it tore none.</summary>
    public DamagedExtent? FirstTorn { get; set; }

    /// <summary>The keys whose removals stand behind that record.</summary>
    public List<ObjectKey> RemovedAfterTorn { get; } = [];

    /// <summary>Whether the removals in some segments take enough space to be worth a snapshot, or a rewrite of older segments.</summary>
    public bool HasManyRemovals(IEnumerable<Segment> segments) =>
        segments.Sum(segment => Usage.Of(segment.Number).RemovalBytes) > Math.Max(LeastRemovalBytes, Usage.LiveBytes / 4);

    public RangeIndex IndexOf(int range) => Indexes.GetOrAdd(range, number => new RangeIndex(number, _cache, Usage, _buckets));

    public void Observe(ulong epoch, ulong mark)
    {
        if (epoch > Epoch) (Epoch, Mark) = (epoch, mark);
        else if (epoch == Epoch) Mark = Math.Max(Mark, mark);
    }
}

/// <summary>
/// The segments that were removed on purpose, so that an opening does not miss them. Each record of them has the whole list: the newest
/// one suffices.
/// </summary>
internal sealed record RemovedSegments(IReadOnlyList<RemovedInterval> Intervals)
{
    internal static RemovedSegments None { get; } = new([]);

    internal bool Contains(int segment) => Intervals.Any(interval => interval.First <= segment && segment <= interval.Last);

    /// <summary>Where a segment's data ended, if the segment behind it was removed.</summary>
    internal int? EndOf(int segment) => Intervals.FirstOrDefault(interval => interval.First == segment + 1) is { First: > 0 } next ? next.PreviousEnd : null;

    /// <summary>The list with one more segment.</summary>
    internal RemovedSegments With(int segment, int previousEnd)
    {
        var intervals = new List<RemovedInterval>();
        foreach (var next in Intervals.Append(new RemovedInterval(segment, segment, previousEnd)).OrderBy(static next => next.First))
        {
            if (intervals is [.., var before] && before.Last == next.First - 1) intervals[^1] = before with { Last = next.Last };
            else intervals.Add(next);
        }

        return new RemovedSegments(intervals);
    }
}

/// <summary>
/// Segments in a row that were removed on purpose, and where the data of the segment before them ended, which the first one's header had said: 0 when
/// nothing is known of that one.
/// </summary>
internal readonly record struct RemovedInterval(int First, int Last, int PreviousEnd);
