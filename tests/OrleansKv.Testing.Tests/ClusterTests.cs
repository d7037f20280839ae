using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Coordination;

namespace OrleansKv.Testing;

public sealed class ClusterTests
{
    [Fact]
    [Trait("Part", "slow")]
    public async Task Several_clusters_run_at_once_and_know_nothing_of_each_other()
    {
        await using var one = await KvTestCluster.StartAsync();
        await using var other = await KvTestCluster.StartAsync(new KvTestClusterOptions { Nodes = 1 });
        await one.Client.PutAsync("b", "k", "v"u8.ToArray());
        Assert.True((await one.Client.GetAsync("b", "k")).IsFound);
        Assert.False((await other.Client.GetAsync("b", "k")).IsFound);
        Assert.Equal("node-1, node-2, node-3", string.Join(", ", one.Nodes));
        Assert.Equal("node-1", Assert.Single(other.Nodes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Part", "long")]
    public async Task What_was_written_outlives_a_node_and_the_node_brings_its_data_back(bool onDisk)
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { OnDisk = onDisk });
        for (var i = 0; i < 20; i++)
            await cluster.Client.PutAsync("b", $"{i}", "v"u8.ToArray(), new KvPutOptions { W = All });
        await cluster.KillAsync("node-2");
        for (var i = 0; i < 20; i++)
            Assert.True((await cluster.Client.GetAsync("b", $"{i}")).IsFound);

        await cluster.RestartAsync("node-2");
        await cluster.KillAsync("node-1");
        await cluster.KillAsync("node-3");
        // Nobody else is left that could have them.
        for (var i = 0; i < 20; i++)
            Assert.True((await cluster.Client.GetAsync("b", $"{i}", new KvGetOptions { R = One })).IsFound);
    }

    [Fact]
    public async Task A_healthy_cluster_logs_nothing_and_leaves_nothing_behind()
    {
        var log = new CollectedLog();
        var options = new KvTestClusterOptions { OnDisk = true, Http = true, ConfigureLogging = logging => logging.AddProvider(log) };
        var cluster = await KvTestCluster.StartAsync(options);
        await cluster.Client.PutAsync("b", "k", "v"u8.ToArray());
        var url = cluster.Urls["node-1"];
        var directory = cluster.Directory!;
        Assert.NotEmpty(Directory.GetFiles(directory, "*", SearchOption.AllDirectories));
        await cluster.DisposeAsync();
        await cluster.DisposeAsync();

        Assert.Empty(log.Lines);
        Assert.False(Directory.Exists(directory));
        using var http = new HttpClient();
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(url));
        Assert.Throws<ObjectDisposedException>(() => { _ = cluster.Client; });
    }

    [Fact]
    public async Task Applications_reach_it_over_http_also_when_a_node_dies_and_find_it_where_it_was()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Http = true });
        await using var client = new KvClient(new KvClientOptions { NodeUrls = cluster.Urls });
        var before = cluster.Urls["node-2"];
        for (var i = 0; i < 30; i++)
        {
            if (i == 10)
                await cluster.KillAsync("node-2");
            await client.PutAsync("b", $"{i}", "v"u8.ToArray(), new KvPutOptions { Condition = KvCondition.Absent });
        }
        Assert.Equal(["node-1", "node-3"], cluster.Urls.Keys.Order());
        await cluster.RestartAsync("node-2");
        Assert.Equal(before, cluster.Urls["node-2"]);
    }

    [Fact]
    public async Task A_silo_caches_10_000_addresses_or_as_many_as_it_is_told_and_finds_the_others_again()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            ConfigureSilo = static (node, silo) =>
            {
                if (node == "node-1")
                    silo.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 3);
            },
        });
        Assert.Equal([3, 10_000, 10_000], cluster.Nodes.Select(CacheSizeOf));

        // These keys lie in many key ranges, so node-1 calls far more grains than its cache holds.
        var (client, keys) = (cluster.ClientOf("node-1"), Enumerable.Range(0, 50).Select(static i => $"{i}").ToList());
        foreach (var key in keys)
            await client.PutAsync("b", key, "v"u8.ToArray(), new KvPutOptions { W = All });
        foreach (var key in keys)
            Assert.True((await client.GetAsync("b", key, new KvGetOptions { R = All })).IsFound);

        int CacheSizeOf(string node) => cluster.ServicesOf(node).GetRequiredService<IOptions<GrainDirectoryOptions>>().Value.CacheSize;
    }

    [Fact]
    public async Task Wrong_use_is_told_in_plain_words()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Nodes = 2 });
        Assert.StartsWith("There is no node 'node-3': there are node-1, node-2.", await MessageAsync(() => cluster.KillAsync("node-3")));
        Assert.Equal("node-1 is running.", await MessageAsync(() => cluster.RestartAsync("node-1")));
        await cluster.KillAsync("node-1");
        Assert.Equal("node-1 is not running.", await MessageAsync(() => cluster.KillAsync("node-1")));
        Assert.Equal(
            "The cluster has no addresses: start it with KvTestClusterOptions.Http = true.",
            Assert.Throws<InvalidOperationException>(() => { _ = cluster.Urls; }).Message);
        Assert.Throws<ArgumentException>(() => cluster.Slow("node-2", TimeSpan.FromMinutes(2)));
        Assert.Throws<ArgumentException>(() => cluster.Cut("node-9"));

        static async Task<string> MessageAsync(Func<Task> use) => (await Assert.ThrowsAnyAsync<Exception>(use)).Message;
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(16, true)]
    [InlineData(17, false)]
    public void A_cluster_has_1_to_16_nodes(int nodes, bool isValid)
    {
        var options = new KvTestClusterOptions { Nodes = nodes };
        if (isValid)
            options.Validate();
        else
            Assert.StartsWith($"KvTestClusterOptions.Nodes is {nodes};", Assert.Throws<ArgumentException>(options.Validate).Message);
    }

    internal static QuorumSize All { get; } = new(QuorumKind.All, 0);

    internal static QuorumSize One { get; } = new(QuorumKind.One, 0);
}
