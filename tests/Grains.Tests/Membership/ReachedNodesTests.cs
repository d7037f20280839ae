using OrleansKv.Hosting;
using OrleansKv.Ring;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Membership;

public sealed class ReachedNodesTests
{
    private static readonly int Ranges = new RingParameters().KeyRanges;
    private static readonly MemberFacts Well = new(1, "z", 1, RingVersion: 1, CompleteRanges: 1, []);
    private static readonly MemberFacts Refilling = Lacking(Ranges, Ranges) with { CompleteRanges = 0 };
    private static readonly MemberFacts Drained = With(Ailment.None, isDrained: true);
    private static readonly MemberFacts Sick = With(Ailment.DiskWrites);

    [Fact]
    public void A_node_that_refills_has_no_vote()
    {
        Assert.True(Of(3, Well, Refilling).AreMost);
        Assert.False(Of(3, Well, Refilling).AreMostWithVotes);
        Assert.False(Of(5, Well, Well, Refilling).AreMostWithVotes);
        Assert.Equal(0, Of(3, Well, Well, Refilling).CountRangesWithoutMajority());
    }

    [Fact]
    public void A_copied_store_lacks_only_votes_and_a_crashed_one_only_plain_writes()
    {
        var (copied, crashed) = (Of(3, Well, Lacking(plain: 0, votes: Ranges)), Of(3, Well, Lacking(plain: Ranges, votes: 0)));
        Assert.Equal((Ranges, 0), (copied.CountRangesWithoutMajority(), copied.CountRangesWithFewerComplete(2)));
        Assert.Equal((0, Ranges), (crashed.CountRangesWithoutMajority(), crashed.CountRangesWithFewerComplete(2)));
    }

    [Fact]
    public void Damage_in_some_ranges_costs_only_those()
    {
        var reached = Of(3, Well, Lacking(9, 9));
        Assert.True(reached.AreMostWithVotes);
        Assert.Equal((9, 9), (reached.CountRangesWithoutMajority(), reached.CountRangesWithFewerComplete(2)));
    }

    [Fact]
    public void Two_dead_nodes_of_five_leave_some_ranges_without_a_majority_and_one_leaves_none()
    {
        Assert.True(Of(5, Well, Well, Well).AreMostWithVotes);
        Assert.InRange(Of(5, Well, Well, Well).CountRangesWithoutMajority(), 1, Ranges - 1);
        Assert.Equal(0, Of(5, Well, Well, Well, Well).CountRangesWithoutMajority());
    }

    [Fact]
    public void A_node_that_has_not_spoken_of_its_ranges_yet_is_not_taken_for_refilling() =>
        Assert.Equal(0, Of(3, null, Well with { RingVersion = 0, CompleteRanges = 0 }).CountRangesWithoutMajority());

    [Fact]
    public void A_sick_node_keeps_its_vote_which_is_needed_only_when_another_is_missing()
    {
        Assert.Equal(0, Of(3, Well, Sick).CountRangesWithoutMajority());
        Assert.True(Of(3, Well, Sick).NeedsSickVote());
        Assert.False(Of(3, Well, Drained, Sick).NeedsSickVote());
    }

    [Fact]
    public void Whatever_ails_the_nodes_one_of_them_finds_none_fitter()
    {
        MemberFacts[] kinds = [Well, Drained, Sick, With(Ailment.Stalls, isDrained: true), With(Ailment.Far)];
        foreach (var nodes in from first in kinds from second in kinds from third in kinds select new[] { first, second, third })
            Assert.Contains(nodes, node => !Of(3, nodes).HasFitterThan(node.Condition));
    }

    [Fact]
    public void Clients_go_to_a_well_or_far_node_before_a_drained_one_and_to_a_sick_one_last()
    {
        var far = With(Ailment.Far);
        Assert.False(Of(3, far, Well).HasFitterThan(far.Condition));
        Assert.True(Of(3, Drained, far).HasFitterThan(Drained.Condition));
        Assert.True(Of(3, Sick, Drained).HasFitterThan(Sick.Condition));
        Assert.False(Of(3, Sick, Drained).HasFitterThan(Drained.Condition));
    }

    [Fact]
    public void A_node_that_may_fail_its_own_check_is_not_fitter()
    {
        Assert.False(Of(3, Drained, Drained, Refilling).HasFitterThan(Drained.Condition));
        Assert.False(Of(5, Drained, Drained, Well with { Suspicions = [new("n1", 1)] }).HasFitterThan(Drained.Condition));
        Assert.True(Of(5, Drained, Drained, Well with { Suspicions = [new("n4", 1)] }).HasFitterThan(Drained.Condition));
    }

    [Fact]
    public void Roles_find_no_relief_where_every_replica_is_drained_sick_or_down()
    {
        Assert.Equal(0, Of(3, Drained, Drained, Well).CountRangesWithoutRelief());
        Assert.Equal(Ranges, Of(3, Drained, Sick).CountRangesWithoutRelief());
        Assert.InRange(Of(5, Drained, Drained, Drained, Well, Well).CountRangesWithoutRelief(), 1, Ranges - 1);
    }

    [Fact]
    public void The_same_gaps_are_no_news()
    {
        Assert.Null(RangeGaps.Of([], []));
        Assert.Equal(RangeGaps.Of([3, 70], []), RangeGaps.Of([70, 3], []));
        Assert.NotEqual(RangeGaps.Of([3], []), RangeGaps.Of([], [3]));
    }

    [Theory]
    [InlineData(nameof(DrainOutcome.Refused), nameof(DrainStatus.Refused), "Upgrade all nodes")]
    [InlineData(nameof(DrainOutcome.NotStored), nameof(DrainStatus.Unfinished), "a restart would undo it")]
    [InlineData(nameof(DrainOutcome.NotConfirmed), nameof(DrainStatus.Unfinished), "not all nodes have confirmed")]
    public void A_drain_that_is_not_complete_is_no_success(string outcome, string status, string words)
    {
        var reply = NodeDrains.FailureOf(Enum.Parse<DrainOutcome>(outcome), "n1", isDrained: true);
        Assert.Equal(Enum.Parse<DrainStatus>(status), reply.Status);
        Assert.Contains(words, reply.Detail);
    }

    private static MemberFacts Lacking(int plain, int votes) =>
        Well with { Gaps = RangeGaps.Of(Enumerable.Range(0, plain), Enumerable.Range(0, votes)) };

    private static MemberFacts With(Ailment cause, bool isDrained = false) =>
        Well with { Condition = new(cause, isDrained, default, default, default, 1) };

    /// <summary>A ring of so many nodes, of which the first ones are reached.</summary>
    private static ReachedNodes Of(int nodes, params MemberFacts?[] reached)
    {
        var members = Enumerable.Range(0, nodes).Select(static i => new RingMember($"n{i}", 1, $"zone-{i}"));
        var ring = new RingSnapshot(1, new HashRing(members, new RingParameters()));
        return new ReachedNodes(ring, 3, reached.Index().ToDictionary(static each => $"n{each.Index}", static each => each.Item));
    }
}
