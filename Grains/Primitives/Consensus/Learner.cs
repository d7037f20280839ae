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

    /// <summary>Whether acceptors of a range that does not move prove that a key's state is the chosen one.</summary>
    /// <param name="answers">What they held at one moment.</param>
    /// <param name="ballot">That of the state; 0 for a key without a record.</param>
    /// <param name="n">The bucket's N.</param>
    /// <param name="acceptors">How many the range has.</param>
    public static bool Proves(ReadOnlySpan<KeyVote> answers, long ballot, int n, int acceptors)
    {
        var (votes, holders, hasProposer) = (0, 0, false);
        foreach (var answer in answers)
        {
            if (answer.Ballot != ballot) continue;
            if (answer.Standing == VoteStanding.Vote) votes++;
            if (answer.Term == answers[0].Term && answer.Term >= CasPaxos.TermOf(ballot)) holders++;
            hasProposer |= answer.Standing == VoteStanding.HeldByProposer;
        }

        // The second is what the proposer itself calls stable: all replicas hold the state, and have promised its term.
        return IsChosen(votes, QuorumOf(n, acceptors), isMoving: false) || (hasProposer && holders == acceptors);
    }

    /// <summary>Whether a node has held the same votes from one look to the next. Ballots, terms and floors never return.</summary>
    public static bool AreUnchanged(ImmutableArray<KeyVote> before, ImmutableArray<KeyVote> after)
    {
        if (after.IsDefault || after.Length != before.Length) return false;
        for (var i = 0; i < before.Length; i++)
            if (before[i] with { Accepted = null } != after[i]) return false;
        return true;
    }
}
