using System.Net;
using System.Net.Http.Json;
using OrleansKv.Cluster.Database;

namespace OrleansKv.Cluster;

/// <summary>What clients see while the nodes of an earlier release are replaced by those of this one.</summary>
public sealed class UpgradeTests
{
    private const string LastWithoutSeeds = "c601a0c", Last = "f102031";

    /// <summary>The releases whose contracts are kept, each by its commit.</summary>
    public static TheoryData<string> Releases =>
    [
        .. Directory.GetFiles(Path.Combine(ProcessCluster.Root, "Grains.Interfaces"), "WireContracts.*.txt")
            .Select(static path => Path.GetFileName(path).Split('.')[1]),
    ];

    public static TheoryData<string> OtherReleases => [.. Releases.Where<string>(static release => release != Last)];

    [ReleaseFact(Last)]
    [Trait("Part", "slow")]
    [Trait("Part", "real")]
    public async Task A_rolling_upgrade_from_the_last_release_costs_no_request_and_no_write() =>
        await ReplaceAllAsync(await BuildAsync(Last), null);

    [Theory]
    [MemberData(nameof(OtherReleases))]
    [Trait("Part", "slow")]
    public async Task An_upgrade_node_by_node_costs_no_request_and_no_write(string release) =>
        await ReplaceAllAsync(await BuildAsync(release), null, gainsFeatures: true);

    /// <summary>Until this release stores data in a format that the earlier one does not read.</summary>
    [Theory]
    [MemberData(nameof(Releases))]
    [Trait("Part", "slow")]
    public async Task Neither_does_the_way_back(string release) => await ReplaceAllAsync(null, await BuildAsync(release));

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
            cluster.Released = null;
            await cluster.StopAndStartAsync();
            Assert.False(cluster.RunsDatabase);
            Assert.Empty(await Load.FindLostAsync(load.Acknowledged, cluster.FrontDoor));

            cluster.Released = released;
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

    /// <summary>Replaces the programs of one release by those of another, each node and then the front door. Null is this release.</summary>
    private static async Task ReplaceAllAsync(string? before, string? after, bool gainsFeatures = false)
    {
        // Some releases know no seeds.
        var cluster = new DatabaseCluster { Released = before };
        await cluster.InitializeAsync();
        var (loads, redisPort) = (new List<Load>(), TestPorts.Free(ProcessCluster.Nodes + 1));
        try
        {
            cluster.Released = after;
            for (var process = ProcessCluster.Nodes; process >= 0; process--)
            {
                await cluster.AwaitWholeAsync();
                var others = Enumerable.Range(0, ProcessCluster.Nodes + 1).Where(other => other != process);
                var load = Load.Start([.. others.Select(cluster.UrlOf)]);
                loads.Add(load);
                await load.AwaitAsync(300);
                // An earlier release does not start with this setting.
                if (gainsFeatures && process > 0)
                    await File.AppendAllLinesAsync($"{cluster.Data}/node-{process}.env", [$"Kv__Redis__Port={redisPort + process}"]);
                await cluster.DoAsync("restart", process == 0 ? "front-door" : $"node-{process}");
                await load.AwaitAsync(300);
                var lost = await load.StopAndFindLostAsync(cluster.UrlOf(process));
                Assert.Empty(load.Errors);
                Assert.Empty(lost);
                if (gainsFeatures && process > 0) await TryNewFeaturesAsync(cluster, process);
                if (gainsFeatures && process > 0) await TryExpiryAsync(cluster, process);
                if (gainsFeatures && process > 0) await TryRedisAsync(redisPort + process, process);
            }

            foreach (var load in loads) Assert.Empty(await load.StopAndFindLostAsync(cluster.FrontDoor));
        }
        finally
        {
            foreach (var load in loads) await load.DisposeAsync();
            await cluster.DisposeAsync();
        }
    }

    /// <summary>Asks the node that was just upgraded. Node 1 is the last.</summary>
    private static async Task TryNewFeaturesAsync(ProcessCluster cluster, int node)
    {
        await cluster.AwaitWholeAsync();
        using var http = new HttpClient { BaseAddress = new Uri(cluster.UrlOf(node), "/v1/buckets/") };
        using var made = await http.PutAsJsonAsync($"names-{node}", new { consistency = "linearizable" });
        Assert.Contains(node == 1 ? "\"linearizable\"" : "earlier release", await made.Content.ReadAsStringAsync());
        Assert.Equal(node == 1 ? HttpStatusCode.OK : HttpStatusCode.ServiceUnavailable, made.StatusCode);
        Assert.Contains("\"links\":[]", await http.GetStringAsync("/v1/replication/links"));
        // A refused bucket still takes plain writes.
        using var written = await http.PutAsJsonAsync($"names-{node}/keys/ada", 17);
        Assert.Equal((HttpStatusCode.NoContent, node == 1), (written.StatusCode, written.Headers.Contains("X-Kv-Revision")));
        using var emptied = await http.PostAsJsonAsync($"names-{node}/deletions", new { scope = "keys" });
        Assert.Contains(node == 1 ? "\"cutoff\"" : "earlier release", await emptied.Content.ReadAsStringAsync());
        using var read = await http.GetAsync($"names-{node}/keys/ada");
        Assert.Equal(node == 1 ? HttpStatusCode.NotFound : HttpStatusCode.OK, read.StatusCode);
    }

    /// <inheritdoc cref="TryNewFeaturesAsync"/>
    private static async Task TryExpiryAsync(ProcessCluster cluster, int node)
    {
        using var http = new HttpClient { BaseAddress = new Uri(cluster.UrlOf(node), "/v1/buckets/") };
        using var made = await http.PutAsJsonAsync("limits", new { conflict = "merge", type = "counter", ttl = "1h" });
        Assert.Contains(node == 1 ? "\"1h\"" : "earlier release", await made.Content.ReadAsStringAsync());
        Assert.Equal(node == 1 ? HttpStatusCode.OK : HttpStatusCode.ServiceUnavailable, made.StatusCode);
    }

    /// <inheritdoc cref="TryNewFeaturesAsync"/>
    private static Task TryRedisAsync(int port, int node) => ProcessCluster.EventuallyAsync($"node-{node} decides on a command", async () =>
    {
        var reply = await RedisPortTests.CallAsync(port, "INCR upgraded");
        Assert.Matches(node == 1 ? "^(:1$|-TRYAGAIN)" : "^-TRYAGAIN", reply);
        return node == 1 ? reply == ":1" : reply.Contains("earlier release", StringComparison.Ordinal);
    });

    /// <summary>Builds the programs of a release from the repository's history. Returns where they are.</summary>
    private static async Task<string> BuildAsync(string release)
    {
        var script = Path.Combine(ProcessCluster.Root, "infra", "cluster", "build-release.sh");
        return (await new ChildProgram(script, release) { Environment = { ["RunAnalyzers"] = "false" } }.SucceedAsync()).Trim();
    }
}
