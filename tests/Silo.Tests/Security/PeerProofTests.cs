using Microsoft.Extensions.Logging;
using OrleansKv.Access;
using OrleansKv.Catalog;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Coordination;
using OrleansKv.Membership;
using OrleansKv.Node.Seeds;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Services.Access;
using OrleansKv.Silo.Seeds;

namespace OrleansKv.Silo.Security;

public sealed class PeerProofTests : KeyedNodes
{
    private const string Held = "--Kv:Coordination:MaxFeatureLevel=2";
    private const int Removed = 1457;

    [Fact]
    [Trait("Part", "long")]
    public async Task A_node_with_another_key_or_none_is_refused_and_one_with_the_clusters_key_needs_no_other_setting()
    {
        await StartAllAsync(Admin(First));
        Assert.Equal((FeatureLevel.PeerProof, PeerProof.Secret), (CatalogAt(0).Level, (await StatusAsync()).PeerProof));
        Assert.DoesNotContain(Nodes.Log.Entries, static entry => entry.Level >= LogLevel.Warning && entry.Event.Id is >= 1800 and < 1810);

        Assert.Contains("proved none of its secrets", await RefusalAsync(Fourth, Admin(Second)));
        Assert.Contains("Kv:Access:AdminKey", await RefusalAsync(Fourth));
        await Nodes.StopAsync(2, isInOrder: true);
        Assert.Contains("proved none of its secrets", await RefusalAsync(2, Admin(Second)));
        Assert.Equal([AccessKeyText.IdOf(First)], CatalogAt(0).Keys.Keys);
        Assert.DoesNotContain("d", Nodes.Service<NodeMembershipTable>(0).Book.Others.Keys);

        await StartAsync(2, EmptyStore(), Admin(First));
        await WritesReachAllAsync();
        await StartAsync(Fourth, Admin(First));
        await ReadsAsync(Fourth);
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_stranger_gets_in_while_the_level_is_held_but_adds_no_key_and_is_cut_off_when_the_level_rises()
    {
        await Task.WhenAll(StartAsync(0, Admin(First)), StartAsync(1, Admin(First)), StartAsync(2, Admin(First), Held));
        await WritesReachAllAsync();
        await StartAsync(Fourth, Admin(Second));
        await ReadsAsync(Fourth);
        Assert.Null((await Nodes.Service<AccessLookup>(Fourth).ListAsync()).Error);
        Assert.Equal((FeatureLevel.Catalog, PeerProof.Missing), (CatalogAt(0).Level, (await StatusAsync()).PeerProof));
        Assert.Equal([AccessKeyText.IdOf(First)], CatalogAt(0).Keys.Keys);

        await RestartAsync(2, Admin(First));
        await AllAsync(place => CatalogAt(place).Level == FeatureLevel.PeerProof, "the level has risen");
        await LogsAsync(PeerRefused);
        Assert.NotNull((await ReadAsync(Fourth)).Error);
        await WritesReachAllAsync();
    }

    [Fact]
    public async Task Members_with_only_created_keys_restart_and_a_new_node_proves_a_created_administrators_key()
    {
        await StartAllAsync();
        Assert.Equal(PeerProof.None, (await StatusAsync()).PeerProof);
        var text = AccessKeyText.Create();
        var root = new AccessOptions { AdminKey = text }.Key! with { Name = "root", MadeAt = DateTimeOffset.UtcNow };
        Assert.Single((await Nodes.Service<AccessLookup>(1).AddAsync(root)).Keys);
        await RestartAsync(2);
        Assert.DoesNotContain(Nodes.Log.Entries, static entry => entry.Event.Id == PeerRefused);

        Assert.Contains("proved none of its secrets", await RefusalAsync(Fourth));
        await StartAsync(Fourth, Admin(text));
        await ReadsAsync(Fourth);
    }

    [Fact]
    public async Task A_founder_without_the_key_does_not_get_in_by_starting_first()
    {
        await StartAsync(2);
        await Task.WhenAll(StartAsync(0, Admin(First)), StartAsync(1, Admin(First)));
        await Eventually.TrueAsync(() => Task.FromResult(Nodes.Service<NodeMembershipTable>(0).Book.Others.ContainsKey("b")), "a meets b");
        await LogsAsync(PeerRefused);
        Assert.All([0, 1], place => Assert.DoesNotContain("c", Nodes.Service<NodeMembershipTable>(place).Book.Others.Keys));
    }

    [Fact]
    public async Task A_seed_that_closes_connections_without_a_word_opens_a_new_cluster_to_nobody()
    {
        using var proxy = new PlainPeer(Nodes.Ports[2].Silo);
        await Task.WhenAll(StartAsync(0, Admin(First)), StartAsync(1, Admin(First)));
        await proxy.NextRequestAsync();
        Assert.Contains("proved none of its secrets", await RefusalAsync(Fourth, Admin(Second)));
        Assert.All([0, 1], place => Assert.Equal(PeerProof.Secret, Nodes.Service<PeerTrust>(place).Required));
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_member_that_was_removed_while_it_missed_a_rotation_learns_of_its_removal_and_stops()
    {
        await StartAllAsync(Admin(First));
        await Nodes.StopAsync(2, isInOrder: true);
        foreach (var place in new[] { 0, 1 })
        {
            await Nodes.StopAsync(place, isInOrder: true);
            await StartAsync(place, Admin(Second));
        }

        var plans = Nodes.Service<IGrainFactory>(0).GetGrain<IPlanGrain>(0);
        RingPlanReply staged = null!;
        await Eventually.TrueAsync(
            async () => (staged = await plans.StageAsync([new RingChange(RingChangeKind.Remove, "c")])).Refusal is null,
            () => $"the removal is staged: {staged.Refusal}");
        Assert.Null((await plans.CommitAsync(staged.Plans[0].Plan.Id)).Refusal);
        await Eventually.TrueAsync(() => Task.FromResult(!Takes(0, First) && !Takes(1, First)), "the old key has stopped working");

        Assert.True(StopSignals.IsCancellation(await Assert.ThrowsAnyAsync<Exception>(() => StartAsync(2, Admin(First)))));
        await LogsAsync(Removed);
    }

    private async Task<ClusterView> StatusAsync() => await Nodes.Service<IGrainFactory>(0).GetGrain<IClusterGrain>(0).GetNodesAsync();

    private async Task<GetResult> ReadAsync(int place) => await Nodes.Service<ICoordinatorGrain>(place)
        .GetAsync(new GetRequest(new ObjectKey("b", "0"), null, TimeSpan.FromSeconds(2)), CancellationToken.None);

    private Task ReadsAsync(int place) => Eventually.TrueAsync(async () => (await ReadAsync(place)).Error is null, "the node reads");
}
