namespace OrleansKv.Storage.Log;

/// <summary>How far an index has followed the log. The default is before all of it.</summary>
/// <param name="Segment">The segment.</param>
/// <param name="Offset">Where its last record of a key ends that the index has.</param>
/// <param name="Chain">A hash of the segment's header and of those records. It tells this log from a copy that went another way.</param>
internal readonly record struct LogPosition(int Segment, int Offset, ulong Chain)
{
    public static LogPosition StartOf(Segment segment) => new(
        segment.Number, SegmentHeader.Bytes,
        segment.Header is { } head ? Mix(head.StoreId, head.Epoch, head.Stamp, (ulong)head.PreviousEnd, (ulong)head.Capacity) : 0);

    public LogPosition After(ObjectKey key, RecordPlace place) =>
        new(Segment, place.Offset + place.Length, Mix(Chain, KeyHash.Of(key), place.Position, place.Digest));

    public bool Covers(RecordPlace place) => place.Position < RecordFormat.Position(Segment, Offset);

    private static ulong Mix(ulong hash, params ReadOnlySpan<ulong> values)
    {
        foreach (var value in values) hash = KeyHash.Mix(hash) ^ value;
        return hash;
    }
}
