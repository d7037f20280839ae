using System.Net;
using OrleansKv.Cluster.Catalog;
using OrleansKv.Cluster.Database;

namespace OrleansKv.Cluster;

/// <summary>What clients see while the nodes of an earlier release are replaced by those of this one.</summary>
public sealed class UpgradeTests
{
    internal const string Last = "d18e6e84", LastAtLevelOne = "f102031";
    internal const string MaxLevel = "Kv__Coordination__MaxFeatureLevel", Raised = "the cluster has feature level 2";
    private const string LastWithoutSeeds = "c601a0c";

    [ReleaseFact(Last)]
    [Trait("Part", "slow")]
    [Trait("Part", "real")]
    public Task A_rolling_upgrade_from_the_last_release_and_the_rollback_of_a_node_cost_no_request_and_no_write() =>
        UpgradeAndRollBackAsync(new ProcessCluster { Size = 3 }, 1);

    [ReleaseFact(Last)]
    [Trait("Part", "slow")]
    public Task A_cluster_with_a_database_goes_from_the_last_release_to_this_one_and_all_the_way_back() =>
        UpgradeAndRollBackAsync(new DatabaseCluster { Size = 3 }, 0, 1, 2, 3);

    private static async Task UpgradeAndRollBackAsync(ProcessCluster cluster, params int[] rolledBack)
    {
        var (released, metadata, all) = (await BuildAsync(Last), new Metadata(), Enumerable.Range(0, cluster.Size + 1));
        cluster.Released = released;
        await cluster.InitializeAsync();
        try
        {
            await cluster.AwaitWholeAsync();
            await metadata.ChangeAsync(new(cluster.FrontDoor));
            await new Api(cluster.FrontDoor).PutAsync("buckets/counts", new { consistency = "linearizable" });
            await new Api(cluster.FrontDoor).PutAsync("buckets/two", new { n = 2, consistency = "linearizable" });
            // Only feature level 2 has quotas.
            await new Api(cluster.FrontDoor).PutAsync("buckets/limited", new { quota = 1_000_000_000 });
            cluster.Released = null;
            var written = await ReplaceAsync(cluster, metadata, [cluster.Size]);
            var (_, refusal) = await new Api(cluster.UrlOf(cluster.Size))
                .SendAsync(HttpMethod.Put, "buckets/limited", new { quota = 1_000_000_000, evict = true });
            Assert.Contains("once all nodes are upgraded", refusal);
            (_, refusal) = await new Api(cluster.UrlOf(cluster.Size))
                .SendAsync(HttpMethod.Put, "buckets/two", new { n = 3, consistency = "linearizable" });
            Assert.Contains("once all nodes are upgraded", refusal);
            foreach (var door in (Uri[])[cluster.UrlOf(cluster.Size), cluster.UrlOf(1)])
            {
                Assert.Contains("not of one moment until all nodes are upgraded", await BackUpAsync(door, 0, "mixed.kvb"));
                Assert.Contains("needs all nodes upgraded", await BackUpAsync(door, 1, "points", "--repository"));
            }

            written.AddRange(await ReplaceAsync(cluster, metadata, all.Reverse().Except([cluster.Size])));
            await metadata.CheckAsync(all.Select(process => new Api(cluster.UrlOf(process))));
            // The earlier release must start beside the history that this leaves.
            await BackUpAsync(cluster.FrontDoor, 0, "points", "--repository");

            cluster.Released = released;
            await ReplaceAsync(cluster, metadata, rolledBack);
            await metadata.CheckAsync(all.Select(process => new Api(cluster.UrlOf(process))));
            Assert.Empty(await Load.FindLostAsync(written, cluster.UrlOf(1)));
        }
        finally
        {
            await cluster.DisposeAsync();
        }

        async Task<string> BackUpAsync(Uri door, int expected, string name, params string[] options)
        {
            string[] command = ["dotnet", ProcessCluster.Program("Tool", "kv"), "backup", Path.Combine(cluster.Data, name), .. options];
            var (code, output, error) = await new ChildProgram([.. command, "--url", $"{door}"]).RunAsync();
            Assert.True(code == expected, output + error);
            return error;
        }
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

    /// <summary>Restarts processes under load; 0 is the front door. Old and new processes take turns in changing metadata.</summary>
    /// <returns>The keys that were written.</returns>
    private static async Task<List<string>> ReplaceAsync(ProcessCluster cluster, Metadata metadata, IEnumerable<int> processes)
    {
        var written = new List<string>();
        foreach (var process in processes)
        {
            var others = Enumerable.Range(0, cluster.Size + 1).Where(other => other != process);
            await using var load = Load.Start([.. others.Select(cluster.UrlOf)]);
            await load.AwaitAsync(300);
            await cluster.DoAsync("restart", process == 0 ? "front-door" : $"node-{process}");
            await cluster.AwaitWholeAsync();
            await Task.WhenAll(load.AwaitAsync(300), metadata.ChangeAsync(new(cluster.UrlOf(process - (process % 2)))));
            Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(process)));
            Assert.True(load.Errors.Count == 0, string.Join('\n', load.Errors));
            written.AddRange(load.Acknowledged);
            await CountByTransactionsAsync(cluster);
        }

        Assert.Empty(await Load.FindLostAsync(written, cluster.FrontDoor));
        return written;
    }

    /// <summary>Each node increments each key alone and all together, so coordinators and proposers of both releases meet.</summary>
    private static async Task CountByTransactionsAsync(ProcessCluster cluster)
    {
        var steps = Enumerable.Range(0, 12).Select(static _ => new { op = "increment", bucket = "counts", key = Guid.NewGuid(), by = 1 })
            .ToArray();
        for (var node = 1; node <= cluster.Size; node++)
        {
            foreach (var operations in steps.Chunk(1).Append(steps))
                await new Api(cluster.UrlOf(node)).PostAsync("transactions", new { operations });
        }

        foreach (var step in steps)
            Assert.Equal($"{2 * cluster.Size}", await new Api(cluster.FrontDoor).GetAsync($"buckets/counts/keys/{step.key}"));
    }

    /// <summary>Builds the programs of a release from the repository's history. Returns where they are.</summary>
    internal static async Task<string> BuildAsync(string release)
    {
        var script = Path.Combine(ProcessCluster.Root, "infra", "cluster", "build-release.sh");
        return (await new ChildProgram(script, release) { Environment = { ["RunAnalyzers"] = "false" } }.SucceedAsync()).Trim();
    }
}
