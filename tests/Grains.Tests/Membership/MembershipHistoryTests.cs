using OrleansKv.Topology.Membership;

namespace OrleansKv.Membership;

public sealed class MembershipHistoryTests
{
    [Fact]
    public void The_last_events_are_kept()
    {
        var history = new MembershipHistory();
        for (var number = 1; number <= MembershipHistory.MaxEvents + 10; number++) history = history.With(Event(number));
        Assert.Equal(MembershipHistory.MaxEvents, history.Events.Length);
        Assert.Equal((11, MembershipHistory.MaxEvents + 10), (history.Events[0].Incarnation, history.Events[^1].Incarnation));
    }

    [Fact]
    public void What_an_earlier_life_has_kept_comes_first()
    {
        var kept = new MembershipHistory { Incarnation = 7 }.With(Event(1)).With(Event(2));
        var joined = kept.Join(new MembershipHistory { Incarnation = 6 }.With(Event(2)).With(Event(3)));
        Assert.Equal(7, joined.Incarnation);
        Assert.Equal([1, 2, 3], joined.Events.Select(static seen => seen.Incarnation));
    }

    private static MembershipEvent Event(int number) => new(DateTimeOffset.UnixEpoch, MembershipEventKind.Down, "n2", number);
}
