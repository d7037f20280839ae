using System.Collections.Immutable;

namespace OrleansKv.Providers.Streams;

/// <summary>Knows the age and the size of a queue's entries, in segments of a thirty-second of either limit. No I/O.</summary>
internal sealed class Retention(TimeSpan age, long bytes, IEnumerable<Segment> stored)
{
    private const int SegmentsPerLimit = 32;

    /// <summary>Undelivered entries are kept beyond the limits. Their oldest segments are then joined.</summary>
    private const int MaxSegments = 256;

    private readonly List<Segment> _segments = [.. stored];

    public ImmutableArray<Segment> Segments => [.. _segments];

    /// <summary>A new reader begins at the checkpoint, and so reads entries again that are counted already.</summary>
    public void Note(QueueEntry entry, DateTimeOffset now)
    {
        var last = _segments.LastOrDefault();
        if (entry.Next <= last?.End) return;
        if (last is not null && last.Bytes < bytes / SegmentsPerLimit && now - last.First < age / SegmentsPerLimit)
            _segments[^1] = last with { End = entry.Next, Bytes = last.Bytes + entry.Bytes, Last = now };
        else
            _segments.Add(new(entry.Next, entry.Bytes, now, now));
        if (_segments.Count <= MaxSegments) return;
        _segments[1] = _segments[1] with { Bytes = _segments[0].Bytes + _segments[1].Bytes, First = _segments[0].First };
        _segments.RemoveAt(0);
    }

    /// <summary>The number below which entries are to be removed; null for none. It is never above the checkpoint.</summary>
    public long? FindExpired(long checkpoint, DateTimeOffset now)
    {
        var (left, end) = (_segments.Sum(static segment => segment.Bytes), (long?)null);
        foreach (var segment in _segments)
        {
            left -= segment.Bytes;
            if (segment.End > checkpoint || (left < bytes && now - segment.Last < age)) break;
            end = segment.End;
        }

        return end;
    }

    public void Forget(long before) => _segments.RemoveAll(segment => segment.End <= before);
}
