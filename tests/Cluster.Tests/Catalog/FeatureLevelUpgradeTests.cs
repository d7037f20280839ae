using System.Net;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Catalog;

/// <summary>Upgrades from releases before 0.3.0, of a cluster with seeds, access keys and links.</summary>
[Trait("Part", "slow")]
public sealed class FeatureLevelUpgradeTests(ITestOutputHelper output) : ServedClusterTest(output)
{
    private const string ReplicaTimeout = "Kv__Coordination__ReplicaTimeout";

    [ReleaseFact(UpgradeTests.LastWithoutCards)]
    public async Task A_release_at_level_2_refuses_a_rolling_upgrade_and_keeps_all_after_a_full_stop()
    {
        var metadata = new Metadata(Far);
        await StartAllAsync(await UpgradeTests.BuildAsync(UpgradeTests.LastWithoutCards));
        await metadata.ChangeAsync(Apis[0]);
        await Nodes[2].StopAsync();
        await AssertRefusedAsync();
        await metadata.CheckAsync(Apis);

        await Task.WhenAll(Nodes.Select(static node => node.StopAsync()));
        await StartAllAsync(released: null);
        await metadata.CheckAsync(Apis);
    }

    [ReleaseFact(UpgradeTests.LastWithoutCards)]
    public async Task A_release_held_at_level_1_refuses_a_rolling_upgrade_and_keeps_all_after_a_full_stop()
    {
        foreach (var node in Nodes) node.Settings[UpgradeTests.MaxLevel] = "1";
        await UpgradeAsync(UpgradeTests.LastWithoutCards);
    }

    [ReleaseFact(UpgradeTests.LastAtLevelOne)]
    public async Task A_release_without_the_catalog_is_upgraded_in_the_same_way_and_then_kept_out()
    {
        var released = await UpgradeAsync(UpgradeTests.LastAtLevelOne);

        await Nodes[2].KillAsync();
        Nodes[2].Released = released;
        Assert.Contains("this program reads version 1", await Nodes[2].FailToStartAsync());
    }

    [ReleaseFact(UpgradeTests.LastWithoutCards)]
    public async Task A_node_with_an_empty_store_does_not_start_beside_level_1()
    {
        foreach (var node in Nodes) node.Settings[UpgradeTests.MaxLevel] = "1";
        await StartAllAsync(await UpgradeTests.BuildAsync(UpgradeTests.LastWithoutCards));
        await Nodes[2].StopAsync();
        Directory.Delete(Nodes[2].Store, recursive: true);
        await AssertRefusedAsync();
    }

    /// <summary>The third node misses changes, and then starts first. The first node starts only after the import.</summary>
    private async Task<string> UpgradeAsync(string release)
    {
        var (released, metadata) = (await UpgradeTests.BuildAsync(release), new Metadata(Far));
        // Level 1 fails a change of metadata if a cold process misses one time-out.
        foreach (var node in Nodes) node.Settings[ReplicaTimeout] = "00:00:04";
        await StartAllAsync(released);
        Key = (await Apis[0].AddKeyAsync("admin")).Key;
        await metadata.ChangeAsync(Apis[0]);
        var revoked = await Apis[0].AddKeyAsync("revoked");
        await Nodes[2].StopAsync();
        await AssertRefusedAsync();
        await Apis[0].PutAsync("buckets/emptied/keys/k?w=all", 17);
        await Nodes[2].StopAsync();
        await Apis[0].DeleteAsync($"keys/{revoked.Id}");
        await Apis[0].PostAsync("buckets/emptied/deletions", new { scope = "keys" });
        await Task.WhenAll(Nodes[..2].Select(static node => node.StopAsync()));

        foreach (var node in Nodes) node.Released = null;
        foreach (var node in Nodes) node.Settings.Remove(ReplicaTimeout);
        await Nodes[2].StartAsync();
        foreach (var key in (string?[])[null, revoked.Key])
            Assert.Equal(HttpStatusCode.ServiceUnavailable, await (Apis[2] with { Key = key }).StatusAsync("buckets/emptied/keys/k?r=1"));
        await Nodes[1].StartAsync();
        await UpgradeTests.AwaitRaisedAsync(() => Log);
        await Nodes[0].StartAsync();
        await AwaitWholeAsync();
        await metadata.CheckAsync(Apis);
        await Apis[2].AwaitAsync("buckets/emptied/deletions", "\"done\"");
        Assert.Equal(HttpStatusCode.NotFound, await Apis[2].StatusAsync("buckets/emptied/keys/k?r=all"));
        Assert.Equal(HttpStatusCode.Unauthorized, await (Apis[2] with { Key = revoked.Key }).StatusAsync("keys"));
        return released;
    }

    /// <summary>The stopped third node refuses to start with this release, and starts with its former one again.</summary>
    private async Task AssertRefusedAsync()
    {
        (var released, Nodes[2].Released) = (Nodes[2].Released, null);
        Assert.Contains("Upgrade all nodes to 0.3.0 first. Or stop all nodes", await Nodes[2].FailToStartAsync());
        Nodes[2].Released = released;
        await Nodes[2].StartAsync();
        await AwaitWholeAsync();
    }
}
