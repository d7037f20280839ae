using OrleansKv.Redis.Listener;

namespace OrleansKv.Redis;

public sealed class LimitTests
{
    private const int Small = 65_536;

    private static readonly string Value = new('v', 30_000);

    [Fact]
    public async Task Connections_are_limited_and_one_that_does_not_authenticate_loses_its_place()
    {
        await using var cluster = await RedisCluster.StartAsync(
            1, static up => up with { HasKeys = true, Redis = new() { MaxConnections = 2, AuthTimeout = TimeSpan.FromSeconds(4) } });
        using var known = await cluster.ConnectAsync();
        Assert.Equal("+OK", await known.RunAsync($"AUTH {cluster.Up.Key}"));
        using var stranger = await cluster.ConnectAsync();
        Assert.StartsWith("-NOAUTH", await stranger.RunAsync("PING"));
        using var third = await cluster.ConnectAsync();
        Assert.Equal("-ERR max number of clients reached\r\n", await third.ReadToEndAsync());
        Assert.Equal("", await stranger.ReadToEndAsync());
        await AloneAsync(known);
    }

    [Fact]
    public async Task The_rate_limit_refuses_commands_and_guesses_but_never_splits_a_transaction()
    {
        await using var cluster = await RedisCluster.StartAsync(
            1, static up => up with { HasKeys = true, Api = new() { ClientRequestsPerSecond = 2 } });
        using var client = await cluster.ConnectAsync();
        Assert.Matches("^-WRONGPASS .* rate limit", await client.RunAsync(Repeat("AUTH guess", 50)));
        var replies = await client.RunAsync($"AUTH {cluster.Up.Key}; {Repeat("GET a", 50)}; MULTI; {Repeat("INCR a", 50)}; EXEC");
        Assert.Matches(@"^\+OK; \$-1; .*-UNAVAILABLE .* rate limit.*; \+OK; .*-EXECABORT [^;]* previous errors", replies);
    }

    [Fact]
    public async Task The_rate_limit_counts_each_key_of_a_command()
    {
        await using var cluster = await RedisCluster.StartAsync(1, static up => up with { Api = new() { ClientRequestsPerSecond = 5 } });
        using var client = await cluster.ConnectAsync();
        var replies = await client.RunAsync($"MSET a 1 b 2 c 3; EXISTS {string.Join(' ', Enumerable.Repeat('a', 500))}; GET a");
        Assert.Matches(@"^\+OK; :500; -UNAVAILABLE .* rate limit", replies);
    }

    [Fact, Trait("Part", "slow")]
    public async Task The_rate_limit_counts_the_keys_of_a_script_only_if_it_uses_several()
    {
        await using var cluster = await RedisCluster.StartAsync(1, static up => up with { Api = new() { ClientRequestsPerSecond = 3 } });
        using var client = await cluster.ConnectAsync();
        var keys = SeveralKeysTests.Each(200, "#");
        Assert.Equal(":1", await client.RunAsync($"EVAL return(redis.call('incr',KEYS[1])) 200 {keys}"));
        Assert.Equal(":1", await client.RunAsync($"EVAL_RO return(redis.call('exists',unpack(ARGV))) 0 {keys}"));
        Assert.Contains("rate limit", await client.RunAsync("GET a"));
    }

    [Fact]
    public async Task Pipelines_wait_where_the_node_would_refuse_requests()
    {
        await using var cluster = await RedisCluster.StartAsync(
            1, static up => up with { Configure = static node => node with { Coordination = new() { MaxConcurrentRequests = 8 } } });
        await Task.WhenAll(Enumerable.Range(0, 10).Select(async number =>
        {
            using var client = await cluster.ConnectAsync();
            var keys = Enumerable.Range(0, 50).Select(i => $"{number}-{i}").ToArray();
            Assert.Equal("+OK; :50", await client.RunAsync($"MSET {string.Join(" v ", keys)} v; DEL {string.Join(' ', keys)}"));
        }));
    }

    [Fact]
    public async Task Transactions_replies_and_unread_messages_are_limited()
    {
        await using var cluster = await StartAsync(new() { MaxRequestBytes = Small, MaxOutputBytes = Small, MaxSubscriberBytes = Small });
        using RespClient client = await cluster.ConnectAsync(), subscriber = await cluster.ConnectAsync();
        Assert.EndsWith("*2 +OK +OK", await client.RunAsync($"MULTI; {Repeat($"SET a {Value}", 2)}; EXEC"));
        Assert.Matches("MaxRequestBytes.; -EXECABORT", await client.RunAsync($"MULTI; {Repeat($"SET a {Value}", 3)}; EXEC"));
        Assert.Matches(@"^:1; -ERR .*MaxRequestBytes.; \$1 1$", await client.RunAsync($"INCR n; SET a {Value}{Value}{Value}; GET n"));
        Assert.Equal(Repeat($"$30000 {Value}", 300), await client.RunAsync(Repeat("GET a", 300)));

        await subscriber.RunAsync("SUBSCRIBE c");
        Assert.Equal(":1", await client.RunAsync($"PUBLISH c {Value}"));
        await Eventually.TrueAsync(async () => (await client.RunAsync(Repeat($"PUBLISH c {Value}", 50)))[^1] == '0', "it is disconnected");
    }

