using OrleansKv.Consensus;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

/// <summary>
/// An upper bound for the ballots of each linearizable bucket in a range, at no memory for each key. Invariant: a record that stands in
/// the log after all recovered ones has no higher ballot than its bucket's ceiling. Not thread-safe.
/// </summary>
internal sealed class BallotCeilings
{
    private readonly Dictionary<string, long> _ceilings = new(StringComparer.Ordinal);

    /// <summary>The position of the last record whose ballot is unknown. Recovery does not decode records.</summary>
    private ulong _unknownUpTo;

    public bool IsBelow(string bucket, RecordPlace place, long ballot) =>
        place.Position > _unknownUpTo && _ceilings.GetValueOrDefault(bucket) < ballot;

    /// <summary>The set is null for a recovered record.</summary>
    public void NoteWrite(string bucket, RecordPlace place, VersionSet? set)
    {
        if (set is null) _unknownUpTo = Math.Max(_unknownUpTo, place.Position);
        else if (set.IsRegister()) _ceilings[bucket] = Math.Max(_ceilings.GetValueOrDefault(bucket), RegisterRecords.BallotOf(set));
    }

    /// <summary>Compaction may carry a recovered record past <see cref="_unknownUpTo"/>, so its ballot counts from then on.</summary>
    public void NoteCopy(string bucket, RecordPlace from, RecordPlace to, ReadOnlySpan<byte> record)
    {
        if (from.Position > _unknownUpTo) return;
        var body = record[RecordFormat.BodyOf(record)];
        // Most plain records have one sibling, and need not be decoded.
        if (VersionSetCodec.CountSiblings(body) == RegisterRecords.Siblings)
            NoteWrite(bucket, to, VersionSetCodec.TryRead(body, out var set) ? set : null);
    }
}
