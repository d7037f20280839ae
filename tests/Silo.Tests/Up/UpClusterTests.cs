using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Membership;
using OrleansKv.Node.Stores;

namespace OrleansKv.Silo.Up;

/// <summary>No node of a cluster in one process is special, the first one least of all.</summary>
public sealed class UpClusterTests
{
    [Fact]
    public async Task A_node_whose_silo_fails_ends_alone_and_is_started_again()
    {
        await using var up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);
        using var http = new HttpClient { BaseAddress = new Uri(up.Url) };
        var first = Enumerable.Range(0, 3).Select(i => up.Cluster.EntryFrom((uint)i)!.Services).ToList();
        var orleans = first[1].GetRequiredService<IFatalErrorHandler>();
        orleans.OnFatalException(exception: new InvalidOperationException("The silo broke."));
        using var patience = new CancellationTokenSource(Eventually.Patience);
        var writes = 0;
        // One slow write can outlast the node's whole absence, so the new silo is what to look for.
        while (first.Contains(up.Cluster.EntryFrom(1)!.Services)) await PutAsync();
        Assert.Equal("node-2", up.Cluster.EntryFrom(1)!.Services.GetRequiredService<ILocalSiloDetails>().Name);
        Assert.Equal([first[0], first[2]], [up.Cluster.EntryFrom(0)!.Services, up.Cluster.EntryFrom(2)!.Services]);

        async Task PutAsync()
        {
            using var content = new StringContent("x");
            using var response = await http.PutAsync($"/v1/buckets/b/keys/{writes++}", content, patience.Token);
            Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task After_the_first_node_was_killed_and_came_back_the_failures_of_others_are_still_noticed()
    {
        await using var cluster = new UpCluster(new KvNodeOptions { Members = UpCluster.Members(4) }, StoreSettings.Memory);
        await cluster.StartAsync(CancellationToken.None);
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(cluster.Connect);
        using var client = builder.Build();
        await client.StartAsync();
        var view = client.Services.GetRequiredService<IClusterClient>().GetGrain<IClusterGrain>(0);

        Assert.True(await cluster.KillAsync("node-1"));
        await WaitForAsync("node-1", NodeStatus.Down);
        Assert.True(await cluster.RestartAsync("node-1"));
        await WaitForAsync("node-1", NodeStatus.Up);
        Assert.True(await cluster.KillAsync("node-3"));
        await WaitForAsync("node-3", NodeStatus.Down);
        await client.StopAsync();

        async Task WaitForAsync(string node, NodeStatus status)
        {
            using var patience = new CancellationTokenSource(Eventually.Patience);
            using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
            while (await StatusAsync(node) != status)
                await pause.WaitForNextTickAsync(patience.Token);
        }

        // What the client sends to a node in the moment of its end may never be answered.
        async Task<NodeStatus?> StatusAsync(string node)
        {
            try
            {
                return (await view.GetClusterAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(3))).Nodes.Single(each => each.Node == node).Status;
            }
            catch (TimeoutException)
            {
                return null;
            }
        }
    }
}
