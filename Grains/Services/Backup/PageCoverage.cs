using OrleansKv.Backup;

namespace OrleansKv.Services.Backup;

/// <summary>The properties of a bucket that say which nodes have its acknowledged writes.</summary>
internal readonly record struct Redundancy(int N, int W, Consistency Consistency, bool IsLocal)
{
    public static Redundancy Of(BucketProperties bucket) => new(
        bucket.N,
        bucket.Consistency == Consistency.Linearizable ? QuorumArithmetic.Majority(bucket.N) : QuorumArithmetic.Resolve(bucket.W, bucket.N),
        bucket.Consistency,
        bucket.Consistency != Consistency.Linearizable && bucket.W.Kind == QuorumKind.LocalQuorum);

    /// <summary>True if a whole write quorum of a range's homes is missing. A local one is a majority of those in any zone.</summary>
    public bool IsLostWith(IEnumerable<string> homes, Func<string, bool> isMissing, Func<string, string?> zoneOf)
    {
        var (w, isLocal) = (W, IsLocal);
        return homes.Take(N).GroupBy(node => isLocal ? zoneOf(node) : null)
            .Any(nodes => nodes.Count(isMissing) >= (isLocal ? QuorumArithmetic.Majority(nodes.Count()) : Math.Min(nodes.Count(), w)));
    }

    public override string ToString() => IsLocal ? $"n={N}, local quorum" : $"n={N}, w={W}";
}

/// <summary>Judges whether the answers to a page have every acknowledged write. No I/O.</summary>
/// <param name="homes">The range's home replicas for the largest N.</param>
/// <param name="answers">By node, for all that may hold keys of the range; null for one that did not answer.</param>
/// <param name="zoneOf">The zone of a node.</param>
internal sealed class PageCoverage(
    ImmutableArray<string> homes, IReadOnlyDictionary<string, HeldRecords?> answers, Func<string, string?> zoneOf)
{
    private readonly string[] _absent =
        [.. answers.Where(static each => each.Value is null).Select(static each => each.Key).Order(StringComparer.Ordinal)];

    public string? Absence => _absent.Length == 0 ? null
        : $"No answer from {string.Join(", ", _absent)}. Writes that no other node has, as after a request with w=1, are missing.";

    /// <summary>True for a home replica that still has all that it acknowledged.</summary>
    public bool IsSound(string node, Redundancy bucket) =>
        homes.IndexOf(node) is >= 0 and var place && place < bucket.N && answers.GetValueOrDefault(node) is { } answer
        && (bucket.Consistency == Consistency.Linearizable ? answer.VotesUpTo : answer.PlainUpTo) >= Math.Min(bucket.N, homes.Length);

    public int MajorityOf(Redundancy bucket) => Learner.QuorumOf(bucket.N, homes.Length);

    public bool HasGap(Redundancy bucket, IEnumerable<string> damaged) =>
        bucket.IsLostWith(homes, node => !IsSound(node, bucket) || damaged.Contains(node), zoneOf);

    public string? GapOf(string names, Redundancy bucket) =>
        HasGap(bucket, []) ? $"Too few replicas of {names} ({bucket}): {Explain(Unsound(bucket))}." : null;

    /// <summary>A sloppy write may be on any W nodes until they hand it off.</summary>
    public string? WarningOf(string names, Redundancy bucket)
    {
        var missing = Unsound(bucket).Union(bucket.Consistency == Consistency.Eventual && bucket.N > 1 ? _absent : []).ToList();
        return missing.Count < bucket.W || HasGap(bucket, []) ? null
            : $"The last writes to {names} ({bucket}) may be missing: {Explain(missing)}.";
    }

    private IEnumerable<string> Unsound(Redundancy bucket) => homes.Take(bucket.N).Where(node => !IsSound(node, bucket));

    private string Explain(IEnumerable<string> nodes) => string.Join(", ", nodes.Order(StringComparer.Ordinal).Select(node =>
        !answers.TryGetValue(node, out var answer) ? $"{node} was removed"
        : answer is null ? $"{node} did not answer" : $"{node} is being refilled"));
}
