using System.Net.Sockets;
using System.Text;
using StackExchange.Redis;

namespace OrleansKv.Testing;

[Trait("Part", "long")]
public sealed class RedisPortTests
{
    [Fact]
    public async Task A_Redis_client_uses_any_node_and_a_port_ends_and_returns_with_its_node()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Redis = true });
        await using var first = await ConnectAsync(cluster, "node-1");
        await first.GetDatabase().StringSetAsync("greeting", "hello");
        await first.GetDatabase().ScriptEvaluateAsync("return redis.call('HSET', KEYS[1], 'ada', 1)", ["scores"]);
        Assert.Equal("hello", Encoding.UTF8.GetString((await cluster.Client.GetAsync("redis-0", "greeting")).Value!.Bytes.Span));

        await cluster.KillAsync("node-2");
        using var socket = new TcpClient();
        await Assert.ThrowsAsync<SocketException>(() => socket.ConnectAsync(cluster.RedisEndpoints["node-2"]));

        await cluster.RestartAsync("node-2");
        await using var second = await ConnectAsync(cluster, "node-2");
        Assert.Equal(1, (int)await second.GetDatabase().HashGetAsync("scores", "ada"));
    }

    [Fact]
    public async Task A_cluster_without_Redis_ports_names_the_option()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Nodes = 1 });
        var refusal = Assert.Throws<InvalidOperationException>(() => cluster.RedisEndpoints);
        Assert.Contains("KvTestClusterOptions.Redis", refusal.Message, StringComparison.Ordinal);
    }

    private static Task<ConnectionMultiplexer> ConnectAsync(KvTestCluster cluster, string node) =>
        ConnectionMultiplexer.ConnectAsync($"{cluster.RedisEndpoints[node]},connectTimeout=60000,asyncTimeout=60000");
}
