using OrleansKv.Redis.Commands.Values;
using StackExchange.Redis;

namespace OrleansKv.Redis.Clients;

[Collection(RedisCluster.Name)]
public sealed class StackExchangeTests(RedisCluster cluster)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Theory]
    [InlineData("")]
    [InlineData(",protocol=resp2")]
    [InlineData(",protocol=resp3")]
    public async Task Clients_at_two_nodes_share_values_locks_and_channels(string options)
    {
        await using var one = await ConnectionMultiplexer.ConnectAsync(cluster.ConfigurationOf(0) + options);
        await using var other = await ConnectionMultiplexer.ConnectAsync(cluster.ConfigurationOf(1) + options);
        Assert.Equal(ServerType.Standalone, Assert.Single(one.GetServers()).ServerType);
        await AssertShareAsync(one, other);
    }

    /// <summary>Hangfire enqueues a job so, and looks only at the result of <c>Execute</c>.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_transaction_with_too_large_an_element_throws_and_changes_nothing(bool hasOtherKey)
    {
        await using var redis = await ConnectionMultiplexer.ConnectAsync(cluster.ConfigurationOf(0));
        var (database, queue, job) = (redis.GetDatabase(), RedisCluster.NewKey(), new string('j', 600_000));
        await database.ListLeftPushAsync(queue, job);
        var transaction = database.CreateTransaction();
        Task first = hasOtherKey ? transaction.HashSetAsync($"{queue}:job", "State", "Enqueued") : transaction.KeyExpireAsync(queue, Hour);
        Task[] parts = [first, transaction.ListLeftPushAsync(queue, job + job)];

        Assert.Contains("MaxValueBytes", (await Assert.ThrowsAsync<RedisServerException>(() => transaction.ExecuteAsync())).Message);

        foreach (var part in parts) await Assert.ThrowsAsync<RedisServerException>(() => part);
        Assert.Equal((false, null), (await database.KeyExistsAsync($"{queue}:job"), await database.KeyTimeToLiveAsync(queue)));
    }

    internal static async Task AssertShareAsync(ConnectionMultiplexer one, ConnectionMultiplexer other)
    {
        var (here, there, key) = (one.GetDatabase(), other.GetDatabase(), $"{Guid.NewGuid()}");
        Assert.True(await here.LockTakeAsync(key, "mine", Hour));
        Assert.False(await there.LockTakeAsync(key, "yours", Hour));
        Assert.False(await there.LockExtendAsync(key, "yours", Hour));
        Assert.False(await there.LockReleaseAsync(key, "yours"));
        Assert.True(await here.LockExtendAsync(key, "mine", 2 * Hour));
        Assert.True(await there.KeyTimeToLiveAsync(key) > Hour);
        Assert.True(await here.LockReleaseAsync(key, "mine"));

        await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => there.SortedSetIncrementAsync(key, "ada", 0.5)));
        Assert.Equal([new("ada", 25)], await here.SortedSetRangeByRankWithScoresAsync(key));
        Assert.Equal([key], await one.GetServers().First(static server => server.IsConnected).KeysAsync(pattern: key).ToArrayAsync());

        var messages = await other.GetSubscriber().SubscribeAsync(RedisChannel.Literal(key));
        Assert.Equal(1, await one.GetSubscriber().PublishAsync(RedisChannel.Literal(key), "hi"));
        Assert.Equal("hi", (await messages.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(30))).Message);
    }
}
