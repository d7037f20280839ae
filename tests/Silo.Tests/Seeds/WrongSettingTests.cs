using Microsoft.Extensions.Logging;
using OrleansKv.Commands.Up;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Node.Seeds;
using OrleansKv.Node.Serve;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Seeds;
using OrleansKv.Silo.Released;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Silo.Seeds;

public sealed class WrongSettingTests : IAsyncLifetime
{
    private const string Alone = "--Kv:Members=a";

    private readonly SeedNodes _nodes = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    public async Task A_changed_fixed_setting_is_refused_unless_it_is_confirmed_and_another_one_is_logged()
    {
        const string confirm = "--Kv:Coordination:ConfirmedChanges=", n = "Kv:Coordination:DefaultBucket:N";
        await FoundAsync(0);
        await _nodes.StopAsync(0, isInOrder: true);
        string[] slips =
        [
            "Kv:Ring:KeyRanges=256", "Kv:Ring:TokensPerWeight=8", "Kv:Ring:LoadBound=1.5", "Kv:Members=a,b,c", "Kv:Members=a/far", $"{n}=1",
            "Kv:Coordination:DefaultBucket:Conflict=LastWriteWins",
        ];
        foreach (var slip in slips)
            Assert.StartsWith($"{slip.Split('=')[0]} is '", await RefusalAsync(0, "a", Alone, $"--{slip}", $"{confirm}{n}=2,{slips[0]}"));

        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0), Alone, $"--{n}=2", $"{confirm}{n}=2", "--Kv:ClusterId=other");
        Assert.Equal(2, _nodes.Log.Entries.Count(static entry => entry is { Event.Id: 1911, Level: LogLevel.Warning }));
        await _nodes.StopAsync(0, isInOrder: true);
        await _nodes.StartAsync(0, "a", _nodes.SeedAt(0), Alone, "--Kv:Store:Kind=Memory");
        Assert.Single(_nodes.Log.Entries, static entry => entry.Event.Id == 5103);
    }

    [Fact]
    public async Task A_new_node_with_another_fixed_setting_is_refused_and_starts_with_the_right_one()
    {
        var cluster = await FoundAsync(0);
        Assert.Contains("Kv:Ring:KeyRanges is '128' on 'a', and '64' on 'b'", await RefusalAsync(1, "b", Alone, "--Kv:Ring:KeyRanges=64"));
        await _nodes.StartAsync(1, "b", _nodes.SeedAt(0), Alone);
        await BelongsToAsync(1, cluster);
        await _nodes.StopAsync(1, isInOrder: true);

        // A confirmation on one node records nothing.
        const string change = "Kv:Coordination:DefaultBucket:N=2";
        Assert.Contains("Set it alike", await RefusalAsync(1, "b", Alone, $"--{change}", $"--Kv:Coordination:ConfirmedChanges={change}"));
        await _nodes.StartAsync(1, "b", _nodes.SeedAt(0), Alone);
    }

    [Theory]
    [MemberData(nameof(ReleasedDataTests.Releases), MemberType = typeof(ReleasedDataTests))]
    public async Task A_store_of_an_earlier_release_shows_its_settings_by_its_records(string release)
    {
        await ReleasedDataTests.ExtractAsync(release, _nodes.Directory);
        var members = MembersText.Write(UpCluster.Members(5));
        string[] right = [$"--Kv:Store:Directory={_nodes.Directory}/node-1", $"--Kv:Members={members}"];
        foreach (var slip in new[] { "Kv:Ring:KeyRanges=256", "Kv:Ring:KeyRanges=64", "Kv:Members=node-1", "Kv:Ring:TokensPerWeight=16" })
            Assert.StartsWith($"{slip.Split('=')[0]} is '", await RefusalAsync(0, "node-1", [.. right, $"--{slip}"]));
        await _nodes.StartAsync(0, "node-1", [_nodes.SeedAt(0), .. right]);
    }

    [Theory]
    [InlineData("key")]
    [InlineData("bucket")]
    [InlineData("nothing")]
    [InlineData("nothing, but restarted")]
    [Trait("Part", "long")]
    public async Task A_cluster_of_one_joins_a_grown_one_of_its_name_only_if_nobody_has_used_it(string written)
    {
        var grown = await FoundAsync(1);
        await _nodes.StartAsync(0, "b", _nodes.SeedAt(1), Alone);
        var plans = _nodes.Service<IGrainFactory>(1).GetGrain<IPlanGrain>(0);
        await Eventually.TrueAsync(
            async () => (await plans.StageAsync([new(RingChangeKind.Join, "b")])).Plans is [var staged]
                && (await plans.CommitAsync(staged.Plan.Id)).Refusal is null,
            "b joins");
        await Eventually.TrueAsync(() => Task.FromResult(_nodes.Service<CurrentRing>(0).Snapshot.Contains("b")), "b knows that");
        await BelongsToAsync(0, grown);
        await _nodes.StopAsync(1, isInOrder: true);
        var own = await FoundAsync(2);
        var coordinator = _nodes.Service<ICoordinatorGrain>(2);
        if (written == "bucket")
            Assert.Null((await coordinator.PutBucketAsync("b", BucketLookup.Linearizable with { N = 1 }, default)).Error);
        var put = new PutRequest(new ObjectKey("b", "k"), [1], null, null, null, null, null);
        if (written == "key") await Eventually.TrueAsync(async () => (await coordinator.PutAsync(put, default)).Error is null, "a writes");
        if (written == "nothing, but restarted")
        {
            await _nodes.StopAsync(2, isInOrder: true);
            Assert.Contains($"'b' has the data of cluster {grown}, and 'a' of cluster {own}", await RefusalAsync(2, "a", Alone));
            await _nodes.StartAsync(2, "a", _nodes.SeedAt(2), Alone);
        }

        AddressMessage? reply = null;
        var (exchange, target) = (_nodes.Service<AddressExchange>(0), _nodes.Service<NodeMembershipTable>(2).Book.Own.Silo);
        await Eventually.TrueAsync(async () => (reply = await exchange.AskAsync(target, default)) is not null, "b calls the new a");
        var joins = written == "nothing";
        Assert.Equal(joins, reply!.Refusal is null);
        if (!joins) Assert.Equal(_nodes.Ports[1].Silo, _nodes.Service<NodeMembershipTable>(0).Book.Others["a"].Silo.Port);
        await BelongsToAsync(2, joins ? grown : own);
    }

    [Fact]
    public async Task Founders_that_took_writes_before_they_had_a_catalog_join_no_other_cluster()
    {
        foreach (var place in new[] { 0, 2 })
        {
            await _nodes.StartAsync(place, "a", _nodes.SeedAt(place));
            await _nodes.StartAsync(place + 1, "b", _nodes.SeedAt(place));
            var put = new PutRequest(new ObjectKey("b", "k"), [1], null, null, null, null, null);
            await Eventually.TrueAsync(
                async () => (await _nodes.Service<ICoordinatorGrain>(place).PutAsync(put, default)).Error is null
                    && await HasMetAsync(place) && await HasMetAsync(place + 1),
                "two of three take a write");
        }

        var refusal = await _nodes.Service<NodeIdentity>(0).MeetAsync(await _nodes.Service<NodeIdentity>(3).CardAsync());
        Assert.Contains("'b' has the data of a cluster without a catalog", refusal);

        async Task<bool> HasMetAsync(int place) => !(await _nodes.Service<NodeIdentity>(place).CardAsync()).Directories.IsEmpty;
    }

    [Fact]
    public async Task A_new_node_with_seeds_of_two_clusters_is_no_bridge_between_them()
    {
        string[] clusters = [await FoundAsync(0), await FoundAsync(1)];
        foreach (var coordinator in Enumerable.Range(0, 2).Select(_nodes.Service<ICoordinatorGrain>))
            Assert.Null((await coordinator.PutBucketAsync("b", BucketLookup.Linearizable with { N = 1 }, default)).Error);
        await _nodes.StartAsync(2, "b", $"{_nodes.SeedAt(0)},localhost:{_nodes.Ports[1].Silo}", Alone);
        var chosen = clusters.IndexOf(_nodes.Service<NodeIdentity>(2).Cluster!);
        await BelongsToAsync(2, clusters[chosen]);
        await Eventually.TrueAsync(() => Task.FromResult(_nodes.Log.Entries.Any(static entry => entry.Event.Id == 1901)), "it is logged");
        Assert.Empty(_nodes.Service<NodeMembershipTable>(1 - chosen).Book.Others);
        Assert.Null(_nodes.Service<NodeMembershipTable>(chosen).Book.Namesake);
    }

    /// <summary>Starts a cluster of one node, and returns its identity.</summary>
    private async Task<string> FoundAsync(int place)
    {
        await _nodes.StartAsync(place, "a", _nodes.SeedAt(place), Alone);
        var (catalog, settings) = (_nodes.Service<CatalogJournal>(place), _nodes.Service<FoundingSettings>(place));
        await Eventually.TrueAsync(() => Task.FromResult(catalog.StoredVersion > 0 && settings.AreRecorded), "the cluster is founded");
        return catalog.State.Cluster;
    }

    private Task BelongsToAsync(int place, string cluster) =>
        Eventually.TrueAsync(() => Task.FromResult(_nodes.Service<NodeCatalog>(place).State.Cluster == cluster), $"it is of {cluster}");

    private async Task<string> RefusalAsync(int place, string name, params string[] settings) =>
        (await Assert.ThrowsAsync<OrleansConfigurationException>(() => _nodes.StartAsync(place, name, [_nodes.SeedAt(0), .. settings])))
        .Message;
}
