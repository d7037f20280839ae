using Orleans.Metadata;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Cluster;

public sealed class IdleCollectionTests
{
    /// <summary>After the machine's clock has gone back by more than the collection age, Orleans fails to activate any other.</summary>
    [Fact]
    public void Every_grain_is_exempt_from_idle_collection() => Assert.All(
        typeof(GossipGrain).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(Grain))),
        static grain => Assert.True(grain.IsDefined(typeof(KeepAliveAttribute), inherit: true)));

    [Fact]
    public async Task Orleans_reads_the_attributes_that_grains_inherit()
    {
        await using var kv = await KvTestCluster.StartAsync(1);
        var grains = kv.Service<IClusterManifestProvider>().LocalGrainManifest.Grains;
        foreach (var (grain, placement) in new[] { ("gossip", "PinnedPlacement"), ("cluster", "StatelessWorkerPlacement") })
        {
            var properties = grains[GrainType.Create(grain)].Properties;
            Assert.Equal(placement, properties[WellKnownGrainTypeProperties.PlacementStrategy]);
            Assert.Equal("pinned", properties[WellKnownGrainTypeProperties.GrainDirectory]);
            Assert.Equal("true", properties[WellKnownGrainTypeProperties.Reentrant]);
            Assert.Contains(WellKnownGrainTypeProperties.IdleDeactivationPeriod, properties.Keys);
            Assert.Equal(grain == "gossip", properties.ContainsKey(WellKnownGrainTypeProperties.Immovable));
        }
    }
}
