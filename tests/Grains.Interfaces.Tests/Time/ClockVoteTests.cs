using FsCheck;
using FsCheck.Fluent;

namespace OrleansKv.Time;

/// <summary>The true time is 0 in these tests.</summary>
public sealed class ClockVoteTests
{
    private const long Millisecond = TimeSpan.TicksPerMillisecond, Hour = TimeSpan.TicksPerHour;

    [Fact]
    public void A_majority_of_right_clocks_gives_every_node_the_time_whatever_the_nodes_believed() => ForAll(static random =>
    {
        var count = random.Next(1, 10);
        var nodes = Enumerable.Range(0, count)
            .Select(i => Node(Wrong(random), machine: i <= count / 2 ? 0 : Wrong(random), (ClockTrust)random.Next(4))).ToArray();
        random.Shuffle(nodes);
        var (time, isAgreed) = ClockVote.Decide(nodes[0], [.. nodes[1..].Select(node => Late(node, random, 50))], (count / 2) + 1, true);
        Assert.True(isAgreed);
        Assert.InRange(time, -50 * Millisecond, 50 * Millisecond);
    });

    [Fact]
    public void A_minority_of_wrong_clocks_moves_no_agreed_time_whoever_answers_and_however_late() => ForAll(static random =>
    {
        var count = random.Next(2, 10);
        var nodes = Enumerable.Range(0, count).Select(i => Node(0, i < count / 2 ? Wrong(random) : 0, ClockTrust.Agreed)).ToArray();
        random.Shuffle(nodes);
        var others = nodes[1..].Take(random.Next(count)).Select(node => Late(node, random, 1_000))
            .Select(node => node.Offset != 0 && random.Next(2) == 0 ? Node(node.Offset, node.Offset, ClockTrust.Alone) : node);
        Assert.Equal(0, ClockVote.Decide(nodes[0], [.. others], (count / 2) + 1, true).Time);
    });

    [Fact]
    public void Two_nodes_come_to_one_time() => ForAll(static random =>
    {
        var (one, other) = (Any(), Any());
        var (first, second) = (ClockVote.Decide(one, [other], 2, true).Time, ClockVote.Decide(other, [one], 2, true).Time);
        Assert.InRange(first - second, -2 * ClockVote.Tolerance, 2 * ClockVote.Tolerance);

        ClockSample Any() => Node(Wrong(random), Wrong(random), (ClockTrust)random.Next(4));
    });

    [Theory]
    [InlineData(Hour, false, 0)]
    [InlineData(-Hour, false, -Hour)]
    [InlineData(-Hour, true, 0)]
    public void Of_unchecked_clocks_the_earlier_leads_unless_it_was_set_back(long other, bool wasSetBack, long expected) => Assert.Equal(
        (expected, false),
        ClockVote.Decide(Node(0, 0, ClockTrust.Alone), [Node(other, other, wasSetBack ? ClockTrust.SetBack : ClockTrust.Alone)], 2, true));

    [Theory]
    [InlineData(ClockVote.Tolerance, ClockVote.Tolerance)]
    [InlineData(ClockVote.Tolerance + 1, 0)]
    public void A_clock_within_the_tolerance_is_used_as_it_is(long machine, long expected)
    {
        var right = Node(0, 0, ClockTrust.Agreed);
        Assert.Equal(expected, ClockVote.Decide(Node(0, machine, ClockTrust.Agreed), [right, right], 2, true).Time);
    }

    [Fact]
    public void A_spare_has_no_vote() =>
        Assert.Equal((0, true), ClockVote.Decide(Node(-Hour, -Hour, ClockTrust.Agreed), [Node(0, 0, ClockTrust.Alone)], 1, false));

    private static void ForAll(Action<Random> holds) => Prop
        .ForAll(Gen.Choose(0, int.MaxValue).ToArbitrary(), seed => holds(new Random(seed)))
        .Check(Config.QuickThrowOnFailure.WithMaxTest(2_000).WithQuietOnSuccess(true));

    private static ClockSample Node(long time, long machine, ClockTrust trust) => new(time, time, machine - time, trust);

    private static long Wrong(Random random) =>
        random.GetItems([3_000 * Millisecond, Hour, 8_760 * Hour], 1)[0] * ((2 * random.Next(2)) - 1);

    private static ClockSample Late(ClockSample node, Random random, int most) =>
        node with { Least = node.Least - (random.Next(most) * Millisecond), Most = node.Most + (random.Next(most) * Millisecond) };
}
