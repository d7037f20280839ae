using OrleansKv.Admission.Gate;
using OrleansKv.Catalog;
using OrleansKv.Primitives.Catalog;

namespace OrleansKv.Access;

public sealed class MonitorRightTests
{
    internal static readonly (AccessKey Key, string Text) Root = AccessTests.New("root", new AccessGrant(null, AccessRights.Administer));
    internal static readonly (AccessKey Key, string Text) Monitor = AccessTests.New("eye", new AccessGrant(null, AccessRights.Monitor));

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
