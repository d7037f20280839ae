using OrleansKv.Membership;

namespace OrleansKv.Health;

public sealed class ConditionGossipTests
{
    [Fact]
    public void A_node_tells_that_it_has_checkups_because_the_last_release_asks_for_that()
    {
        var states = new GossipStates(3);
        states["a"].Tell(condition: null);
        states.Exchange("a", "b");
        Assert.True(states["b"].Find("a")!.Facts.HasCheckups);
    }

    [Fact]
    public void A_URL_reaches_the_others_and_is_not_gossiped_again_while_it_stays()
    {
        var states = new GossipStates(3);
        states.Exchange("a", "b");
        states["a"].TellUrl("http://a");
        states.Exchange("a", "b");
        states.Exchange("b", "c");
        Assert.Equal("http://a", states["c"].Find("a")!.Facts.Url);

        var record = states["a"].Own;
        states["a"].TellUrl("http://a");
        Assert.Same(record, states["a"].Own);
    }

    [Fact]
    public void An_unchanged_condition_is_not_gossiped_again()
    {
        var (state, condition) = (new GossipStates(3)["a"], new NodeCondition(Ailment.Far, false, default, default, default, 1));
        state.Tell(condition);
        var record = state.Own;
        state.Tell(condition with { });
        Assert.Same(record, state.Own);
    }
}