    [Fact]
    public async Task The_connection_with_the_largest_buffers_is_closed_when_all_have_too_much()
    {
        await using var cluster = await StartAsync(new() { MaxBufferedBytes = Small });
        using RespClient small = await cluster.ConnectAsync(), large = await cluster.ConnectAsync();
        await large.RunAsync($"MULTI; SET a {Value}{Value}");
        await small.RunAsync($"MULTI; SET a {Value}");
        Assert.Matches("^(-UNAVAILABLE .*\r\n)?$", await large.ReadToEndAsync());
        Assert.Equal("*1 +OK", await small.RunAsync("EXEC"));
    }

    [Theory]
    [InlineData("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$60001\r\n", false)]
    [InlineData("SET a ", true)]
    public async Task Unfinished_commands_make_way_for_a_larger_one_and_show_as_overload(string start, bool hasKeys)
    {
        await using var cluster = await RedisCluster.StartAsync(
            1, up => up with { HasKeys = hasKeys, Redis = new() { MaxBufferedBytes = 2 << 20 } });
        var hanging = new List<RespClient>();
        while (hanging.Count < 40)
        {
            hanging.Add(await cluster.ConnectAsync());
            await hanging[^1].SendAsync(start + Value + Value);
        }

        var first = await Task.WhenAny(hanging.Select(static each => each.ReadToEndAsync()));
        Assert.StartsWith("-UNAVAILABLE Unfinished commands", await first);
        using var honest = await cluster.ConnectAsync();
        if (hasKeys) await honest.RunAsync($"AUTH {cluster.Up.Key}");
        await Eventually.TrueAsync(async () => (await honest.RunAsync("CLIENT LIST")).Split("qbuf=").Length < 22, "half are gone");
        Assert.Equal("+OK\r\n", await honest.CallAsync("SET", "b", new string('v', 500_000)));
        Assert.Equal(":0", await honest.RunAsync("EXISTS a"));
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = hasKeys ? new("Bearer", cluster.Up.Key) : null } };
        var status = await http.GetStringAsync(new Uri(new(cluster.Url), "/v1/cluster"));
        Assert.Contains("\"overload\":{\"refusedRequests\":0,\"endedUploads\":", status);
        hanging.ForEach(static each => each.Dispose());
    }

    [Fact]
    public async Task A_client_that_has_written_loses_unread_replies_but_not_its_connection()
    {
        await using var cluster = await StartAsync(new() { MaxBufferedBytes = 4 << 20 });
        using RespClient client = await cluster.ConnectAsync(), other = await cluster.ConnectAsync();
        await client.RunAsync($"SET a {Value}");
        await client.SendAsync($"INCR n\r\n{string.Concat(Enumerable.Repeat("GET a\r\n", 1_500))}INCR n\r\n");
        await Eventually.TrueAsync(async () => await other.RunAsync("GET n") == "$1 2", "the pipeline has run");

        var replies = new List<string>();
        while (replies.Count < 1_502) replies.Add((await client.ReadAsync()).Split(' ', '\r')[0]);

        Assert.Equal((":1", ":2"), (replies[0], replies[^1]));
        // Which replies are dropped depends on how many the socket had taken.
        Assert.Equal(["-UNKNOWN"], replies[1..^1].Except(["$30000"]));
    }

    [Fact, Trait("Part", "slow")]
    public async Task A_client_that_never_reads_is_disconnected()
    {
        await using var cluster = await StartAsync(new() { MaxOutputBytes = Small });
        using RespClient client = await cluster.ConnectAsync(), deaf = await cluster.ConnectAsync();
        await client.RunAsync($"SET a {Value}");
        await deaf.SendAsync(string.Concat(Enumerable.Repeat("GET a\r\n", 5_000)));
        await AloneAsync(client);
    }

    private static Task<RedisCluster> StartAsync(RedisOptions options) => RedisCluster.StartAsync(1, up => up with { Redis = options });

    private static string Repeat(string text, int count) => string.Join("; ", Enumerable.Repeat(text, count));

    private static Task AloneAsync(RespClient client) => Eventually.TrueAsync(
        async () => (await client.RunAsync("INFO clients")).Contains("connected_clients:1 ", StringComparison.Ordinal), "one is left");
}
