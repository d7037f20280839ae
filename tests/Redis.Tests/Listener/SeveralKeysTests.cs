using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis;

// An @ stands for the test's own prefix. Scripts have tabs for spaces, because RunAsync splits at those.
[Collection(RedisCluster.Name)]
public sealed class SeveralKeysTests(RedisCluster cluster)
{
    private const string Follow = "return(redis.call('incr',redis.call('get',KEYS[1])))";
    private const string TooMany = "-ERR the transaction exceeds 1000 keys";

    private readonly string _prefix = RedisCluster.NewKey();

    [Theory]
    [InlineData("MULTI; INCR @a; MSET @b 2 @c 3; MGET @c @a @a; DEL @a @b @d; EXEC", "*4 :1 +OK *3 $1 3 $1 1 $1 1 :2")]
    [InlineData("MULTI; INCR @a; RENAME @a @b; PING; INCR @b; EXEC; MGET @a @b", "*4 :1 +OK +PONG :2; *2 $-1 $1 2")]
    [InlineData("MULTI; MSET @a 1 @b; INCR @c; EXEC; EXISTS @a @b @c", "'mset' command :1; :1")]
    [InlineData("MULTI; INCR @; SELECT 15; INCRBY @ 5; EXEC; GET @", "*3 :1 +OK :5; $1 5")]
    [InlineData("SET @ 1 PXAT 9999999999999; MOVE @ 15; GET @; SELECT 15; PEXPIRETIME @", ":1; $-1; +OK; :9999999999999")]
    [InlineData("WATCH @a @b; MULTI; INCR @c; EXEC", "*1 :1")]
    [InlineData("WATCH @a @b; INCR @b; MULTI; EXEC", "*-1")]
    [InlineData("WATCH @a @b; INCR @b; MULTI; INCR @c; EXEC; GET @c", "*-1; $-1")]
    [InlineData("WATCH @a; INCR @a; MULTI; MSETNX @b 1 @c 1; EXEC; GET @c", "*-1; $-1")]
    [InlineData("WATCH @a; EVAL redis.call('mset','@a',1,'@b',1)redis.call('del','@a') 0; MULTI; EXEC", "*-1")]
    [InlineData($"SET @p @n; MSET @n 5 @m 5; EVAL {Follow}--@ 1 @p; INCR @n; EVAL {Follow}--@ 1 @p; INCR @n", ":6; :7; :8; :9")]
    [InlineData($"MULTI; APPEND @p @n; EVAL {Follow}--@ 1 @p; EXEC; GET @n", "*2 :33 :1; $1 1")]
    [InlineData($"EVAL {Follow}--@ 1 @p; APPEND @p @n; EVAL {Follow}--@ 1 @p; DEL @p", ":33; :1; :1")]
    [InlineData("RPUSH @l a b; MSET @a 2 @b 1; SORT @l BY @*; SET @a 0", "*2 $1 b $1 a; +OK")]
    public async Task A_pipeline_ends_with_these_replies(string commands, string end) => Assert.EndsWith(end, await RunAsync(commands));

    [Fact]
    public Task Nobody_sees_half_an_MSET_or_a_DEL() => CompeteAsync(async turn =>
    {
        await RunAsync(turn % 5 == 0 ? "DEL @a @b @c @d" : $"MSET @a {turn} @b {turn} @c {turn} @d {turn}", turn);
        var replies = (await RunAsync("MGET @d @c @b @a; EXISTS @a @b @c @d", turn)).Split("; ");
        Assert.All(replies, static reply => Assert.Matches(@"^(\*4( .+)\2\2\2|:0|:4|-UNAVAILABLE .*)$", reply));
    });

