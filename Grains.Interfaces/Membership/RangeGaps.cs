namespace OrleansKv.Membership;

/// <summary>The key ranges in which a node's replica counts for no strict quorum until it is refilled. One bit for each range.</summary>
/// <param name="Plain">Those in which it may lack writes to eventual and strong buckets.</param>
/// <param name="Votes">Those in which it has no vote on linearizable keys.</param>
[GenerateSerializer, Immutable, Alias("kv.RangeGaps")]
internal sealed record RangeGaps([property: Id(0)] ImmutableArray<ulong> Plain, [property: Id(1)] ImmutableArray<ulong> Votes)
{
    /// <summary>Null if there are none.</summary>
    public static RangeGaps? Of(IEnumerable<int> plain, IEnumerable<int> votes) =>
        (BitsOf(plain), BitsOf(votes)) is var (first, second) && first.Length + second.Length > 0 ? new(first, second) : null;

    public bool LacksPlain(int range) => Has(Plain, range);

    public bool LacksVote(int range) => Has(Votes, range);

    /// <summary>By content, so that gossip sends the facts again only after a change.</summary>
    public bool Equals(RangeGaps? other) => other is not null && Plain.SequenceEqual(other.Plain) && Votes.SequenceEqual(other.Votes);

    public override int GetHashCode() => HashCode.Combine(Plain.Length, Votes.Length);

    private static bool Has(ImmutableArray<ulong> bits, int range) =>
        range / 64 < bits.Length && (bits[range / 64] & (1UL << (range % 64))) != 0;

    private static ImmutableArray<ulong> BitsOf(IEnumerable<int> ranges)
    {
        var bits = new List<ulong>();
        foreach (var range in ranges)
        {
            while (bits.Count <= range / 64) bits.Add(0);
            bits[range / 64] |= 1UL << (range % 64);
        }

        return [.. bits];
    }
}
