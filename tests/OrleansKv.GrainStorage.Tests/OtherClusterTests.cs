using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Hosting;
using OrleansKv.Ring;

namespace OrleansKv.GrainStorage;

/// <summary>An application that is an Orleans cluster of its own, and reaches the store's through its gateways.</summary>
[Trait("Part", "long")]
public sealed class OtherClusterTests : IAsyncLifetime
{
    private static readonly string[] Nodes = ["node-1", "node-2", "node-3"];

    private readonly Dictionary<string, IHost> _nodes = [];
    private readonly Dictionary<string, string> _gateways = [];

    public async Task InitializeAsync()
    {
        IPEndPoint? first = null;
        foreach (var node in Nodes)
        {
            var (silo, gateway) = (TestPorts.Free(), TestPorts.Free());
            first ??= new IPEndPoint(IPAddress.Loopback, silo);
            _nodes[node] = await StartAsync(node, silo, gateway, first, "orleanskv", static silo => silo.AddOrleansKv(new KvNodeOptions
            {
                Members = [.. Nodes.Select(static node => new RingMember(node, 1, node))],
            }));
            _gateways[node] = $"127.0.0.1:{gateway}";
        }
    }

    [Fact]
    public async Task Its_grains_keep_their_states_in_the_store_also_when_a_node_dies()
    {
        var port = TestPorts.Free();
        using var application = await StartAsync("app", port, TestPorts.Free(), new IPEndPoint(IPAddress.Loopback, port), "shop", silo =>
        {
            silo.Services.AddOrleansKv(options => options with { Orleans = new KvOrleansOptions { Gateways = _gateways } });
            silo.AddOrleansKvGrainStorageAsDefault();
        });
        var grains = application.Services.GetRequiredService<IGrainFactory>();
        var counters = Enumerable.Range(0, 10).Select(i => grains.GetGrain<ICounterGrain>($"{i}")).ToArray();
        foreach (var counter in counters)
            Assert.Equal(1, await counter.AddOneAsync());

        await _nodes["node-2"].StopAsync(new CancellationToken(canceled: true));
        foreach (var counter in counters)
            Assert.Equal(2, await counter.AddOneAsync());

        // Its silo alone does not make a client: the application's own grains are not those of the store.
        var client = application.Services.GetRequiredService<IKvClient>();
        Assert.Equal(10, await client.ListKeysAsync("grain-state").CountAsync());
        await application.StopAsync();
    }

    [Fact]
    public async Task A_program_needs_no_orleans_client_to_use_the_gateways()
    {
        using var client = new KvClient(new KvClientOptions { Orleans = new KvOrleansOptions { Gateways = _gateways } });
        await client.PutAsync("b", "k", "v"u8.ToArray());
        Assert.True((await client.GetAsync("b", "k")).IsFound);
    }

    [Fact]
    public async Task Gateways_that_nobody_serves_are_told_as_a_cluster_that_cannot_be_reached()
    {
        var gateways = new Dictionary<string, string> { ["node-1"] = $"127.0.0.1:{TestPorts.Free()}" };
        var options = new KvClientOptions { Orleans = new KvOrleansOptions { Gateways = gateways }, MaxRetries = 0 };
        await using var client = new KvClient(options);
        var failure = await Assert.ThrowsAsync<KvException>(() => client.PutAsync("b", "k", "v"u8.ToArray()));
        Assert.Equal((KvCodes.ClusterUnavailable, true), (failure.Code, failure.IsCertainlyUndone));
    }

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes.Values.Reverse())
        {
            await node.StopAsync();
            node.Dispose();
        }
    }

    private static async Task<IHost> StartAsync(
        string name, int silo, int gateway, IPEndPoint first, string cluster, Action<ISiloBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(orleans =>
        {
            orleans.UseLocalhostClustering(silo, gateway, first, cluster, cluster);
            orleans.UseInMemoryReminderService();
            orleans.Configure<SiloOptions>(options => options.SiloName = name);
            configure(orleans);
        });
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
