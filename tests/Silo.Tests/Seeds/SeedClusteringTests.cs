using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Messaging;
using OrleansKv.Catalog;
using OrleansKv.Node.Seeds;
using OrleansKv.Ring;
using OrleansKv.Seeds;
using OrleansKv.Silo.Export;
using OrleansKv.Silo.Security;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Silo.Seeds;

[Trait("Part", "long")]
public sealed class SeedClusteringTests : IAsyncLifetime
{
    private readonly SeedNodes _nodes = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    [Trait("Part", "slow")]
    public async Task Nodes_find_each_other_through_a_seed_that_starts_last_and_later_without_it()
    {
        await _nodes.StartAsync(1, "b", _nodes.SeedAt(0));
        await _nodes.StartAsync(2, "c", _nodes.SeedAt(0));
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0));
        for (var place = 0; place < 3; place++) await KnowsAsync(place, "a b c");
        await _nodes.StopAsync(1, isInOrder: true);
        await KnowsAsync(0, "a c");
        await _nodes.StopAsync(2, isInOrder: true);
        Assert.DoesNotContain(_nodes.Log.Entries, static entry => entry.Level >= LogLevel.Warning);
        await _nodes.StopAsync(0, isInOrder: false);

        // Nobody answers, so this is what it has remembered.
        await _nodes.StartAsync(1, "b", _nodes.SeedAt(0));
        Assert.Equal("a b c", NamesAt(1));
        await _nodes.StartAsync(3, "c", _nodes.SeedAt(0), $"--Kv:Store:Directory={_nodes.Directory}/2");
        await Eventually.TrueAsync(() => Task.FromResult(PortOf("c", at: 1) == _nodes.Ports[3].Silo), "b has the new address of c");
        Assert.Equal("c", (await _nodes.Service<IGrainFactory>(1).GetGrain<IRingGrain>("c").GetTokensAsync()).Node);
    }

    [Fact]
    public async Task A_name_that_is_in_use_and_a_node_of_another_cluster_are_refused_and_change_nothing()
    {
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0));
        await _nodes.StartAsync(1, "b", _nodes.SeedAt(0));
        await KnowsAsync(0, "a b");
        var before = _nodes.Service<NodeMembershipTable>(0).Book;
        Assert.Contains("The name 'a' is in use", await RefusalAsync("a"));
        Assert.Contains("The name 'b' is in use", await RefusalAsync("b"));
        Assert.Contains("Kv:ClusterId is 'other'", await RefusalAsync("c", "--Kv:ClusterId=other"));
        Assert.Contains("Kv:Members must name", await RefusalAsync("c", "--Kv:Members=c,d"));

        var stranger = new AddressMessage(_nodes.Service<ClusterIdentity>(0), AddressBookTests.At("c", _nodes.Ports[3].Silo));
        Assert.Equal("a", (await AskPlainlyAsync(_nodes.Ports[0].Gateway, stranger)).Sender?.Node);
        Assert.Same(before, _nodes.Service<NodeMembershipTable>(0).Book);

        async Task<string> RefusalAsync(string name, params string[] settings) => (await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => _nodes.StartAsync(2, name, [_nodes.SeedAt(0), "--Kv:Store:Kind=Memory", .. settings]))).Message;
    }

    [Fact]
    public async Task A_running_process_is_told_when_another_takes_its_name()
    {
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0));
        using var peer = new PlainPeer();
        var first = AddressBookTests.At("b", peer.Port, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var twin = AddressBookTests.At("b", _nodes.Ports[3].Silo, first.Version + 1, generation: 2);
        await _nodes.Service<AddressExchange>(0).LearnAsync([first]);
        await _nodes.Service<AddressExchange>(0).LearnAsync([twin]);

        for (AddressMessage? told = null; told?.Known?.Contains(twin) != true;) told = await peer.NextRequestAsync();
    }

    [Fact]
    public async Task A_process_that_is_told_of_a_later_one_with_its_name_claims_the_name_in_its_answer()
    {
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0));
        await _nodes.StartAsync(1, "b", _nodes.SeedAt(0));
        await KnowsAsync(0, "a b");
        var (teller, first) = (_nodes.Service<NodeMembershipTable>(0).Book.Own, _nodes.Service<NodeMembershipTable>(1).Book.Own);
        var twin = AddressBookTests.At("b", _nodes.Ports[3].Silo, first.Version + 10, first.Generation + 1);
        var card = await _nodes.Service<NodeIdentity>(0).CardAsync();
        var told = new AddressMessage(_nodes.Service<ClusterIdentity>(0), teller, Known: [twin], Level: FeatureLevel.Latest, Card: card);

        var reply = await AskPlainlyAsync(_nodes.Ports[1].Silo, told);

        Assert.Equal(first with { Version = twin.Version + 1, Rival = twin.Process }, reply.Sender);
    }

    [Fact]
    public async Task Remembered_addresses_let_in_neither_a_node_with_other_members_nor_a_copy_of_its_data()
    {
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0));
        await _nodes.StartAsync(1, "b", _nodes.SeedAt(0));
        await KnowsAsync(1, "a b");
        await _nodes.StopAsync(1, isInOrder: true);
        await Assert.ThrowsAsync<OrleansConfigurationException>(() => _nodes.StartAsync(1, "b", _nodes.SeedAt(0), "--Kv:Members=a,b,c,d"));
        await _nodes.StartAsync(2, "b", _nodes.SeedAt(2), $"--Kv:Store:Directory={_nodes.Directory}/1");
        Assert.Equal(("a", "b"), (NamesAt(0), NamesAt(2)));
    }

    [Fact]
    public async Task An_address_of_another_machine_ends_the_start_with_a_sentence()
    {
        await using var node = KvProcess.Serve(
            new Dictionary<string, string>(), "--name=a", "--members=a", "--address=192.0.2.1", "--Kv:Store:Kind=Memory", _nodes.SeedAt(0),
            "--Kv:Access:OpenToAnyone=true");
        Assert.Equal(1, await node.EndedAsync());
        Assert.Contains("only at addresses of this machine", node.Said);
    }

    [Fact]
    public async Task With_TLS_only_holders_of_a_certificate_exchange_addresses()
    {
        using var certificates = new TestCertificates();
        string[] settings = [_nodes.SeedAt(0), .. certificates.ClusterSettings("node-1")];
        await _nodes.StartAsync(0, "a", settings);
        await _nodes.StartAsync(1, "b", settings);
        await KnowsAsync(0, "a b");
        var stranger = new AddressMessage(_nodes.Service<ClusterIdentity>(0), AddressBookTests.At("c", _nodes.Ports[3].Silo));
        await Assert.ThrowsAnyAsync<IOException>(() => AskPlainlyAsync(_nodes.Ports[0].Silo, stranger));
        await Assert.ThrowsAnyAsync<IOException>(() => AskPlainlyAsync(_nodes.Ports[0].Gateway, stranger));
        Assert.Equal("a b", NamesAt(0));

        // A frozen node accepts connections and says nothing. That is no reason to warn that it lacks TLS.
        using var frozen = new TcpListener(IPAddress.Loopback, 0);
        frozen.Start();
        Assert.Null(await _nodes.Service<AddressExchange>(0).AskAsync((IPEndPoint)frozen.LocalEndpoint, CancellationToken.None));
        Assert.DoesNotContain(_nodes.Log.Entries, static entry => entry.Event.Id == 5208);
    }

    [Fact]
    public async Task An_Orleans_client_lists_the_gateways_that_answer_also_when_its_seed_has_died()
    {
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0));
        await _nodes.StartAsync(1, "b", _nodes.SeedAt(0));
        await KnowsAsync(0, "a b");
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(client => client
            .Configure<ClusterOptions>(static cluster => (cluster.ClusterId, cluster.ServiceId) = ("orleanskv", "orleanskv"))
            .UseKvSeeds($"localhost:{_nodes.Ports[0].Silo}"));
        using var client = builder.Build();
        await client.StartAsync();
        Assert.Equal("b", (await client.Services.GetRequiredService<IGrainFactory>().GetGrain<IRingGrain>("b").GetTokensAsync()).Node);

        await _nodes.StopAsync(0, isInOrder: false);
        await _nodes.StartAsync(2, "c", _nodes.SeedAt(1));
        var gateways = client.Services.GetRequiredService<IGatewayListProvider>();
        HashSet<int> alive = [_nodes.Ports[1].Gateway, _nodes.Ports[2].Gateway];
        await Eventually.TrueAsync(
            async () => alive.SetEquals((await gateways.GetGatewaysAsync()).Select(static uri => uri.Port)), "it lists b and c");
        await client.StopAsync();
    }

    [Fact]
    public async Task Nodes_without_seeds_meet_in_their_directory_beside_those_of_an_earlier_release()
    {
        var file = Path.Combine(_nodes.Directory, "silos.json");
        var earlier = $$"""
            {"Address":"127.0.0.1:{{_nodes.Ports[3].Silo}}@157595456","Changed":2,"Name":"c","Host":"h","Role":"kv","Status":"Active",
             "ProxyPort":1,"Started":"2026-12-30T00:30:56Z","Alive":"2026-12-30T00:30:58Z","Suspicions":[]}
            """;
        await File.WriteAllTextAsync(file, $$"""{"Version":2,"Silos":[{{earlier}}]}""");
        string[] settings = ["--Kv:Clustering:Kind=Localhost", $"--Kv:Clustering:Directory={_nodes.Directory}"];
        await _nodes.StartAsync(0, "a", settings);
        await _nodes.StartAsync(1, "b", settings);
        await KnowsAsync(0, "a b c");
        await _nodes.StopAsync(1, isInOrder: true);
        var rows = JsonNode.Parse(await File.ReadAllTextAsync(file))!["Silos"]!.AsArray();
        Assert.Equal(["c Active", "a Active", "b Dead"], rows.Select(static row => $"{row!["Name"]} {row["Status"]}"));

        File.Delete(file);
        await _nodes.StartAsync(1, "b", settings);
        await KnowsAsync(1, "a b c");
    }

    private Task<AddressMessage> AskPlainlyAsync(int port, AddressMessage request) =>
        new AddressWire(_nodes.Service<IServiceProvider>(0), static _ => { })
            .AskAsync(new IPEndPoint(IPAddress.Loopback, port), request, CancellationToken.None);

    private int? PortOf(string node, int at) => _nodes.Service<ActiveNodes>(at).AddressOf(node)?.Endpoint.Port;

    private string NamesAt(int place) => string.Join(' ', _nodes.Service<ActiveNodes>(place).Names);

    private Task KnowsAsync(int place, string names) =>
        Eventually.TrueAsync(() => Task.FromResult(NamesAt(place) == names), () => $"node {place} knows {names}, not {NamesAt(place)}");
}
