namespace OrleansKv.Primitives.Consensus;

/// <summary>
/// The learner of Paxos: it tells from what the acceptors hold whether a state is chosen, without a round of its own. Feeds, backups and
/// scans are learners. They read by consensus where this rule cannot tell. No I/O.
/// </summary>
internal static class Learner
{
    /// <summary>
    /// How many of a range's acceptors are a quorum, for proposers and learners alike. With fewer acceptors than N, it stays the majority
    /// of N as far as there are enough of them. A smaller one could miss a state that was chosen before nodes were removed.
    /// </summary>
    public static int QuorumOf(int n, int acceptors) => Math.Min(QuorumArithmetic.Majority(n), acceptors);

    /// <summary>True if every later proposer must continue from the state or from a successor. False means "not known".</summary>
    /// <param name="votes">How many acceptors of the range's read list hold the state at one ballot.</param>
    /// <param name="quorum">See <see cref="QuorumOf"/>.</param>
    /// <param name="isMoving">A range that moves needs a quorum of its other list too, which learners do not ask.</param>
    public static bool IsChosen(int votes, int quorum, bool isMoving) => votes >= quorum && !isMoving;
}
