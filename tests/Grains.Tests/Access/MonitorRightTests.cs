using OrleansKv.Catalog;
using OrleansKv.Membership;
using OrleansKv.Replication;
using OrleansKv.Scrub;

namespace OrleansKv.Access;

public sealed class MonitorRightTests : ScrubCluster
{
    private static readonly (AccessKey Key, string Text) Root = AccessTests.New("root", new AccessGrant(null, AccessRights.Administer));
    private static readonly (AccessKey Key, string Text) Monitor = AccessTests.New("eye", new AccessGrant(null, AccessRights.Monitor));

    [Fact]
    public async Task An_Orleans_client_that_may_monitor_counts_lost_keys_without_their_names_and_only_lists_links()
    {
        await StartAsync(1);
        await PutAsync(("plain", "hidden"), "rotten value");
        Flip("rotten", All[..1]);
        await ScrubAsync(All[0]);
        var access = Kv.Service<IGrainFactory>().GetGrain<IAccessGrain>(0);
        foreach (var key in new[] { Root.Key, Monitor.Key }) Assert.Null((await access.AddAsync(key)).Refusal);

        foreach (var (text, names) in new[] { (Root.Text, 1), (Monitor.Text, 0) })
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

    [Theory]
    [InlineData(FeatureLevel.Catalog, true)]
    [InlineData(FeatureLevel.PeerProof, false)]
    public void A_key_gets_the_right_only_once_all_nodes_know_it(int level, bool isRefused)
    {
        var state = CatalogState.Empty.Apply(new CatalogChange { Level = level, Keys = [Root.Key] });

        var refusal = state.AddKey(Monitor.Key, DateTimeOffset.UtcNow).Refusal;

        Assert.Equal(isRefused, refusal is not null);
        if (isRefused) Assert.Contains("needs feature level 3", refusal!.Detail);
    }

    [Fact]
    public void The_right_is_on_the_cluster_and_not_on_buckets()
    {
        Assert.Null(AccessGrant.Check([new(null, AccessRights.Monitor | AccessRights.Administer)]));
        Assert.NotNull(AccessGrant.Check([new("*", AccessRights.Monitor)]));
        Assert.NotNull(AccessGrant.Check([new(null, AccessRights.Monitor | AccessRights.Read)]));
    }

    [Fact]
    public void A_node_that_doubts_its_keys_can_still_be_monitored()
    {
        var answer = new AccessAnswer(AccessState.On, Monitor.Key) { Doubt = "It may have forgotten." };

        Assert.Null(new Permission(AccessNeed.Monitor).Check(answer));
        Assert.NotNull(new Permission(AccessNeed.AdministerCluster).Check(answer));
    }
}
