using System.Numerics;

namespace OrleansKv.Primitives.Consensus;

/// <summary>
/// The rules of CASPaxos (Rystsov, "CASPaxos: Replicated State Machines without logs", section 2.2), without I/O. One promise covers a
/// term: a block of ballots for all keys of a bucket in a key range. That extends the one-round-trip optimization of section 2.2.1.
/// </summary>
internal static class CasPaxos
{
    public const long BallotsPerTerm = 1_000_000;

    /// <summary>A term is named by its first ballot, which no proposal uses.</summary>
    public static long TermOf(long ballot) => ballot - (ballot % BallotsPerTerm);

    /// <summary>
    /// A term after a ballot. Safety needs no more. The clock lets revisions rise in a new cluster too, after an import or a restore.
    /// </summary>
    public static long TermAfter(long ballot, DateTimeOffset now) =>
        Math.Max(TermOf(ballot) + BallotsPerTerm, now.ToUnixTimeSeconds() * BallotsPerTerm);

    /// <summary>
    /// Whether an acceptor takes a step. It grants each term's prepare once, so that one proposer at most wins the term. The floor is the
    /// highest ballot of a forgotten key: a late accept below it could bring that key back (section 3.1).
    /// </summary>
    public static bool Allows(long promise, long floor, ConsensusStep step, long ballot) => step switch
    {
        ConsensusStep.Prepare => ballot > promise,
        ConsensusStep.Accept => ballot >= promise && ballot > floor,
        _ => ballot >= promise,
    };

    /// <summary>The proposer continues from the accepted state with the highest ballot.</summary>
    public static Proposal? Highest(Proposal? left, Proposal? right) => left is null || right?.Ballot > left.Ballot ? right : left;
}

/// <summary>
/// The acceptors of a term. A set of them is a bit mask, and the proposer's own acceptor is the first. Every quorum includes that one, so
/// a replica that is rebuilt from all others gets back each vote that can still count.
/// </summary>
internal sealed class AcceptorQuorums
{
    public const int Own = 1;

    private readonly (int Set, int N) _homes;
    private readonly (int Set, int N) _otherHomes;

    /// <summary>While the range moves it has other homes too, and both phases need a majority of each list.</summary>
    /// <remarks><paramref name="otherN"/>: the N of those, while the bucket's N rises.</remarks>
    public AcceptorQuorums(string proposer, int n, ImmutableArray<string> homes, ImmutableArray<string> otherHomes, int? otherN = null)
    {
        Nodes = [.. homes.Take(n).Prepend(proposer).Union(otherHomes.Take(otherN ?? n))];
        (_homes, _otherHomes) = (SideOf(homes, n), SideOf(otherHomes, otherN ?? n));

        (int, int) SideOf(ImmutableArray<string> list, int count) => (list.Take(count).Sum(node => 1 << Nodes.IndexOf(node)), count);
    }

    public ImmutableArray<string> Nodes { get; }

    public int All => (1 << Nodes.Length) - 1;

    public bool IsQuorum(int set) => (set & Own) != 0 && HasMajority(set, _homes) && HasMajority(set, _otherHomes);

    private static bool HasMajority(int set, (int Set, int N) list) =>
        BitOperations.PopCount((uint)(set & list.Set)) >= Learner.QuorumOf(list.N, BitOperations.PopCount((uint)list.Set));
}
