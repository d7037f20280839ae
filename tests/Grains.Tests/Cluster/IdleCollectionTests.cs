using OrleansKv.Membership;

namespace OrleansKv.Cluster;

public sealed class IdleCollectionTests
{
    /// <summary>After the machine's clock has gone back by more than the collection age, Orleans fails to activate any other.</summary>
    [Fact]
    public void Every_grain_is_exempt_from_idle_collection() => Assert.All(
        typeof(GossipGrain).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(Grain))),
        static grain => Assert.True(grain.IsDefined(typeof(KeepAliveAttribute), inherit: false)));
}
