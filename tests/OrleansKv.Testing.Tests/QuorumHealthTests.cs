using System.Net;
using System.Net.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Testing;

[Trait("Part", "long")]
public sealed class QuorumHealthTests : IDisposable
{
    private static readonly string[] Checks = ["ready", "writable", "majority"];

    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Each_side_of_a_split_passes_the_checks_for_what_it_can_do()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Nodes = 4, Http = true });
        await PassesAsync(cluster, "node-1", Checks);

        cluster.Cut("node-1", "node-2");
        await PassesAsync(cluster, "node-1", "ready", "writable");
        await cluster.ClientOf("node-1").PutAsync("b", "k", default);

        cluster.Heal();
        cluster.Cut("node-1");
        await PassesAsync(cluster, "node-1", "ready");
        await PassesAsync(cluster, "node-2", Checks);
    }

    [Theory]
    [Trait("Part", "slow")]
    [InlineData(Consistency.Eventual, "ready", "writable")]
    [InlineData(Consistency.Strong, "ready")]
    public async Task A_node_that_refills_does_not_make_up_for_a_dead_one(Consistency consistency, params string[] passing)
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            Http = true,
            ConfigureNodes = options => options with
            {
                Coordination = options.Coordination with
                {
                    DefaultBucket = options.Coordination.DefaultBucket with { Consistency = consistency },
                },
            },
        });
        using var made = await _http.PutAsJsonAsync(UrlOf("/v1/buckets/locks"), new { consistency = "linearizable" });
        made.EnsureSuccessStatusCode();
        // The pause keeps the refill from ending.
        using var paused = await _http.PostAsync(UrlOf("/v1/cluster/anti-entropy/pause"), null);
        Assert.Contains("\"unreached\":[]", await paused.Content.ReadAsStringAsync());
        var damaged = cluster.ServicesOf("node-3");
        for (var range = 0; range < damaged.GetRequiredService<CurrentRing>().Snapshot.KeyRanges; range++)
            damaged.GetRequiredService<RangeCompleteness>().Doubt(range);
        foreach (var node in cluster.Nodes) await PassesAsync(cluster, node, Checks);

        await cluster.KillAsync("node-1");
        using var refused = await _http.PutAsJsonAsync(UrlOf("/v1/buckets/locks/keys/k"), 1);
        Assert.True(refused.StatusCode is HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout);
        await PassesAsync(cluster, "node-2", passing);
        await PassesAsync(cluster, "node-3", passing);

        Uri UrlOf(string path) => new(cluster.Urls["node-2"], path);
    }

    [Fact]
    public async Task Drained_nodes_turn_load_balancers_away_but_never_all_of_them()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Http = true });
        await DrainAsync(HttpMethod.Post, "node-1");
        await PassesAsync(cluster, "node-1", "ready");
        await PassesAsync(cluster, "node-2", Checks);

        await DrainAsync(HttpMethod.Post, "node-2");
        await PassesAsync(cluster, "node-2", "ready");
        cluster.Cut("node-3");
        await PassesAsync(cluster, "node-1", Checks);
        await PassesAsync(cluster, "node-2", Checks);

        cluster.Heal();
        await DrainAsync(HttpMethod.Delete, "node-1");
        await PassesAsync(cluster, "node-2", "ready");
        await PassesAsync(cluster, "node-1", Checks);

        // A node that has just started or returned may need a moment to confirm it.
        Task DrainAsync(HttpMethod method, string node) => Eventually.TrueAsync(
            async () =>
            {
                using var request = new HttpRequestMessage(method, new Uri(cluster.Urls["node-2"], $"/v1/cluster/nodes/{node}/drain"));
                using var response = await _http.SendAsync(request);
                return response.IsSuccessStatusCode;
            },
            $"{node} takes the {method} of its drain");
    }

    private Task PassesAsync(KvTestCluster cluster, string node, params string[] expected) => Eventually.TrueAsync(
        async () =>
        {
            var answers = await Task.WhenAll(Checks.Select(check => _http.GetAsync(new Uri(cluster.Urls[node], $"/health/{check}"))));
            return Checks.Where((_, index) => answers[index].IsSuccessStatusCode).SequenceEqual(expected);
        },
        $"{node} passes only {string.Join(", ", expected)}");
}
