using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Membership;
using OrleansKv.Replicas;
using OrleansKv.Testing;

namespace OrleansKv.GrainStorage;

/// <summary>Replicas answer reads but take no copies. So a read can find a write that only one node has.</summary>
public sealed class QuorumTests
{
    private const string StateName = "stock";

    private readonly GrainId _grain = GrainId.Create("inventory", "one");
    private volatile bool _refusesCopies;

    [Fact]
    [Trait("Part", "long")]
    public async Task A_write_succeeds_only_when_it_outlives_the_node_that_took_it()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            ConfigureSilo = (_, silo) => silo
                .AddOrleansKvGrainStorageAsDefault(static options => options.AllowStrongBucket = true)
                .InterceptReplicaCalls(FilterAsync),
        });
        await StorageCluster.MakeStrongAsync(cluster.Client);
        IGrainStorage StorageOf(string node) => cluster.ServicesOf(node).GetRequiredService<IGrainStorage>();
        var state = new GrainState<Inventory>(new Inventory { Count = 1 });
        await StorageOf("node-1").WriteStateAsync(StateName, _grain, state);
        var serviceId = cluster.ServicesOf("node-1").GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        var located = await cluster.Grains.GetGrain<IClusterGrain>(0)
            .LocateAsync(new("grain-state", $"{serviceId}/{StateName}/{_grain}"), CancellationToken.None);
        var (first, second) = (located.Replicas[0].Node, located.Replicas[1].Node);

        (_refusesCopies, state.State.Count) = (true, 2);
        await Assert.ThrowsAsync<KvException>(() => StorageOf(first).WriteStateAsync(StateName, _grain, state));
        _refusesCopies = false;
        await StorageOf(first).WriteStateAsync(StateName, _grain, state);
        await cluster.KillAsync(first);

        var read = new GrainState<Inventory>();
        await StorageOf(second).ReadStateAsync(StateName, _grain, read);
        Assert.Equal(2, read.State.Count);
    }

    private Task FilterAsync(LinkMessage call) =>
        _refusesCopies && call is StoreCall ? Task.FromException(new IOException("The replica takes no copy.")) : Task.CompletedTask;
}
