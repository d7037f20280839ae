using System.Collections.Immutable;
using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination;

public sealed class QuorumTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly ManualTime _time = new();

    public QuorumTests() => SynchronizationContext.SetSynchronizationContext(null);

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 1)]
    [InlineData(3, 2)]
    [InlineData(3, 3)]
    [InlineData(7, 4)]
    public void It_is_decided_by_the_answer_that_makes_up_the_quorum(int n, int needed)
    {
        var quorum = Of(n, needed);
        for (var i = 0; i < needed; i++)
        {
            Assert.False(quorum.Decided.IsCompleted);
            quorum.Succeeded(i);
        }
        Assert.True(quorum.Decided.IsCompleted);
        Assert.True(quorum.IsMet);
        Assert.Equal(needed, quorum.Got);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_quorum_that_is_met_waits_for_an_awaited_replica_to_answer_or_fail(bool answers)
    {
        var quorum = Of(4, 2);
        quorum.Awaited = 0;
        var decided = quorum.Decided;
        quorum.Succeeded(1);
        quorum.Succeeded(2);
        Assert.True(quorum.IsMet);
        Assert.False(decided.IsCompleted);
        if (answers) quorum.Succeeded(0);
        else quorum.Close(0, ReplicaStatus.Failed, null);
        Assert.True(decided.IsCompleted);
    }

    [Fact]
    public void A_quorum_out_of_reach_is_decided_when_the_last_replica_has_answered()
    {
        var quorum = Of(3, 3);
        Assert.True(quorum.IsWithinReach());
        quorum.Close(0, ReplicaStatus.Down, null);
        Assert.False(quorum.IsWithinReach());
        quorum.Succeeded(1);
        Assert.False(quorum.Decided.IsCompleted);
        quorum.Succeeded(2);
        Assert.True(quorum.Decided.IsCompleted);
        Assert.False(quorum.IsMet);
    }

    [Fact]
    public void While_a_range_moves_both_sides_must_have_answered()
    {
        var (old, present) = (Replicas(0, 1, 2), Replicas(2, 3, 4));
        var quorum = new Quorum(null!, new NeededReplicas(2), old, present);
        Assert.Equal(["node-0", "node-1", "node-2", "node-3", "node-4"], quorum.Homes.Select(static home => home.Node));
        quorum.Succeeded(0);
        quorum.Succeeded(1);
        Assert.False(quorum.IsMet);
        Assert.Equal((2, 0), (quorum.Needed, quorum.Got));
        quorum.Succeeded(2);
        Assert.False(quorum.IsMet);
        quorum.Close(3, ReplicaStatus.Down, null);
        Assert.True(quorum.IsWithinReach());
        var fallback = quorum.Add(Replicas(5)[0], replaced: 3);
        quorum.Close(4, ReplicaStatus.Down, null);
        Assert.True(quorum.IsWithinReach());
        quorum.Succeeded(fallback);
        Assert.True(quorum.IsMet);
    }

    [Fact]
    public void Only_the_first_outcome_of_a_replica_counts()
    {
        var quorum = Of(3, 2);
        quorum.Succeeded(0);
        quorum.Succeeded(0);
        quorum.Failed(0, new InvalidOperationException("late"));
        Assert.Equal(1, quorum.Got);
        Assert.False(quorum.Decided.IsCompleted);
        Assert.Equal(ReplicaStatus.Ok, quorum.Outcomes()[0].Status);

        quorum.Close(1, ReplicaStatus.TimedOut, null);
        quorum.Succeeded(1);
        Assert.Equal(1, quorum.Got);
        Assert.Equal(ReplicaStatus.TimedOut, quorum.Outcomes()[1].Status);
        Assert.False(quorum.Decided.IsCompleted);
    }

    [Fact]
    public void Replicas_that_have_not_answered_within_their_time_are_given_up()
    {
        var quorum = Of(3, 3);
        for (var i = 0; i < 3; i++) quorum.Asked(i);
        var settled = quorum.SettleAsync(Timeout, _time);
        quorum.Succeeded(1);
        _time.Advance(Timeout - TimeSpan.FromMilliseconds(1));
        Assert.False(quorum.Decided.IsCompleted);

        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(settled.IsCompletedSuccessfully);
        Assert.True(quorum.Decided.IsCompleted);
        Assert.Equal([ReplicaStatus.TimedOut, ReplicaStatus.Ok, ReplicaStatus.TimedOut], quorum.Outcomes().Select(outcome => outcome.Status));
    }

    [Fact]
    public void It_settles_with_the_last_answer_and_leaves_no_timer_behind()
    {
        var quorum = Of(2, 1);
        var settled = quorum.SettleAsync(Timeout, _time);
        quorum.Succeeded(0);
        Assert.False(settled.IsCompleted);
        quorum.Failed(1, new InvalidOperationException("broken"));
        Assert.True(settled.IsCompletedSuccessfully);
        Assert.Equal(0, _time.Timers);
        Assert.Equal("broken", quorum.Outcomes()[1].Detail);
    }

    [Theory]
    [InlineData("broken", "broken")]
    [InlineData("not sent: X\n   at Y in /some/where", "not sent: X")]
    [InlineData("not sent: X\r\n   at Y in /some/where", "not sent: X")]
    public void A_failure_is_told_in_one_line_without_a_stack_trace(string message, string told)
    {
        var quorum = Of(1, 1);
        quorum.Failed(0, new InvalidOperationException(message));
        Assert.Equal(new ReplicaOutcome("node-0", ReplicaStatus.Failed, told), Assert.Single(quorum.Outcomes()));
    }

    private static Quorum Of(int n, int needed) =>
        new(null!, new NeededReplicas(needed), Replicas([.. Enumerable.Range(0, n)]), []);

    private static ImmutableArray<ReplicaReference> Replicas(params int[] nodes) =>
        [.. nodes.Select(static node => new ReplicaReference(0, $"node-{node}", null!))];
}
