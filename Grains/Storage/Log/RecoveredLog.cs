using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>What a store's segments say.</summary>
/// <param name="storeId">The store's id; null for an empty directory.</param>
/// <param name="index">An index that has not been loaded yet.</param>
internal sealed class RecoveredLog(ulong? storeId, KeyIndex index)
{
    internal const int LeastRemovalBytes = 32 * 1024;

    public ulong? StoreId => storeId;

    /// <summary>A rebuild puts another in its place.</summary>
    public KeyIndex Index { get; set; } = index;

    /// <summary>The last epoch; 0 for none.</summary>
    public ulong Epoch { get; private set; }

    /// <summary>The highest mark of that epoch's counters.</summary>
    public ulong Mark { get; private set; }

    /// <summary>Damage in segments that were not removed.</summary>
    public List<DamagedExtent> Damage { get; } = [];

    /// <summary>How far the index is known to be durable.</summary>
    public LogPosition Flushed { get; set; }

    /// <summary>Counts the records that replaced a flushed one. To replay each, a start reads the index from the disk.</summary>
    public long ColdChanges { get; private set; }

    /// <summary>Where the log ended when it was opened.</summary>
    public LogPosition End { get; set; }

    public RemovedSegments Removed { get; set; } = RemovedSegments.None;

    public SegmentUsage Usage => Index.Usage;

    public LogStoreRecovery Recovery { get; set; } = null!;

    /// <summary>True when records were lost although they were synced.</summary>
    public bool HasNewDamage { get; set; }

    /// <summary>The keys of the records behind the first one that the last crash tore.</summary>
    public List<ObjectKey> KeysAfterTorn { get; } = [];

    /// <summary>Whether the removals in some segments take enough space to be worth a rewrite of older segments.</summary>
    public bool HasManyRemovals(IEnumerable<Segment> segments) =>
        segments.Sum(segment => Usage.Of(segment.Number).RemovalBytes) > Math.Max(LeastRemovalBytes, Usage.LiveBytes / 4);

    /// <summary>Enters the log's next record, and returns the one that it replaces. Part of a <see cref="KeyIndex.Change"/>.</summary>
    public PlacedKey? Enter(int range, PlacedKey record, bool isWrite)
    {
        var (key, place) = (record.State.Key, record.Place);
        var isRemoval = Removal.Is(key, place);
        if (isRemoval) Usage.AddRemovals(place.Segment, place.Length);
        var old = Index[range].Set(key, isRemoval ? null : record, isWrite);
        Advance(key, old?.Place, place);
        return old;
    }

    public void Advance(ObjectKey key, RecordPlace? from, RecordPlace to)
    {
        Index.Position = Index.Position.After(key, to);
        if (from is { } old && Flushed.Covers(old)) ColdChanges++;
    }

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
