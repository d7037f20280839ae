namespace OrleansKv.Storage.Log;

/// <summary>
/// An upper bound for the ballots of each linearizable bucket in a range, at no memory for each key. Invariant: a record that stands in
/// the log after all recovered ones has no higher ballot than its bucket's ceiling.
/// </summary>
/// <param name="recovered">The end of the records whose ballots are unknown.</param>
internal sealed class BallotCeilings(LogPosition recovered)
{
    private readonly Dictionary<string, long> _ceilings = new(StringComparer.Ordinal);

    public bool IsBelow(string bucket, RecordPlace place, long ballot)
    {
        lock (_ceilings) return !recovered.Covers(place) && _ceilings.GetValueOrDefault(bucket) < ballot;
    }

    /// <summary>The set is null if it cannot be decoded.</summary>
    public void NoteWrite(string bucket, VersionSet? set)
    {
        if (set?.IsRegister() == false) return;
        var ballot = set is null ? long.MaxValue : RegisterRecords.BallotOf(set);
        lock (_ceilings) _ceilings[bucket] = Math.Max(_ceilings.GetValueOrDefault(bucket), ballot);
    }

    /// <summary>Compaction may carry a recovered record to the end of the log, so its ballot counts from then on.</summary>
    public void NoteCopy(string bucket, RecordPlace from, ReadOnlySpan<byte> record)
    {
        if (!recovered.Covers(from)) return;
        var body = record[RecordFormat.BodyOf(record)];
        // Most plain records have one sibling, and need not be decoded.
        if (VersionSetCodec.CountSiblings(body) == RegisterRecords.Siblings)
            NoteWrite(bucket, VersionSetCodec.TryRead(body, out var set) ? set : null);
    }
}
