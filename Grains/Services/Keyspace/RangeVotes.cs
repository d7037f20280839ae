using OrleansKv.Redis;

namespace OrleansKv.Services.Keyspace;

/// <summary>Joins what a majority of a range's replicas hold. No I/O.</summary>
/// <param name="Answers">In the order of the preference list. So the first is usually the proposer's, whose clock decides expiry.</param>
/// <param name="Homes">How many replicas the range has.</param>
/// <param name="Majority">How many of them consensus needs.</param>
internal sealed record RangeVotes(List<ScannedRange> Answers, int Homes, int Majority)
{
    public int Range => Answers[0].Range;

    /// <summary>The number of values, if a majority holds the same records.</summary>
    public (int Live, int Expiring)? Count => Agreed is { Live: { } live } held ? (live, held.Expiring) : null;

    /// <summary>
    /// Whether a key that nobody named may have a value. One replica may have missed the write, and another hold a delete that was never
    /// chosen. Then only the silent one has the value.
    /// </summary>
    public bool NeedsTombstones => Answers.Count < Homes && Agreed is null;

    private ScannedRange? Agreed => Answers.Find(one => IsChosen(Answers.Count(other => other.Checksum == one.Checksum)));

    /// <summary>A record that a majority holds is at least as new as every acknowledged write. Other keys are unsure.</summary>
    public IEnumerable<(string Name, Liveness State)> Keys() => Answers.SelectMany(static answer => answer.Keys)
        .Where(static key => !PartitionNames.IsHidden(key.Name)).GroupBy(static key => key.Name, StringComparer.Ordinal)
        .Select(held => (held.Key, held.Where(one => IsChosen(held.Count(other => other.Digest == one.Digest)))
            // Any one of them may be the only one that knows of a trim.
            .Select(static key => key.State).OrderBy(static state => state != Liveness.Unsure).FirstOrDefault(Liveness.Unsure)));

    /// <summary>
    /// A scan ignores moves, or it would read every key of a moving range by consensus. So during a move it may go by a write whose outcome
    /// is unknown, and which only the read list has accepted. It still misses no acknowledged write.
    /// </summary>
    private bool IsChosen(int votes) => Learner.IsChosen(votes, Majority, isMoving: false);
}
