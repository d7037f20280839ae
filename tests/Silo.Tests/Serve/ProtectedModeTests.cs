using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Access;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Serve;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Silo.Export;
using OrleansKv.Silo.Seeds;
using OrleansKv.Storage.States;
using OrleansKv.Upgrade;

namespace OrleansKv.Silo.Serve;

/// <summary>No test here listens beyond loopback. Those that do are in Cluster.Tests, in network namespaces.</summary>
public sealed class ProtectedModeTests : IAsyncLifetime
{
    private const string Key = "a-secret-that-is-32-letters-long";

    /// <summary>These nodes have no Redis listener, so it is only a setting.</summary>
    private static readonly string[] Exposed = ["--Kv:Redis:Port=6379", "--Kv:Redis:Address=0.0.0.0"];

    private static readonly AccessKey Created = new AccessOptions { AdminKey = Key }.Key! with { Name = "ops" };

    private readonly SeedNodes _nodes = new();

    private string Data => Path.Combine(_nodes.Directory, "new");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Theory]
    [InlineData("0.0.0.0", "Kv:Node:BindAddress=0.0.0.0")]
    [InlineData("::", "Kv:Node:BindAddress=::")]
    [InlineData("192.0.2.1", "Kv:Node:AdvertisedAddress=192.0.2.1")]
    [InlineData("192.0.2.1:11111", "Kv:Clustering:Seeds=127.0.0.1,192.0.2.1")]
    [InlineData("0.0.0.0:6379", "Kv:Redis:Port=6379", "Kv:Redis:Address=0.0.0.0")]
    [InlineData("http://0.0.0.0:2", "urls=http://127.0.0.1:1;http://0.0.0.0:2")]
    [InlineData("https://[::]:1", "urls=https://[::]:1")]
    [InlineData("http://+:1", "urls=http://+:1")]
    [InlineData("http://localhost.example:1", "urls=http://localhost.example:1")]
    [InlineData("http://*:1", "http_ports=1")]
    [InlineData("https://*:1", "https_ports=1")]
    [InlineData("http://*:2", "urls=http://127.0.0.1:1", "Kestrel:Endpoints:Own:Url=http://*:2")]
    [InlineData("http://*:1", "http_ports=1", "preferHostingUrls=true", "Kestrel:Endpoints:Own:Url=http://localhost:2")]
    [InlineData("http://*:1", "http_ports=1", $"Kv:Access:MonitorKey={Key}", "Kv:Access:OpenToAnyone=false")]
    [InlineData("0.0.0.0", "Kv:Node:BindAddress=0.0.0.0", "Kv:Store:Kind=Memory")]
    public void A_new_node_beyond_loopback_needs_a_key_or_the_named_risk(string address, params string[] settings)
    {
        AssertNames(address, Assert.Throws<ArgumentException>(() => Protect(settings)).Message);
        Protect([.. settings, $"Kv:Access:AdminKey=another-{Key}"]);
        Protect([.. settings, "Kv:Access:OpenToAnyone=true"]);
    }

    [Theory]
    [InlineData("urls=http://localhost:1;http://kv.localhost:1;http://[::1]:1;http://127.0.0.2:1;http://unix:/run/kv.sock")]
    [InlineData("urls=http://127.0.0.1:1", "http_ports=8080")]
    [InlineData("urls=http://*:1", "Kestrel:Endpoints:Own:Url=http://127.0.0.1:2")]
    [InlineData("Kv:Redis:Address=0.0.0.0")]
    [InlineData("Kv:Node:BindAddress=::1", "Kv:Node:AdvertisedAddress=localhost", "Kv:Clustering:Seeds=localhost,127.0.0.3")]
    public void A_node_on_loopback_needs_neither(params string[] settings) => Protect(settings);

    [Fact]
    public async Task A_refused_first_start_creates_nothing()
    {
        using var error = new StringWriter();
        string[] line = ["serve", "--name=a", "--members=a", "--address=192.0.2.1", $"--data={Data}", $"--Kv:Clustering:Directory={Data}"];
        Assert.Equal(2, await KvCommandLine.RunAsync(line, TextWriter.Null, error));
        AssertNames("192.0.2.1", error.ToString());
        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public async Task A_node_with_data_starts_beyond_loopback_once_a_key_was_created()
    {
        string[] alone = [_nodes.SeedAt(0), "--Kv:Members=a"];
        await _nodes.StartAsync(0, "a", alone);
        await _nodes.StopAsync(0, isInOrder: true);
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => _nodes.StartAsync(0, "a", [.. alone, .. Exposed]));
        AssertNames("0.0.0.0:6379", refusal.Message);

        await _nodes.StartAsync(0, "a", alone);
        var access = _nodes.Service<IGrainFactory>(0).GetGrain<IAccessGrain>(0);
        await Eventually.TrueAsync(async () => (await access.AddAsync(Created)).Error is null, "the key is created");
        await _nodes.StopAsync(0, isInOrder: true);
        await _nodes.StartAsync(0, "a", [.. alone, .. Exposed]);
        Assert.Contains(Created.Id, _nodes.Service<NodeCatalog>(0).State.Keys.Keys);
    }

    [Fact]
    public async Task Keys_that_await_the_import_count_too()
    {
        // Without the other two members it gets no catalog.
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0));
        var cache = _nodes.Service<NodeStates>(0).KeeperOf<OldMetadata.Cache>("buckets", GrainId.Create("ring", "a"));
        Assert.True(await cache.SaveAsync(static _ => new() { AccessKeys = [Created] }));
        await _nodes.StopAsync(0, isInOrder: true);
        await _nodes.StartAsync(0, "a", [_nodes.SeedAt(0), .. Exposed]);
        Assert.True(_nodes.Service<NodeCatalog>(0).AwaitsImport);
    }

    [Theory]
    [InlineData("the silo address 192.0.2.1:1", "192.0.2.1", null, null)]
    [InlineData("the silo address 192.0.2.1:3", "127.0.0.1", "192.0.2.1:3", null)]
    [InlineData("the gateway address 192.0.2.1:4", "127.0.0.1", null, "192.0.2.1:4")]
    public async Task A_silo_of_ones_own_is_refused_too(string address, string advertised, string? siloAt, string? gatewayAt)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo.UseLocalhostClustering()
            .Configure<SiloOptions>(static options => options.SiloName = "node-1")
            .Configure<EndpointOptions>(endpoints =>
            {
                (endpoints.AdvertisedIPAddress, endpoints.SiloPort) = (IPAddress.Parse(advertised), 1);
                endpoints.SiloListeningEndpoint = siloAt is null ? null : IPEndPoint.Parse(siloAt);
                endpoints.GatewayListeningEndpoint = gatewayAt is null ? null : IPEndPoint.Parse(gatewayAt);
            })
            .AddOrleansKv(new KvNodeOptions { Members = UpCluster.Members(1) }).UseLogStore(Data));
        using var host = builder.Build();
        AssertNames(address, (await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync())).Message);
        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public async Task Kestrels_endpoints_do_not_open_kv_up()
    {
        await using var up = KvProcess.Up(new Dictionary<string, string> { ["Kestrel__Endpoints__Own__Url"] = "http://192.0.2.1:1" });
        Assert.Equal(1, await up.EndedAsync());
        await Eventually.TrueAsync(() => Task.FromResult(up.Said.Contains("Start with --keys, or set")), () => up.Said);
    }

    [Theory]
    [InlineData("urls=https://127.0.0.1:1")]
    [InlineData("https_ports=1")]
    [InlineData("Kestrel:Endpoints:Own:Url=HTTPS://*:1")]
    [InlineData("Kv:Tls:Certificate=tls.crt")]
    public void A_node_with_TLS_must_say_whether_its_Redis_port_has_it(string tls)
    {
        foreach (var unset in new[] { "Kv:ClusterId=a", "Kv:Redis:Tls=" })
        {
            var refusal = Assert.Throws<ArgumentException>(() => Read([tls, unset, .. Exposed])).Message;
            Assert.All(["0.0.0.0:6379", "Kv:Redis:Tls=true", "Kv:Redis:Tls=false"], part => Assert.Contains(part, refusal));
        }

        Assert.True(Read([tls, "Kv:Redis:Tls=true", .. Exposed]).Redis.UsesTls);
        Assert.False(Read([tls, "Kv:Redis:Tls=false", .. Exposed]).Redis.UsesTls);
        Assert.False(Read([tls, "Kv:Redis:Port=6379"]).Redis.UsesTls);
        Assert.False(Read(Exposed).Redis.UsesTls);
    }

    [Fact]
    public void An_empty_key_file_is_named()
    {
        File.WriteAllText(Data, "\n");
        var refusal = Assert.Throws<ArgumentException>(() => Read([$"Kv:Access:AdminKeyFile={Data}"]));
        Assert.Contains("Kv:Access:AdminKeyFile names an empty file", refusal.Message);
    }

    private static void AssertNames(string address, string refusal) =>
        Assert.All([$" {address} ", "Kv:Access:AdminKey", "Kv:Access:OpenToAnyone=true"], part => Assert.Contains(part, refusal));

    private ServeSettings Read(string[] settings) => ServeConfiguration.Read(BuilderOf(settings).Configuration);

    private void Protect(string[] settings) => ServeProtection.Add(BuilderOf(settings), Read(settings));

    private WebApplicationBuilder BuilderOf(string[] settings)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Configuration.AddCommandLine(["Kv:Node:Name=a", "Kv:Members=a", $"Kv:Store:Directory={Data}", .. settings]);
        return builder;
    }
}
