using System.Net;
using OrleansKv.Cluster.Catalog;
using OrleansKv.Cluster.Database;

namespace OrleansKv.Cluster;

/// <summary>What clients see while the nodes of an earlier release are replaced by those of this one.</summary>
public sealed class UpgradeTests
{
    internal const string Last = "8847e8fb", LastWithoutCards = "d18e6e84", LastAtLevelOne = "f102031";
    internal const string MaxLevel = "Kv__Coordination__MaxFeatureLevel", Raised = "the cluster has feature level 2";
    private const string LastWithoutSeeds = "c601a0c";

    [ReleaseFact(Last)]
    [Trait("Part", "slow")]
    [Trait("Part", "real")]
    public Task A_cluster_with_a_key_is_upgraded_node_by_node_and_rises_to_level_3_without_an_error() =>
        UpgradeAsync(new ProcessCluster { Size = 3, Key = $"{Guid.NewGuid():n}{Guid.NewGuid():n}" });

    [ReleaseFact(Last)]
    [Trait("Part", "slow")]
    public Task A_cluster_without_keys_is_upgraded_node_by_node_and_rises_to_level_3_without_an_error() =>
        UpgradeAsync(new ProcessCluster { Size = 3 });

    [ReleaseFact(Last)]
    [Trait("Part", "slow")]
    public async Task A_cluster_that_is_held_at_level_2_rolls_back_a_node_and_rises_once_no_node_holds_it()
    {
        var cluster = new ProcessCluster { Size = 3, Key = $"{Guid.NewGuid():n}{Guid.NewGuid():n}" };
        await using var upgrade = new RollingUpgrade(cluster, await BuildAsync(Last));
        await upgrade.StartAsync();
        cluster.Configure(MaxLevel, "2");
        await upgrade.UpgradeAsync(level: 2, 3, 2, 1, 0);
        await upgrade.RollBackAsync(1);

        cluster.Configure(MaxLevel, null);
        await upgrade.UpgradeAsync(level: 2, 1, 2);
        await upgrade.UpgradeAsync(level: 3, 3);
        await upgrade.CheckAsync();
        Assert.Contains("has format version 3", await upgrade.FailToRollBackAsync(2));
    }

    [ReleaseFact(Last)]
    [Trait("Part", "slow")]
    public async Task A_cluster_with_a_database_that_is_held_at_level_2_goes_to_this_release_and_all_the_way_back()
    {
        var cluster = new DatabaseCluster { Size = 3 };
        await using var upgrade = new RollingUpgrade(cluster, await BuildAsync(Last));
        await upgrade.StartAsync();
        cluster.Configure(MaxLevel, "2");
        await upgrade.UpgradeAsync(level: 2, 3, 2, 1, 0);
        await upgrade.CheckAsync();
        await upgrade.RollBackAsync(0, 1, 2, 3);
        await upgrade.CheckAsync();
    }

    private static async Task UpgradeAsync(ProcessCluster cluster)
    {
        await using var upgrade = new RollingUpgrade(cluster, await BuildAsync(Last));
        await upgrade.StartAsync();
        await upgrade.UpgradeAsync(level: 2, 3, 2);
        // The earlier release must start beside the history that this leaves.
        await upgrade.AddRestorePointAsync(at: 3);
        await upgrade.RollBackAsync(3);

        await upgrade.UpgradeAsync(level: 2, 1);
        await upgrade.UpgradeAsync(level: 3, 3, 0);
        await upgrade.CheckAsync();
        Assert.Contains("has format version 3", await upgrade.FailToRollBackAsync(1));
    }

    /// <summary>The first release with access keys.</summary>
    [ReleaseFact(LastWithoutSeeds)]
    [Trait("Part", "slow")]
    public async Task An_older_release_is_upgraded_with_a_full_stop_and_keeps_its_access_keys()
    {
        var cluster = new DatabaseCluster { Released = await BuildAsync(LastWithoutSeeds), Size = 3 };
        await cluster.InitializeAsync();
        try
        {
            await cluster.AwaitWholeAsync();
            var anybody = new Api(cluster.UrlOf(1));
            var admin = anybody with { Key = (await anybody.AddKeyAsync("admin")).Key };
            var withdrawn = await admin.AddKeyAsync("withdrawn");
            await admin.DeleteAsync($"keys/{withdrawn.Id}");
            cluster.Released = null;
            await cluster.StopAndStartAsync();
            await AwaitRaisedAsync(() => LogOf(cluster));
            await cluster.StopAndStartAsync();
            await admin.AwaitAsync("keys", "admin");
            Assert.Equal(HttpStatusCode.Unauthorized, await anybody.StatusAsync("keys"));
            Assert.Equal(HttpStatusCode.Unauthorized, await (anybody with { Key = withdrawn.Key }).StatusAsync("keys"));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_program_that_knows_no_seeds_gets_a_database_in_a_new_cluster_and_is_refused_in_a_running_one()
    {
        var released = await BuildAsync(LastWithoutSeeds);
        var cluster = new ProcessCluster { Released = released };
        await cluster.InitializeAsync();
        try
        {
            Assert.True(cluster.RunsDatabase);
            await using var load = Load.Start([cluster.FrontDoor]);
            await load.AwaitAsync(300);
            Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(1)));

            cluster.Clustering = ["--no-postgres"];
            var refusal = await Assert.ThrowsAsync<InvalidOperationException>(cluster.StopAndStartAsync);
            Assert.Contains("--no-postgres needs programs that know seeds", refusal.Message, StringComparison.Ordinal);
            cluster.Released = null;
            await cluster.StopAndStartAsync();
            Assert.False(cluster.RunsDatabase);
            Assert.Empty(await Load.FindLostAsync(load.Acknowledged, cluster.FrontDoor));

            cluster.Released = released;
            refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.DoAsync("restart", "node-1"));
            Assert.Contains("knows no seeds", refusal.Message, StringComparison.Ordinal);
            await cluster.AwaitWholeAsync();
            Assert.Empty(await Load.FindLostAsync(load.Acknowledged, cluster.UrlOf(1)));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    internal static Task AwaitRaisedAsync(Func<string> log) =>
        ProcessCluster.EventuallyAsync(Raised, () => Task.FromResult(log().Contains(Raised, StringComparison.Ordinal)));

    private static string LogOf(ProcessCluster cluster) =>
        string.Concat(Directory.GetFiles(cluster.Data, "node-*.log").Select(File.ReadAllText));

    /// <summary>Builds the programs of a release from the repository's history. Returns where they are.</summary>
    internal static async Task<string> BuildAsync(string release)
    {
        var script = Path.Combine(ProcessCluster.Root, "infra", "cluster", "build-release.sh");
        return (await new ChildProgram(script, release) { Environment = { ["RunAnalyzers"] = "false" } }.SucceedAsync()).Trim();
    }
}
