using System.Globalization;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.PubSub;

[Collection(RedisCluster.Name)]
public sealed class PubSubTests(RedisCluster cluster)
{
    [Fact]
    public async Task A_pipeline_of_messages_reaches_other_nodes_in_order()
    {
        using RespClient publisher = await cluster.ConnectAsync(0), named = await cluster.ConnectAsync(1);
        using var matching = await cluster.ConnectAsync(2);
        Assert.Equal("*3 $9 subscribe $4 ps:\xff :1", await named.RunAsync("SUBSCRIBE ps:\xff"));
        Assert.Equal("*3 $10 psubscribe $4 ps:? :1", await matching.RunAsync("PSUBSCRIBE ps:?"));

        var counts = await publisher.RunAsync(string.Join("; ", Enumerable.Range(0, 200).Select(static i => $"PUBLISH ps:\xff {i}")));

        Assert.Equal([":2"], counts.Split("; ").Distinct());
        for (var i = 0; i < 200; i++)
        {
            Assert.Equal(RespClient.Encode("message", "ps:\xff", $"{i}"), await named.ReadAsync());
            Assert.Equal(RespClient.Encode("pmessage", "ps:?", "ps:\xff", $"{i}"), await matching.ReadAsync());
        }
    }

    [Fact]
    public async Task A_subscriber_gets_the_first_message_after_its_confirmation_although_the_publisher_has_just_skipped_its_node()
    {
        using RespClient publisher = await cluster.ConnectAsync(0), subscriber = await cluster.ConnectAsync(1);
        for (var i = 0; i < 100; i++)
        {
            var channel = $"new{i}.";
            for (var before = 0; before < 20; before++) Assert.Equal(":0", await publisher.RunAsync($"PUBLISH {channel} lost"));
            await subscriber.RunAsync(i % 2 == 0 ? $"SUBSCRIBE {channel}" : $"PSUBSCRIBE {channel}*");
            Assert.Equal(":1", await publisher.RunAsync($"PUBLISH {channel} first"));
            Assert.EndsWith("first\r\n", await subscriber.ReadAsync());
            await subscriber.RunAsync(i % 2 == 0 ? "UNSUBSCRIBE" : "PUNSUBSCRIBE");
        }
    }

    [Fact]
    public async Task Messages_keep_their_place_among_the_other_commands_of_a_pipeline()
    {
        using RespClient publisher = await cluster.ConnectAsync(0), subscriber = await cluster.ConnectAsync(1);
        using var reader = await cluster.ConnectAsync(2);
        var key = RedisCluster.NewKey();
        await subscriber.RunAsync($"SUBSCRIBE {key}");
        var steps = Enumerable.Range(1, 50).Select(i => $"INCR {key}; PUBLISH {key} {i}; PUBLISH nobody x");

        var running = publisher.RunAsync(string.Join("; ", steps));
        for (var i = 1; i <= 50; i++)
        {
            Assert.Equal(RespClient.Encode("message", key, $"{i}"), await subscriber.ReadAsync());
            Assert.InRange(int.Parse((await reader.RunAsync($"GET {key}")).Split(' ')[1], CultureInfo.InvariantCulture), i, 50);
        }

        Assert.Equal(string.Join("; ", Enumerable.Range(1, 50).Select(static i => $":{i}; :1; :0")), await running);
    }

    [Fact]
    public async Task Counts_cover_the_cluster_and_end_with_a_subscription()
    {
        using RespClient asker = await cluster.ConnectAsync(0), one = await cluster.ConnectAsync(1), other = await cluster.ConnectAsync(2);
        foreach (var client in new[] { one, other }) await client.RunAsync("SUBSCRIBE counted; SUBSCRIBE counted; PSUBSCRIBE none*");
        Assert.Equal("*4 $7 counted :2 $1 x :0; *1 $7 counted", await asker.RunAsync("PUBSUB NUMSUB counted x; PUBSUB CHANNELS count*"));
        await Eventually.TrueAsync(async () => await asker.RunAsync("PUBSUB NUMPAT") == ":1", "only this test has a pattern");

        Assert.Equal("*3 $11 unsubscribe $7 counted :1; *3 $11 unsubscribe $-1 :1", await one.RunAsync("UNSUBSCRIBE; UNSUBSCRIBE"));
        Assert.Equal(":1", await asker.RunAsync("PUBLISH counted m"));
        other.Dispose();
        await Eventually.TrueAsync(async () => await asker.RunAsync("PUBSUB CHANNELS count*") == "*0", "the channel is gone");
    }

    [Fact]
    public async Task Shard_channels_are_apart_from_the_others()
    {
        using RespClient publisher = await cluster.ConnectAsync(0), subscriber = await cluster.ConnectAsync(1);
        Assert.EndsWith("*3 $10 ssubscribe $5 shard :1", await subscriber.RunAsync("PSUBSCRIBE shard?; SSUBSCRIBE shard"));
        Assert.Equal(
            ":0; :0; :1; *1 $5 shard; *2 $5 shard :1",
            await publisher.RunAsync(
                "PUBLISH shard a; SPUBLISH shards b; SPUBLISH shard c; PUBSUB SHARDCHANNELS; PUBSUB SHARDNUMSUB shard"));
        Assert.Equal(RespClient.Encode("smessage", "shard", "c"), await subscriber.ReadAsync());
    }

    [Theory]
    [InlineData(1_024, 1 << 20, ":0")]
    [InlineData(1_025, 1, "-ERR A channel or pattern may have at most 1024 bytes")]
    [InlineData(1, (1 << 20) + 1, "-ERR ")]
    public async Task A_message_has_the_limits_of_a_key_and_its_value(int channel, int message, string reply)
    {
        using var client = await cluster.ConnectAsync();
        Assert.StartsWith(reply, await client.CallAsync("PUBLISH", new string('c', channel), new string('m', message)));
    }
}
