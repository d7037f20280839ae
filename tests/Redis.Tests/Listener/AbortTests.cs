namespace OrleansKv.Redis;

// An @ stands for the test's own prefix. Scripts have tabs for spaces, because RunAsync splits at those.
public sealed class AbortTests(AbortTests.Node node) : IClassFixture<AbortTests.Node>
{
    private const string TooLarge = "redis.pcall('setrange',KEYS[1],2e6,'x')";

    private readonly string _prefix = RedisCluster.NewKey();

    [Theory]
    [InlineData("SETRANGE @a 2000000 x")]
    [InlineData("SETRANGE @b 2000000 x")]
    [InlineData("RENAME @a @c; SETRANGE @c 2000000 x")]
    [InlineData("RPUSH @b x HALFHALF")]
    [InlineData("MSET @b 1 @c HALFHALF")]
    [InlineData("SADD @b x; SRANDMEMBER @b -2000000")]
    [InlineData("SETRANGE @b 20000 x; COPY @b @c; LCS @b @c")]
    [InlineData("SET @LONG 1")]
    [InlineData("XADD @b * a b")]
    [InlineData("DBSIZE")]
    [InlineData("PUBLISH @ HALFHALF")]
    [InlineData("PUBLISH @LONG m")]
    [InlineData("CONFIG SET notify-keyspace-events KEA")]
    [InlineData("SCRIPT LOAD --HALF")]
    [InlineData("EVAL --HALF 0")]
    [InlineData($"EVAL {TooLarge} 1 @a")]
    [InlineData($"EVAL pcall(function(){TooLarge}end) 1 @b")]
    [InlineData($"EVAL redis.call('incr',KEYS[2]){TooLarge} 2 @b @c")]
    [InlineData("EVAL redis.pcall('pfadd',KEYS[1],1) 1 @b")]
    [InlineData("EVAL redis.call('get',KEYS[1])redis.pcall('keys','*') 1 @a")]
    [InlineData("EVAL redis.pcall('get',KEYS[1]) 1 @LONG")]
    [InlineData("EVAL pcall(string.rep,'x',2^30) 0")]
    public async Task What_only_Redis_would_have_run_aborts_the_whole_transaction(string commands)
    {
        using RespClient client = await node.Cluster.ConnectAsync(), subscriber = await node.Cluster.ConnectAsync();
        await RunAsync(subscriber, "SUBSCRIBE @");

        var replies = await RunAsync(client, $"MULTI; INCR @a; PUBLISH @ lost; {commands}; INCR @a; EXEC");

        Assert.Matches("; -(ERR|EXECABORT|CROSSSLOT) ", replies);
        Assert.DoesNotContain("; *", replies);
        Assert.Equal(":0; :1", await RunAsync(client, "EXISTS @a @b @c; PUBLISH @ end"));
        Assert.EndsWith("\r\nend\r\n", await subscriber.ReadAsync());
    }

    [Theory]
    [InlineData("LPUSH @a x", "-WRONGTYPE")]
    [InlineData("RENAME @b @c", "-ERR no such key")]
    [InlineData("SETRANGE @b 600000000 x", "-ERR string exceeds")]
    [InlineData("MSET @b 1 @c", "-ERR wrong number")]
    [InlineData("CONFIG SET a b c", "-ERR syntax")]
    [InlineData("EVAL ( 0", "-ERR Error compiling")]
    [InlineData("EVAL redis.call('nope') 0", "-ERR Unknown Redis command")]
    [InlineData("EVAL redis.call('get',KEYS[1])return{err='ERR\\32too\\32much\\32work\\32'} 1 @a", "-ERR too much work")]
    [InlineData("EVAL redis.call('get',KEYS[1])return{err='ERR\\32too\\32much\\32work\\32'} 1 @b", "-ERR too much work")]
    public async Task After_an_error_of_Redis_the_other_commands_run(string command, string error)
    {
        using var client = await node.Cluster.ConnectAsync();
        Assert.Matches($@"; \*3 :1 {error}.* :2; \$1 2$", await RunAsync(client, $"MULTI; INCR @a; {command}; INCR @a; EXEC; GET @a"));
    }

    [Fact]
    public async Task A_transaction_that_shares_a_batch_aborts_alone()
    {
        using var client = await node.Cluster.ConnectAsync();
        const string Before = "INCR @a; INCR @b; INCR @a; INCR @b; INCR @a; INCR @b";
        var replies = await RunAsync(client, $"{Before}; MULTI; INCR @a; SETRANGE @b 2000000 x; EXEC; MGET @a @b");
        Assert.Matches(@"; -ERR value exceeds .* No key has changed.; \*2 \$1 3 \$1 3$", replies);
    }

    private Task<string> RunAsync(RespClient client, string commands) => client.RunAsync(
        commands.Replace("@", _prefix).Replace("HALF", new string('v', 600_000)).Replace("LONG", new string('k', 1_024)));

    public sealed class Node : IAsyncLifetime
    {
        public RedisCluster Cluster { get; private set; } = new();

        public async Task InitializeAsync() => Cluster =
            await RedisCluster.StartAsync(1, static up => up with { Redis = new() { PipelineGap = TimeSpan.FromMilliseconds(10) } });

        public Task DisposeAsync() => Cluster.DisposeAsync().AsTask();
    }
}
