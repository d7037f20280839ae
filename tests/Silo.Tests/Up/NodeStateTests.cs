using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Stores;
using OrleansKv.Ring;
using OrleansKv.Silo.Released;

namespace OrleansKv.Silo.Up;

/// <summary>What nodes of <c>kv up</c> keep beside their replicas.</summary>
public sealed class NodeStateTests : IDisposable
{
    private readonly DataDirectory _data = new();

    public void Dispose() => _data.Dispose();

    [Fact]
    public async Task The_history_of_the_ring_outlives_the_process()
    {
        var before = await WithClusterAsync(static grains => grains.GetGrain<IRingGrain>("node-2").GetHistoryAsync().AsTask());
        var after = await WithClusterAsync(static grains => grains.GetGrain<IRingGrain>("node-2").GetHistoryAsync().AsTask());
        Assert.Equal(before.Versions.Single().Since, after.Versions.Single().Since);
        Assert.Equal(["node-1", "node-2"], after.Versions.Single().Members.Select(static member => member.Node));
    }

    [Theory]
    [Trait("Part", "slow")]
    [MemberData(nameof(ReleasedDataTests.Releases), MemberType = typeof(ReleasedDataTests))]
    public async Task The_history_that_an_earlier_release_has_kept_goes_on(string release)
    {
        await ReleasedDataTests.ExtractAsync(release, _data.Info.FullName);
        var started = DateTimeOffset.UtcNow;
        var history = await WithClusterAsync(static grains => grains.GetGrain<IRingGrain>("node-2").GetHistoryAsync().AsTask(), nodes: 5);
        Assert.True(history.Versions[0].Since < started);
    }

    [Fact]
    public async Task A_node_s_reminders_fire_while_all_other_nodes_are_dead()
    {
        await using var cluster = new UpCluster(new KvNodeOptions { Members = UpCluster.Members(3) }, StoreSettings.Memory);
        var names = await UseAsync(cluster, async _ =>
        {
            Assert.True(await cluster.KillAsync("node-1"));
            Assert.True(await cluster.KillAsync("node-3"));
            var bell = cluster.EntryFrom(0)!.Grains.GetGrain<IBellGrain>("bell@node-2");
            await bell.SetAsync();
            await Eventually.TrueAsync(async () => await bell.CountRingsAsync() > 0, "the reminder fires");
            return await bell.GetNamesAsync();
        });
        Assert.Equal(["bell"], names.ToArray());
    }

    private async Task<T> WithClusterAsync<T>(Func<IGrainFactory, Task<T>> use, int nodes = 2)
    {
        await using var cluster = new UpCluster(new KvNodeOptions { Members = UpCluster.Members(nodes) }, _data.Settings);
        return await UseAsync(cluster, use);
    }

    private static async Task<T> UseAsync<T>(UpCluster cluster, Func<IGrainFactory, Task<T>> use)
    {
        await cluster.StartAsync(CancellationToken.None);
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(cluster.Connect);
        using var client = builder.Build();
        await client.StartAsync();
        var result = await use(client.Services.GetRequiredService<IGrainFactory>());
        await client.StopAsync();
        await cluster.StopAsync(CancellationToken.None);
        return result;
    }
}
