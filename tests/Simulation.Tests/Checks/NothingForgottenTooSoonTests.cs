using OrleansKv.Ring;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Checks;

/// <summary>Of five nodes the last two are fallbacks, one of which has a value that was then deleted.</summary>
public sealed class NothingForgottenTooSoonTests
{
    private const int Fallback = 3;

    private readonly HistoryBuilder _builder = new(fallbacks: 2);

    public NothingForgottenTooSoonTests()
    {
        var put = _builder.PutEverywhere();
        _builder.Merge(0, Fallback);
        _builder.DeleteEverywhere(HistoryBuilder.Context(put));
    }

    [Fact]
    public void A_deleted_key_is_forgotten_too_soon_while_another_node_has_its_value()
    {
        Forget();
        Assert.Equal(3, _builder.End().Judge<NothingForgottenTooSoon>().Count);
    }

    [Fact]
    public void A_node_that_was_removed_from_the_cluster_brings_nothing_back()
    {
        var founding = _builder.History.Rings[0].Ring;
        var state = founding.State with { Version = 2, Former = [new FormerMember(_builder.Nodes[Fallback], null, WasRemoved: true, Version: 2)] };
        foreach (var node in _builder.Nodes) _builder.History.Add(_builder.Now, node, new RingSnapshot(state, founding.Ring.Parameters));
        Forget();
        Assert.Empty(_builder.End().Judge<NothingForgottenTooSoon>());
    }

    private void Forget()
    {
        for (var home = 0; home < 3; home++) _builder.Store(home, VersionSet.Empty);
    }
}
