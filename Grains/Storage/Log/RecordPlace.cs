namespace OrleansKv.Storage.Log;

/// <summary>Where the newest record of a key is.</summary>
/// <param name="Segment">The segment's number.</param>
/// <param name="Offset">Where in the segment the record begins.</param>
/// <param name="Length">The record's length in bytes; 0 when it is known to be damaged.</param>
/// <param name="Digest">The digest of the version set: equal sets have equal ones, on every node. See <see cref="RecordDigest"/>.</param>
internal readonly record struct RecordPlace(int Segment, int Offset, int Length, uint Digest)
{
    public bool IsDamaged => Length == 0;

    /// <summary>The record's place in the order of the log.</summary>
    public ulong Position => RecordFormat.Position(Segment, Offset);

    /// <summary>Where records of a list, in the order of the log, end that are near enough to each other to be read together.</summary>
    internal static int EndOfRun<T>(List<T> records, Func<T, RecordPlace> placeOf, int first, int gapBytes, int mostBytes)
    {
        var start = placeOf(records[first]);
        var behind = first + 1;
        for (var end = start.Offset + start.Length; behind < records.Count; behind++)
        {
            var next = placeOf(records[behind]);
            if (next.Segment != start.Segment || next.Offset - end > gapBytes) break;
            end = next.Offset + next.Length;
            if (end - start.Offset > mostBytes) break;
        }

        return behind;
    }
}

/// <summary>Tells the record of an empty version set, which says that a key was removed, by what the index has of it.</summary>
internal static class Removal
{
    /// <summary>A set with anything in it takes more bytes than the empty one by more than this.</summary>
    private const int SlackBytes = 2 * RecordFormat.Alignment;

    private static readonly int EmptyBytes = VersionSetCodec.Write(VersionSet.Empty, new byte[VersionSetCodec.MaxLengthOf(VersionSet.Empty)]);

    /// <summary>The digests of an empty set, one for each number of zeros that may fill its record up, as keys of all lengths have them.</summary>
    private static readonly uint[] Digests =
        [.. Enumerable.Range(0, RecordFormat.Alignment).Select(static length => RecordCodec.DigestOf(0, new ObjectKey("", new string('k', length)), VersionSet.Empty))];

    /// <summary>True for the record of an empty set.</summary>
    internal static bool Is(ObjectKey key, RecordPlace place) =>
        Array.IndexOf(Digests, place.Digest) >= 0 && !place.IsDamaged
        && place.Length <= RecordFormat.LengthOf(RecordCodec.KeyLengthOf(key) + SlackBytes, EmptyBytes);
}
