using System.Collections.Immutable;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Versioning;

namespace OrleansKv.Consensus;

public sealed class CasPaxosTests
{
    private const long Term = 7 * CasPaxos.BallotsPerTerm;

    [Fact]
    public void An_acceptor_grants_a_term_once_and_takes_the_steps_of_its_winner()
    {
        Assert.True(CasPaxos.Allows(Term - CasPaxos.BallotsPerTerm, 0, ConsensusStep.Prepare, Term));
        Assert.False(CasPaxos.Allows(Term, 0, ConsensusStep.Prepare, Term));
        Assert.All([ConsensusStep.Query, ConsensusStep.List, ConsensusStep.Accept, ConsensusStep.Confirm], static step =>
        {
            Assert.True(CasPaxos.Allows(Term, 0, step, Term));
            Assert.False(CasPaxos.Allows(Term, 0, step, Term - 1));
        });
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void An_acceptor_accepts_only_ballots_above_its_floor(int ballot, bool isAccepted) =>
        Assert.Equal(isAccepted, CasPaxos.Allows(Term, Term + 5, ConsensusStep.Accept, Term + ballot));

    [Fact]
    public void The_next_term_is_higher_whatever_the_clock_says() => Assert.All(
        [DateTimeOffset.MinValue, DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue],
        static now => Assert.True(CasPaxos.TermOf(CasPaxos.TermAfter(Term + 3, now)) > Term + 3));

    [Fact]
    public void Every_joint_quorum_meets_every_quorum_before_and_after_the_move()
    {
        var random = new Random(1);
        for (var run = 0; run < 200; run++)
        {
            var (n, from, to) = (random.Next(1, 6), Homes(), Homes());
            var others = QuorumsOf(n, from, []).Concat(QuorumsOf(n, to, [])).ToList();
            var joint = QuorumsOf(n, from, to).ToList();
            Assert.NotEmpty(joint);
            Assert.All(joint, quorum => Assert.True(others.TrueForAll(quorum.Overlaps), $"run {run}"));
        }

        ImmutableArray<string> Homes() =>
            [.. "abcdefg".Select(static name => $"{name}").OrderBy(_ => random.Next()).Take(random.Next(1, 7))];
    }

    [Fact]
    public void A_majority_without_the_proposer_is_no_quorum()
    {
        var quorums = new AcceptorQuorums("b", 3, ["a", "b", "c"], []);
        Assert.False(quorums.IsQuorum(0b110));
        Assert.True(quorums.IsQuorum(0b101));
    }

    [Fact]
    public void The_join_of_two_records_is_that_with_the_higher_ballot_under_every_policy()
    {
        var random = new Random(2);
        for (var run = 0; run < 500; run++)
        {
            var (left, right) = (Any(), Any());
            var joined = VersionSets.Sync(RegisterRecords.SetOf(left), RegisterRecords.SetOf(right), (ConflictPolicy)random.Next(3));
            Assert.Equal(CasPaxos.Highest(left, right), RegisterRecords.ProposalOf(joined));
        }

        Proposal Any() => new(random.Next(1, 9), new(random.Next()), ValueChecksum.Create([1], null), new RegisterNotes().Write());
    }

    internal static IEnumerable<HashSet<string>> QuorumsOf(int n, ImmutableArray<string> homes, ImmutableArray<string> others) =>
        from proposer in homes.Take(n)
        let quorums = new AcceptorQuorums(proposer, n, homes, others)
        from set in Enumerable.Range(0, quorums.All + 1)
        where quorums.IsQuorum(set)
        select quorums.Nodes.Where((_, i) => (set & (1 << i)) != 0).ToHashSet();
}
