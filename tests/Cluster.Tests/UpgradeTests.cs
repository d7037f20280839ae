using System.Net;
using System.Net.Http.Json;
using System.Text.RegularExpressions;
using OrleansKv.Cluster.Catalog;
using OrleansKv.Cluster.Database;

namespace OrleansKv.Cluster;

/// <summary>What clients see while the nodes of an earlier release are replaced by those of this one.</summary>
public sealed partial class UpgradeTests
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

    [ReleaseFact(LastAtLevelOne)]
    [Trait("Part", "slow")]
    public Task A_rolling_upgrade_from_feature_level_1_costs_no_request_and_no_write() => UpgradeAsync(nodes: 3, isTimed: false);

    [ReleaseFact(LastAtLevelOne)]
    [Trait("Part", "slow")]
    public Task One_of_five_nodes_also_logs_no_warning_and_then_keeps_that_release_out() => UpgradeAsync(nodes: 5, isTimed: true);

    private static async Task UpgradeAndRollBackAsync(ProcessCluster cluster, params int[] rolledBack)
    {
        var (released, metadata, all) = (await BuildAsync(Last), new Metadata(), Enumerable.Range(0, cluster.Size + 1));
        cluster.Released = released;
        await cluster.InitializeAsync();
        try
        {
            await cluster.AwaitWholeAsync();
            await metadata.ChangeAsync(new(cluster.FrontDoor));
            // Only feature level 2 has quotas.
            await new Api(cluster.FrontDoor).PutAsync("buckets/limited", new { quota = 1_000_000_000 });
            cluster.Released = null;
            var written = await ReplaceAsync(cluster, metadata, all.Reverse());
            await metadata.CheckAsync(all.Select(process => new Api(cluster.UrlOf(process))));

            cluster.Released = released;
            await ReplaceAsync(cluster, metadata, rolledBack);
            await metadata.CheckAsync(all.Select(process => new Api(cluster.UrlOf(process))));
            Assert.Empty(await Load.FindLostAsync(written, cluster.UrlOf(1)));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    /// <summary>The timed checks hold only if cold processes answer within their one-second time-outs.</summary>
    private static async Task UpgradeAsync(int nodes, bool isTimed)
    {
        var (released, metadata) = (await BuildAsync(LastAtLevelOne), new Metadata());
        var cluster = new DatabaseCluster { Released = released, Size = nodes };
        await cluster.InitializeAsync();
        try
        {
            await cluster.AwaitWholeAsync();
            await metadata.ChangeAsync(new(cluster.FrontDoor));
            cluster.Released = null;
            await ReplaceAsync(cluster, metadata, Enumerable.Range(0, nodes + 1).Reverse(), raisesLevel: true, changesDuringRise: isTimed);
            await metadata.CheckAsync(Enumerable.Range(0, nodes + 1).Select(process => new Api(cluster.UrlOf(process))));
            if (isTimed) AssertNoWarning(LogOf(cluster));

            cluster.Released = released;
            await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.DoAsync("restart", "node-3"));
            Assert.Contains("has format version 2", LogOf(cluster));
            if (!isTimed) return;
            Directory.Delete(Path.Combine(cluster.Data, "node-3"), recursive: true);
            await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.DoAsync("restart", "node-3"));
            Assert.Contains("Run a release with format 2", LogOf(cluster));
        }
        finally
        {
            await cluster.DisposeAsync();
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
    public async Task A_program_that_knows_no_seeds_gets_a_database_in_a_new_cluster_and_in_a_running_one()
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
            (cluster.Released, cluster.MaxFeatureLevel) = (null, 1);
            await cluster.StopAndStartAsync();
            Assert.False(cluster.RunsDatabase);
            Assert.Empty(await Load.FindLostAsync(load.Acknowledged, cluster.FrontDoor));

            (cluster.Released, cluster.MaxFeatureLevel) = (released, null);
            // The cluster remembers the setting, which that release does not know.
            await File.WriteAllTextAsync(Path.Combine(cluster.Data, "up.variables"), "");
            await cluster.DoAsync("restart", "node-1");
            Assert.True(cluster.RunsDatabase);
            await cluster.AwaitWholeAsync();
            Assert.Empty(await Load.FindLostAsync(load.Acknowledged, cluster.UrlOf(1)));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_front_door_that_is_upgraded_first_refuses_deletions_until_the_nodes_follow()
    {
        var cluster = new DatabaseCluster { Released = await BuildAsync(LastWithoutSeeds) };
        await cluster.InitializeAsync();
        try
        {
            cluster.Released = null;
            await cluster.DoAsync("restart", "front-door");
            using var http = new HttpClient { BaseAddress = new Uri(cluster.FrontDoor, "/v1/buckets/b/") };
            await AssertRefusedAsync(http.GetAsync("deletions"));
            Assert.Contains("earlier release", await (await http.GetAsync("changes")).Content.ReadAsStringAsync());
            await AssertRefusedAsync(http.PostAsJsonAsync("deletions", new { scope = "keys" }));

            for (var node = 1; node <= ProcessCluster.Nodes; node++) await cluster.DoAsync("restart", $"node-{node}");
            await ProcessCluster.EventuallyAsync("a deletion is accepted", async () =>
            {
                using var answer = await http.PostAsJsonAsync("deletions", new { scope = "keys" });
                return answer.StatusCode == HttpStatusCode.Accepted;
            });
            Assert.Contains("\"cutoff\"", await http.GetStringAsync("deletions"));
            (await http.PutAsJsonAsync("../b", new { changes = true })).EnsureSuccessStatusCode();
            Assert.Contains("\"next\"", await http.GetStringAsync("changes"));
        }
        finally
        {
            await cluster.DisposeAsync();
        }

        static async Task AssertRefusedAsync(Task<HttpResponseMessage> request)
        {
            using var answer = await request;
            Assert.Contains("earlier release", await answer.Content.ReadAsStringAsync());
            Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.StatusCode);
        }
    }

    internal static Task AwaitRaisedAsync(Func<string> log) =>
        ProcessCluster.EventuallyAsync(Raised, () => Task.FromResult(log().Contains(Raised, StringComparison.Ordinal)));

    internal static void AssertNoWarning(string log) => Assert.False(Warning().IsMatch(log), string.Join('\n', Warning().Matches(log)));

    /// <summary>
    /// Release f102031 does not announce a stop, so its nodes are reported down (1402). On a busy machine, Orleans may need a second
    /// attempt to join through the database (100661), and a reservation at feature level 1 may last over a second (1052).
    /// </summary>
    [GeneratedRegex(@"^.*\b(warn|fail|crit): (?!.*\[(1052|1402|100661)\]).*\n.*", RegexOptions.Multiline)]
    private static partial Regex Warning();

    private static string LogOf(ProcessCluster cluster) =>
        string.Concat(Directory.GetFiles(cluster.Data, "node-*.log").Select(File.ReadAllText));

    /// <summary>Restarts processes under load; 0 is the front door. Old and new processes take turns in changing metadata.</summary>
    /// <returns>The keys that were written.</returns>
    private static async Task<List<string>> ReplaceAsync(
        ProcessCluster cluster, Metadata metadata, IEnumerable<int> processes, bool raisesLevel = false, bool changesDuringRise = false)
    {
        var written = new List<string>();
        foreach (var process in processes)
        {
            var others = Enumerable.Range(0, cluster.Size + 1).Where(other => other != process);
            await using var load = Load.Start([.. others.Select(cluster.UrlOf)]);
            await load.AwaitAsync(300);
            await cluster.DoAsync("restart", process == 0 ? "front-door" : $"node-{process}");
            await cluster.AwaitWholeAsync();
            if (raisesLevel && process == 1 && !changesDuringRise) await AwaitRaisedAsync(() => LogOf(cluster));
            await Task.WhenAll(load.AwaitAsync(300), metadata.ChangeAsync(new(cluster.UrlOf(process - (process % 2)))));
            if (raisesLevel && process == 1) await AwaitRaisedAsync(() => LogOf(cluster));
            Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(process)));
            Assert.True(load.Errors.Count == 0, string.Join('\n', load.Errors));
            written.AddRange(load.Acknowledged);
        }

        Assert.Empty(await Load.FindLostAsync(written, cluster.FrontDoor));
        return written;
    }

    /// <summary>Builds the programs of a release from the repository's history. Returns where they are.</summary>
    internal static async Task<string> BuildAsync(string release)
    {
        var script = Path.Combine(ProcessCluster.Root, "infra", "cluster", "build-release.sh");
        return (await new ChildProgram(script, release) { Environment = { ["RunAnalyzers"] = "false" } }.SucceedAsync()).Trim();
    }
}
