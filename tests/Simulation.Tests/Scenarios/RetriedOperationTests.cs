using OrleansKv.Coordination.Quorums;
using OrleansKv.DataTypes;
using static OrleansKv.Simulation.Catalog.CatalogClient;

namespace OrleansKv.Simulation.Tests.Scenarios;

public sealed class RetriedOperationTests
{
    [Fact]
    public Task An_increment_counts_once_if_its_retry_waits_for_the_catalog_at_a_node_with_a_new_disk() => Scenario.RunAsync(3, cluster =>
    {
        cluster.MakeBucket("counters", Counters);
        var increment = new DataUpdate(("counters", "k"), DataOperation.Increment(1), "once", WithValue: true);
        Assert.Equal(1, cluster.At(0, node => node.Data.UpdateAsync(increment, default)).Value?.Number);

        var (wiped, links) = (cluster.Nodes[2], cluster.LinksAround(static node => node == 2));
        wiped.Kill();
        wiped.Wipe();
        links.ForEach(static link => link.Cut());
        cluster.Run(wiped.StartAsync);
        Assert.Equal(0, wiped.Service<Peers>().Level);

        var patient = increment with { Timeout = TimeSpan.FromSeconds(30) };
        var retry = wiped.Process!.Run(() => wiped.Data.UpdateAsync(patient, default).AsTask());
        cluster.Pass(1);
        links.ForEach(static link => link.Mend());
        DataResult? result = null;
        cluster.Run(async () => result = await retry);
        Assert.Equal((null, 1), (result!.Error, result.Value?.Number));
    });
}
