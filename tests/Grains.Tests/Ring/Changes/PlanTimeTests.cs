using OrleansKv.Services.Rebalancing;

namespace OrleansKv.Ring;

public sealed class PlanTimeTests
{
    private static readonly PlanTime Time = new(Seconds(10));

    [Fact]
    public void A_plan_takes_its_copying_what_old_nodes_wait_and_the_steps_between() => Assert.Equal(Seconds(5 + 10 + 3), Time.Whole(Seconds(5)));

    [Theory]
    [InlineData(20, 25, 60 + 10 + 3)]
    [InlineData(20, 50, 20 + 10 + 3)]
    [InlineData(20, 100, 10 + 3)]
    [InlineData(20, 0, 20 + 10 + 3)]
    public void What_is_left_to_copy_goes_on_as_fast_as_it_went_so_far(int elapsed, int copied, int left) =>
        Assert.Equal(Seconds(left), Time.Left(Seconds(elapsed), 100, [.. Ranges(100 - copied, MovePhase.Filling, elapsed), .. Ranges(copied, MovePhase.Switching, 0)]));

    [Fact]
    public void Ranges_that_wait_for_their_turn_are_still_to_be_copied() =>
        Assert.Equal(Seconds(30 + 13), Time.Left(Seconds(10), 100, [.. Ranges(50, MovePhase.Filling, 1), .. Ranges(25, MovePhase.Settled, 0)]));

    [Theory]
    [InlineData(0, 11)]
    [InlineData(9, 2)]
    [InlineData(10, 1)]
    public void When_all_is_copied_the_range_that_was_copied_last_is_waited_for(int age, int left) =>
        Assert.Equal(Seconds(left), Time.Left(Seconds(60), 100, [.. Ranges(1, MovePhase.Draining, 12), .. Ranges(1, MovePhase.Draining, age)]));

    [Fact]
    public void Old_nodes_go_on_dropping_as_fast_as_they_did() => Assert.Equal(Seconds(15), Time.Left(Seconds(60), 100, [.. Ranges(75, MovePhase.Draining, 15)]));

    [Fact]
    public void Nothing_is_left_when_nothing_moves() => Assert.Equal(TimeSpan.Zero, Time.Left(Seconds(60), 100, []));

    private static IEnumerable<(MovePhase Phase, TimeSpan Age)> Ranges(int count, MovePhase phase, int age) => Enumerable.Repeat((phase, Seconds(age)), count);

    private static TimeSpan Seconds(int seconds) => TimeSpan.FromSeconds(seconds);
}
