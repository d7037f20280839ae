using OrleansKv.Catalog;
using OrleansKv.Cluster;
using OrleansKv.Ring;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Versioning;

namespace OrleansKv.Upgrade;

public sealed class LevelRiseTests
{
    private const string Node = "Silo_0";

    private readonly MemoryNodeStore _store = new(new Actor(Node, 1));

    [Fact]
    public async Task A_node_whose_catalog_is_damaged_does_not_go_back_to_level_1()
    {
        await (await StartAsync(FeatureLevel.Oldest)).DisposeAsync();
        await using (var kv = await StartAsync(FeatureLevel.Catalog))
        {
            await Eventually.TrueAsync(
                () => Task.FromResult(kv.Service<CatalogJournal>().StoredVersion > CatalogImport.Version), "the level has risen");
            foreach (var record in (string[])["0.0", "0.1"])
            {
                var keeper = kv.Service<NodeStates>().KeeperOf<CatalogJournal.Kept>(CatalogJournal.Name, GrainId.Create("record", record));
                Assert.True(await keeper.SaveAsync(static _ => new()));
            }
        }

        await using var damaged = await StartAsync(FeatureLevel.Catalog, isFormed: false);
        Assert.Equal(0, (await damaged.Service<IGrainFactory>().GetGrain<IRingAgreementGrain>(Node).IntroduceAsync()).ClusterLevel);
        Assert.False(damaged.Service<NodeCatalog>().Known.IsCompleted);
    }

    [Theory]
    [InlineData(NodeIntroduction.CatalogFormat, FeatureLevel.Latest, "is rising")]
    [InlineData(NodeFormat.Version, 0, "earlier release")]
    public async Task Level_1_takes_no_change_beside_a_node_that_has_the_catalog_or_is_too_old(int format, int release, string reason)
    {
        await using var kv = await StartAsync(FeatureLevel.Oldest, alter: node =>
            node with { StoreFormat = format, ReleaseLevel = release, KnowsChanges = release > 0 });
        var catalog = kv.Service<ClusterCatalog>();
        var error = await catalog.InTurnAsync(
            () => catalog.ChangeAsync(static state => state.Forget(1), DateTimeOffset.UtcNow.AddSeconds(2)));
        Assert.Contains(reason, error?.Detail);
    }

    private Task<KvTestCluster> StartAsync(int level, bool isFormed = true, Func<NodeIntroduction, NodeIntroduction>? alter = null) =>
        KvTestCluster.StartAsync(
            1, options => options with { Coordination = options.Coordination with { MaxFeatureLevel = level } }, _ => _store,
            isFormed: isFormed, configureSilo: (_, silo) => silo.AddIncomingGrainCallFilter(async call =>
            {
                await call.Invoke();
                if (alter is not null && call.Result is NodeIntroduction node) call.Result = alter(node);
            }));
}
