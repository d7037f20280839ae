using System.Net;
using OrleansKv.Cluster.Restarts;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Catalog;

/// <summary>Upgrades of a cluster with seeds, access keys and links.</summary>
[Trait("Part", "slow")]
public sealed class FeatureLevelUpgradeTests(ITestOutputHelper output) : ServedClusterTest(output)
{
    [ReleaseFact(UpgradeTests.LastAtLevelOne)]
    public async Task One_node_holds_the_level_and_a_rollback_then_keeps_all_metadata()
    {
        var (released, metadata) = (await UpgradeTests.BuildAsync(UpgradeTests.LastAtLevelOne), new Metadata(Far));
        await StartAllAsync(released);
        Key = (await Apis[0].AddKeyAsync("admin")).Key;
        await Task.WhenAll(Nodes.Select(static node => node.StopAsync()));
        Nodes[1].Settings[UpgradeTests.MaxLevel] = "1";
        await StartAllAsync(released: null);
        await metadata.ChangeAsync(Apis[0]);

        Nodes[1].Settings.Clear();
        foreach (var node in (int[])[1, 0, 2]) await ReplaceAsync(node, released, metadata, changesAt: null);
        await metadata.CheckAsync(Apis);
    }

    [ReleaseFact(UpgradeTests.LastAtLevelOne)]
    public async Task A_rolling_upgrade_keeps_access_keys_and_links_and_then_the_seeds_refuse_the_last_release()
    {
        var (released, metadata) = await StartReleasedAsync();
        for (var i = 0; i < 20; i++) await Apis[1].PutAsync($"buckets/counted/keys/k{i}?w=all", i);
        var several = new SeveralKeys(Key!);
        await SeveralKeys.CreateBucketsAsync(Apis[0]);
        await several.SetAndGetAsync(Nodes);
        await ReplaceAsync(0, null, metadata, changesAt: 0, several.SetAndGetAsync);
        await SeveralKeys.AssertRefusedAsync(Apis[0]);
        await Apis[0].AwaitAsync("buckets/counted/usage", "\"keys\":20,");
        Assert.Contains("feature level 2", (await Apis[0].SendAsync(HttpMethod.Put, "buckets/counted", new { quota = 1 })).Body);
        await ReplaceAsync(1, null, metadata, changesAt: 2, several.SetAndGetAsync);
        await SeveralKeys.AssertRefusedAsync(Apis[1]);
        await ReplaceAsync(2, null, metadata, changesAt: 1, several.SetAndGetAsync);
        await DuringAsync(AwaitRaisedAsync(), () => several.SetAndGetAsync(Nodes));
        await SeveralKeys.AssertDoneAsync(Apis);
        await several.SetAndGetAsync(Nodes);
        await metadata.CheckAsync(Apis);
        var log = Log;

        await Nodes[2].KillAsync();
        Directory.Delete(Nodes[2].Store, recursive: true);
        Nodes[2].Released = released;
        // It exits if the refusal is the first thing that it hears. Otherwise it runs, cut off from the others.
        Nodes[2].Launch();
        await ProcessCluster.EventuallyAsync(
            "it is refused", () => Task.FromResult(Log.Contains("below the cluster's feature level 2", StringComparison.Ordinal)));
        UpgradeTests.AssertNoWarning(log);
    }

    [ReleaseFact(UpgradeTests.LastAtLevelOne)]
    public async Task Data_of_the_last_release_keeps_its_metadata_and_then_that_release_is_refused()
    {
        var (released, metadata) = await StartReleasedAsync();
        await Apis[0].PutAsync("buckets/emptied/keys/k?w=all", 17);
        await Nodes[2].StopAsync();
        await Apis[0].PostAsync("buckets/emptied/deletions", new { scope = "keys" });
        Assert.DoesNotContain("\"done\"", await Apis[0].GetAsync("buckets/emptied/deletions"));
        await Task.WhenAll(Nodes[..2].Select(static node => node.StopAsync()));

        await OpenAsync();
        await Task.WhenAll(Nodes.Select(static node => node.KillAsync()));
        Nodes[2].Released = released;
        Assert.Contains("has format version 2", await Nodes[2].FailToStartAsync());
        await OpenAsync();

        async Task OpenAsync()
        {
            await StartAllAsync(released: null);
            await AwaitRaisedAsync();
            await metadata.CheckAsync(Apis);
            await Apis[2].AwaitAsync("buckets/emptied/deletions", "\"done\"");
            Assert.Equal(HttpStatusCode.NotFound, await Apis[2].StatusAsync("buckets/emptied/keys/k?r=all"));
        }
    }

    private async Task<(string Released, Metadata Metadata)> StartReleasedAsync()
    {
        var (released, metadata) = (await UpgradeTests.BuildAsync(UpgradeTests.LastAtLevelOne), new Metadata(Far));
        await StartAllAsync(released);
        Key = (await Apis[0].AddKeyAsync("admin")).Key;
        await metadata.ChangeAsync(Apis[0]);
        foreach (var node in Nodes) node.Log.Clear();
        return (released, metadata);
    }

    private Task AwaitRaisedAsync() => UpgradeTests.AwaitRaisedAsync(() => Log);

    private static Task DuringAsync(Task step, Func<Task> check) =>
        Task.WhenAll(step, ProcessCluster.EventuallyAsync("the step ends", async () =>
        {
            await check();
            return step.IsCompleted;
        }));

    /// <param name="check">Runs on the other nodes while this one starts, and then on all.</param>
    private async Task ReplaceAsync(int node, string? released, Metadata metadata, int? changesAt, Func<ServedNode[], Task>? check = null)
    {
        check ??= static _ => Task.CompletedTask;
        await using var load = Load.Start([.. Apis.Where((_, other) => other != node).Select(static api => api.Url)], accessKey: Key);
        await load.AwaitAsync(100);
        await Nodes[node].StopAsync();
        Nodes[node].Released = released;
        await DuringAsync(Nodes[node].StartAsync(), () => check([.. Nodes.Where((_, other) => other != node)]));
        await AwaitWholeAsync();
        await check(Nodes);
        if (changesAt is { } at) await metadata.ChangeAsync(Apis[at]);
        Assert.Empty(await load.StopAndFindLostAsync(Apis[node].Url));
        Assert.True(load.Errors.Count == 0, string.Join('\n', load.Errors));
    }
}
