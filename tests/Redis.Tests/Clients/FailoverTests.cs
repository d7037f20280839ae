using System.Net;
using OrleansKv.Redis.Commands.Values;
using StackExchange.Redis;

namespace OrleansKv.Redis.Clients;

/// <summary>In the collection, so that no other test starves its cluster.</summary>
[Collection(RedisCluster.Name)]
public sealed class FailoverTests
{
    [Fact]
    public async Task A_client_with_an_access_key_and_all_endpoints_outlives_the_node_that_it_uses()
    {
        await using var cluster = await RedisCluster.StartAsync(3, static up => up with { HasKeys = true });
        var endpoints = string.Join(',', Enumerable.Range(0, 3).Select(node => $"127.0.0.1:{cluster.PortOf(node)}"));
        await using var redis = await ConnectionMultiplexer.ConnectAsync($"{endpoints},password={cluster.Up.Key}");
        var database = redis.GetDatabase();
        await StackExchangeTests.AssertShareAsync(redis, redis);
        await database.StringSetAsync("kept", "v");
        var used = ((IPEndPoint)(await database.IdentifyEndpointAsync("kept"))!).Port - cluster.PortOf(0);

        Assert.True(await cluster.Up.Cluster.KillAsync($"node-{used + 1}"));

        await Eventually.TrueAsync(ReadsAsync, "the client has failed over");
        await StackExchangeTests.AssertShareAsync(redis, redis);
        using var plain = await cluster.ConnectAsync((used + 1) % 3);
        Assert.Equal("+OK; :3; +OK; *0", await plain.RunAsync($"AUTH {cluster.Up.Key}; DBSIZE; FLUSHALL; KEYS *"));
        Assert.Equal("+OK; +OK; $1 v", await plain.RunAsync("SELECT 1; SET k v; GET k"));

        async Task<bool> ReadsAsync()
        {
            try
            {
                // A scan asks every node, so afterwards the survivors have noticed the death too.
                foreach (var server in redis.GetServers().Where(static server => server.IsConnected)) await server.DatabaseSizeAsync();
                return await database.StringGetAsync("kept") == "v";
            }
            catch (Exception exception) when (exception is RedisConnectionException or RedisTimeoutException)
            {
                return false;
            }
        }
    }
}
