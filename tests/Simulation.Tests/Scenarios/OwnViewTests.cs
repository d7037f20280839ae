using OrleansKv.Membership;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Each simulated silo has its own view of the membership.</summary>
public sealed class OwnViewTests
{
    [Theory]
    [InlineData(false, typeof(OrleansMessageRejectionException))]
    [InlineData(true, typeof(TimeoutException))]
    public Task A_killed_silo_stays_active_and_calls_to_it_are_refused_or_time_out(bool isHostGone, Type failure) =>
        Scenario.RunAsync(3, kv =>
        {
            kv.Nodes[2].Kill(isHostGone);
            kv.Pass(60);
            Assert.NotNull(AddressAt(kv, 0, "n2"));
            Assert.Throws(failure, () => kv.At(0, node => node.Service<IGrainFactory>().GetGrain<IGossipGrain>("n2").GetHistoryAsync()));
        });

    [Fact]
    public Task News_of_a_stop_and_of_a_restart_travels_only_over_links_that_are_up() => Scenario.RunAsync(4, kv =>
    {
        var (before, links) = (AddressAt(kv, 0, "n2"), kv.LinksAround(static node => node == 0));
        links.ForEach(static link => link.Cut());
        kv.Nodes[2].Kill();
        kv.Run(kv.Nodes[2].StartAsync);
        kv.Run(kv.Nodes[3].StopAsync);
        kv.Pass(10);
        Assert.Equal(before, AddressAt(kv, 0, "n2"));
        Assert.NotNull(AddressAt(kv, 0, "n3"));
        Assert.Null(AddressAt(kv, 1, "n3"));

        links.ForEach(static link => link.Mend());
        kv.Pass(10);
        Assert.Equal(AddressAt(kv, 2, "n2"), AddressAt(kv, 0, "n2"));
        Assert.Null(AddressAt(kv, 0, "n3"));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_node_that_starts_alone_knows_the_others_unless_its_disk_was_wiped(bool isWiped) => Scenario.RunAsync(3, kv =>
    {
        foreach (var node in kv.Nodes) node.Kill();
        if (isWiped) kv.Nodes[0].Wipe();
        kv.Run(kv.Nodes[0].StartAsync);
        Assert.Equal(isWiped, AddressAt(kv, 0, "n1") is null);
    });

    private static SiloAddress? AddressAt(Scenario kv, int at, string node) => kv.Nodes[at].Service<ActiveNodes>().AddressOf(node);
}