    [Fact]
    public Task Nobody_sees_half_an_MSET_or_a_DEL_of_more_than_100_keys() => CompeteAsync(async turn =>
    {
        if (turn % 2 == 0) await RunAsync(turn % 10 == 0 ? $"DEL {Each(101, "@#")}" : $"MSET {Each(101, $"@# {turn}")}", turn);
        else Assert.Matches(@"^(\*101( \$-1| \$\d \d+)\2{100}|-UNAVAILABLE .*)$", await RunAsync($"MGET {Each(101, "@#")}", turn));
    });

    [Fact]
    public async Task Readers_of_a_key_that_keeps_changing_each_get_their_own_replies()
    {
        await RunAsync($"MSET @hot 0 @text abcdef {Each(6, "@# #")}");
        var reading = CompeteAsync(async turn => Assert.Matches(
            $@"; (\*2 \$1 {"abcdef"[turn % 6]} \*2 \$1 {turn % 6} \$\d+ \d+|-UNAVAILABLE .*)$",
            await RunAsync($"MULTI; GETRANGE @text {turn % 6} {turn % 6}; MGET @{turn % 6} @hot; EXEC")));
        await Task.WhenAll(Enumerable.Range(0, 3).Select(async node =>
        {
            while (!reading.IsCompleted) await RunAsync($"{Each(20, "MULTI; INCR @hot; EXEC;")} PING", node);
        }));
        await reading;
    }

    [Fact]
    public async Task Moves_in_both_directions_lose_and_double_nothing()
    {
        await RunAsync("RPUSH @0 a b c; RPUSH @1 d e f");
        await CompeteAsync(async turn =>
            Assert.Matches(@"^(\$|-UNAVAILABLE|-UNKNOWN)", await RunAsync($"LMOVE @{turn % 2} @{1 - (turn % 2)} LEFT RIGHT", turn)));
        var lists = await RunAsync("MULTI; LRANGE @0 0 -1; LRANGE @1 0 -1; EXEC");
        Assert.Equal("abcdef", string.Concat(lists.Where(char.IsLower).Order()));
    }

    [Fact]
    public async Task Scripts_that_take_their_key_from_a_counter_all_finish()
    {
        const string Create = "EVAL return(redis.call('incr','@'..redis.call('incr',KEYS[1])-1)) 1 @next";
        await CompeteAsync(turn => Eventually.TrueAsync(async () => !(await RunAsync(Create, turn)).Contains("UNAVAILABLE"), "it runs"));
        Assert.Equal("$2 48; :48", await RunAsync($"GET @next; EXISTS {Each(48, "@#")}"));
    }

    [Fact]
    public async Task A_long_script_takes_effect_and_publishes_once_and_a_stopped_one_never()
    {
        using var subscriber = await cluster.ConnectAsync(1);
        await subscriber.RunAsync($"SUBSCRIBE {_prefix}");
        const string Tell = "redis.call('publish','@',redis.call('incr','@a'))redis.call('incr','@b')";
        var replies = await RunAsync($"EVAL {Tell}for\ti=1,2e5\tdo\tend 0; EVAL {Tell}string.rep('x',2^30) 0; MGET @a @b");
        Assert.Matches(@"^\$-1; -ERR .* changed nothing.; \*2 \$1 1 \$1 1$", replies);
        Assert.Equal(":1", await RunAsync("PUBLISH @ end"));
        Assert.EndsWith("\r\n1\r\n", await subscriber.ReadAsync());
        Assert.EndsWith("\r\nend\r\n", await subscriber.ReadAsync());
    }

    [Fact]
    public async Task More_than_1000_keys_are_refused()
    {
        Assert.EndsWith($"{TooMany}; :0", await RunAsync($"MULTI; {Each(1_001, "INCR @#;")} EXEC; EXISTS @0"));
        foreach (var name in new[] { "MSET", "MSETNX" })
            Assert.Equal($"{TooMany}; :0", await RunAsync($"{name} {Each(1_001, "@# 1")}; EXISTS @0"));
        await RunAsync("SET @0 1");
        foreach (var name in new[] { "MGET", "DEL", "UNLINK", "EXISTS", "TOUCH", "SUNION" })
            Assert.Equal($"{TooMany}; :1", await RunAsync($"{name} {Each(1_001, "@#")}; EXISTS @0"));
        Assert.Equal($"{TooMany}; +OK; {TooMany}", await RunAsync($"WATCH {Each(1_001, "@#")}; MULTI; EXEC"));
    }

    [Fact, Trait("Part", "slow")]
    public async Task Transactions_and_scripts_have_up_to_1000_keys()
    {
        var (keys, count) = (Each(1_000, "@#"), "for\ti=0,ARGV[1]-1\tdo\tredis.call('incr','@'..i)end");
        Assert.EndsWith($"*1000 {Each(1_000, ":1")}", await RunAsync($"WATCH {keys}; MULTI; {Each(1_000, "INCR @#;")} EXEC"));
        Assert.Matches(@"^\$-1; -ERR .* 1000 keys", await RunAsync($"EVAL {count} 0 1000; EVAL {count} 0 1001"));
        Assert.Equal($"*1000 {Each(1_000, "$1 2")}; :1000", await RunAsync($"MGET {keys}; DEL {keys}"));
    }

    [Fact]
    public async Task A_transaction_writes_up_to_4_MiB_and_may_read_more()
    {
        var value = new string('v', 1 << 20);
        var pairs = Each(4, $"@# {value}");
        Assert.Matches("; -ERR .* 4194304 bytes.*; :0$", await RunAsync($"MULTI; MSET {pairs} @4 x; EXEC; EXISTS @0 @4"));
        Assert.Matches("^-ERR .* 4194304 bytes.*; :0$", await RunAsync($"MSET {pairs} @4 x; EXISTS @0 @4"));
        Assert.EndsWith("*1 +OK; +OK", await RunAsync($"MULTI; MSET {pairs}; EXEC; RENAME @0 @4"));
        const string Copies = "for\ti=5,9\tdo\tredis.call('copy','@1','@'..i)end";
        Assert.Matches("^-ERR .* 4194304 bytes.*; :0$", await RunAsync($"EVAL {Copies} 0; EXISTS @5"));
        Assert.Equal(":1; :1048576", await RunAsync($"COPY @1 @0; BITOP AND @0 {Each(5, "@#")}"));
        var replies = await RunAsync($"MGET {Each(5, "@#")}; DEL {Each(5, "@#")}; SELECT 15");
        Assert.Equal($"*5 {Each(5, "$1048576 v")}; :5; +OK", replies.Replace(value, "v"));
    }

    [Fact, Trait("Part", "slow")]
    public async Task A_transaction_reads_and_stages_up_to_64_MiB()
    {
        Assert.Matches("-ERR .* 67108864 bytes.*; :0$", await RunAsync($"MULTI; {Each(68, "SETRANGE @# 999999 x;")} EXEC; EXISTS @0"));
        await RunAsync("SETRANGE @a 999999 x; COPY @a @b");
        Assert.Contains("67108864 bytes", await RunAsync($"MULTI; {Each(34, "GET @a; GET @b;")} EXEC"));
        Assert.DoesNotContain('-', await RunAsync($"MULTI; {Each(33, "GET @a; GET @b;")} EXEC; DEL @a @b"));
    }

    /// <summary>A # stands for the numbers from 0.</summary>
    internal static string Each(int count, string text) =>
        string.Join(' ', Enumerable.Range(0, count).Select(i => text.Replace("#", $"{i}")));

    private static Task CompeteAsync(Func<int, Task> turn) =>
        Parallel.ForAsync(0, 48, new ParallelOptions { MaxDegreeOfParallelism = 6 }, (number, _) => new(turn(number)));

    private async Task<string> RunAsync(string commands, int turn = 0)
    {
        using var client = await cluster.ConnectAsync(turn % 3);
        return await client.RunAsync(commands.Replace("@", _prefix));
    }
}
