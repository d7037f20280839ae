using OrleansKv.Membership;
using OrleansKv.Replication;
using OrleansKv.Scrub;

namespace OrleansKv.Access;

public sealed class MonitoringClientTests : ScrubCluster
{
    [Fact]
    public async Task An_Orleans_client_that_may_monitor_counts_lost_keys_without_their_names_and_only_lists_links()
    {
        await StartAsync(1);
        await PutAsync(("plain", "hidden"), "rotten value");
        Flip("rotten", All[..1]);
        await ScrubAsync(All[0]);
        var (root, monitor) = (MonitorRightTests.Root, MonitorRightTests.Monitor);
        var access = Kv.Service<IGrainFactory>().GetGrain<IAccessGrain>(0);
        foreach (var key in new[] { root.Key, monitor.Key }) Assert.Null((await access.AddAsync(key)).Refusal);

        foreach (var (text, names) in new[] { (root.Text, 1), (monitor.Text, 0) })
        {
            RequestContext.Set(PresentedKey.ContextName, text);
            var ofStatus = (await Kv.Grains.GetGrain<IClusterGrain>(0).GetNodesAsync()).Nodes.Single().Report!.Scrub!.Last!;
            var ofScrub = (await Scrubs.GetScrubsAsync()).Single().Scrub!.Last!;
            Assert.All([ofStatus, ofScrub], last => Assert.Equal((1, names), (last.Lost, last.LostKeys.Length)));
        }

        var links = Kv.Grains.GetGrain<IReplicationGrain>(0);
        Assert.NotNull((await links.ManageAsync(new(LinkAction.List))).View);
        foreach (var action in Enum.GetValues<LinkAction>().Except([LinkAction.List]))
            await Assert.ThrowsAsync<AccessRefusedException>(async () => await links.ManageAsync(new(action, "west")));
    }
}
