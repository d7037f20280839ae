using System.Net;
using OrleansKv.Catalog;
using OrleansKv.Node.Seeds;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Seeds;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Silo.Seeds;

/// <summary>The address exchange with nodes of earlier releases, which the tests play.</summary>
public sealed class OldPeerTests : IAsyncLifetime
{
    private readonly SeedNodes _nodes = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Theory]
    [InlineData(FeatureLevel.Catalog, null, false)]
    [InlineData(FeatureLevel.Latest, FeatureLevel.Latest - 1, false)]
    [InlineData(FeatureLevel.Latest, FeatureLevel.Latest - 1, true)]
    public async Task A_running_node_below_the_level_of_the_cluster_is_refused_and_cut_off(int level, int? release, bool hasCard)
    {
        await StartAsync(level);
        var old = await OldNodeAsync(release, hasCard);
        await _nodes.Service<AddressExchange>(0).LearnAsync([old.Sender!]);
        await KnowsAsync("a c");

        Assert.Contains($"below the cluster's feature level {level}", (await AskAsync(old)).Refusal);

        await KnowsAsync("a");
        Assert.Null(_nodes.Service<OldPeers>(0).Refusal);
    }

    [Fact]
    public async Task An_old_node_does_not_displace_a_member_with_its_name()
    {
        await StartAsync(FeatureLevel.Latest);
        var old = await OldNodeAsync(FeatureLevel.Latest - 1, hasCard: true);
        var member = AddressBookTests.At("c", _nodes.Ports[2].Silo, old.Sender!.Version - 1);
        await _nodes.Service<AddressExchange>(0).LearnAsync([member]);

        Assert.NotNull((await AskAsync(old)).Refusal);

        Assert.Equal(member, _nodes.Service<NodeMembershipTable>(0).Book.Others["c"]);
    }

    [Fact]
    public async Task At_level_2_the_last_release_is_let_in_and_the_one_before_is_told_the_way()
    {
        await StartAsync(FeatureLevel.Catalog);

        var refusal = (await AskAsync(await OldNodeAsync(FeatureLevel.Catalog, hasCard: false))).Refusal;
        Assert.Contains("Upgrade all nodes to 0.3.0 first. Or stop all nodes", refusal);
        Assert.Empty(_nodes.Service<NodeMembershipTable>(0).Book.Others);

        Assert.Null((await AskAsync(await OldNodeAsync(FeatureLevel.Catalog, hasCard: true))).Refusal);
        await KnowsAsync("a c");
    }

    [Fact]
    public async Task A_node_does_not_start_beside_a_seed_that_shows_no_card()
    {
        await StartAsync(FeatureLevel.Catalog);
        var old = await OldNodeAsync(FeatureLevel.Catalog, hasCard: false);
        await _nodes.StopAsync(0, isInOrder: true);
        using var seed = new PlainPeer(old.Sender!.Silo.Port, old);

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => _nodes.StartAsync(0, "a", _nodes.SeedAt(3), "--Kv:Members=a", "--Kv:Coordination:MaxFeatureLevel=2"));
        Assert.Contains("Node 'c' runs a release before 0.3.0", refusal.Message);
    }

    private async Task StartAsync(int level)
    {
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0), "--Kv:Members=a", $"--Kv:Coordination:MaxFeatureLevel={level}");
        await Eventually.TrueAsync(() => Task.FromResult(_nodes.Service<NodeCatalog>(0).State.Level == level), "it has its level");
    }

    private async Task<AddressMessage> OldNodeAsync(int? release, bool hasCard) => new(
        _nodes.Service<ClusterIdentity>(0),
        AddressBookTests.At("c", _nodes.Ports[3].Silo, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()),
        Level: release,
        Card: hasCard ? await _nodes.Service<NodeIdentity>(0).CardAsync() with { Node = "c" } : null);

    private Task<AddressMessage> AskAsync(AddressMessage request) =>
        new AddressWire(_nodes.Service<IServiceProvider>(0), static _ => { })
            .AskAsync(new IPEndPoint(IPAddress.Loopback, _nodes.Ports[0].Silo), request, CancellationToken.None);

    private Task KnowsAsync(string names) =>
        Eventually.TrueAsync(() => Task.FromResult(string.Join(' ', _nodes.Service<ActiveNodes>(0).Names) == names), $"it knows {names}");
}
