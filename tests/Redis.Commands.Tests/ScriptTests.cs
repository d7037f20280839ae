using System.Text;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Differential;

namespace OrleansKv.Redis;

public sealed class ScriptTests
{
    private const string Stopped = " The script changed nothing.";
    private const string Endless = "while true do end";

    private static readonly CommandContext Context = new(Now: 5_000, MaxValueBytes: 100_000, IsResp3: false, Random.Shared);

    [Theory]
    [InlineData(Endless, "-ERR")]
    [InlineData("local s = string.rep('x', 2^30)", "-ERR")]
    [InlineData("redis.call('keys', '*')", "not about one key")]
    [InlineData("redis.call('xadd', 'k', '*', 'a', 1)", "no streams")]
    [InlineData("redis.pcall('randomkey')", "not about one key")]
    [InlineData("redis.pcall('pfadd', 'k', 1)", "no HyperLogLog")]
    [InlineData("redis.pcall('hexpire', 'k', 1)", "Unknown Redis command")]
    [InlineData("redis.pcall('json.set', 'k', 1)", "Unknown Redis command")]
    [InlineData("coroutine.resume(coroutine.create(function() setfenv(1, {}) end))", "'setfenv' is not supported")]
    [InlineData("string.find(('a'):rep(3000), ('a?'):rep(3000))", "pattern too complex")]
    [InlineData("redis.pcall('setrange', 'k', 100000, 'x')", "MaxValueBytes")]
    [InlineData("redis.call('del', 'k') redis.call('sadd', 'k', 1) redis.pcall('srandmember', 'k', -1e6)", "'srandmember' exceeded")]
    [InlineData("redis.call('setrange', 'k', 99999, 'x') for i = 1, 1000 do redis.call('bitcount', 'k') end", "-ERR")]
    [InlineData("local t, s = {}, ('x'):rep(1e4) for i = 1, 1000 do t[i] = s end redis.pcall('ping', unpack(t))", "memory")]
    public void A_stopped_script_leaves_no_trace_and_the_commands_around_it_run(string code, string reason)
    {
        var script = $"redis.call('setrange', 'k', 0, 'X') redis.call('publish', 'c', 1) pcall(function() {code} end)";
        var replies = Run(CommandOf("APPEND", "k", "a"), Call(script).ToCommand(), Call("return redis.call('get', 'k')").ToCommand());
        Assert.Equal([":1", replies[1], "$1 a"], replies);
        Assert.Contains(reason, replies[1]);
        Assert.EndsWith(Stopped, replies[1]);
    }

    [Theory]
    [InlineData("redis.pcall('get', 'other')")]
    [InlineData("redis.pcall('del', 'k', 'other')")]
    [InlineData("redis.pcall('sort', 'k', 'store', 'other')")]
    [InlineData("redis.call('select', 1) redis.pcall('get', 'k')")]
    [InlineData("redis.pcall('move', 'k', 1)")]
    public void A_proposer_runs_nothing_from_a_script_on_that_needs_another_key(string code)
    {
        var call = Call($"redis.call('incr', 'k') redis.call('publish', 'c', 1) pcall(function() {code} end)");
        var increment = CommandOf("INCR", "k");
        var pipeline = ScriptBatch.Run(null, [increment, call.ToCommand(), increment], Context);
        Assert.Equal([":1", "", ""], Texts(pipeline));
        Assert.Equal("1"u8, pipeline.Value!.Bytes);
        var transaction = ScriptBatch.Run(null, [increment, (call with { IsInTransaction = true }).ToCommand(), increment], Context);
        Assert.Equal(["", "", ""], Texts(transaction));
        Assert.False(transaction.IsChanged);
    }

    [Theory]
    [InlineData("return ('x'):rep(N)", (1 << 20) - 10)]
    [InlineData("for i = 1, N do redis.call('publish', 'c', i) end", 1_024)]
    [InlineData("redis.call('publish', ('c'):rep(N), 1)", 1_024)]
    [InlineData("redis.call('publish', 'c', 1) redis.call('publish', 'c', ('x'):rep(N))", 99_999)]
    public void Replies_and_messages_are_bounded(string script, int most)
    {
        Assert.StartsWith("$", Run(Call(script.Replace("N", $"{most}")).ToCommand())[0]);
        Assert.EndsWith(Stopped, Assert.Single(Run(Call(script.Replace("N", $"{most + 1}")).ToCommand())));
    }

    [Theory]
    [InlineData("local t = {} t[1] = t return t", "*1 -ERR reached lua stack limit")]
    [InlineData("local t = {} t[1], t[2] = t, t return t", Stopped)]
    [InlineData("redis.setresp(3) redis.call('hset', 'k', 'f', 'v') return redis.call('hgetall', 'k').map.f", "$1 v")]
    [InlineData("redis.setresp(3) redis.call('sadd', 'k', 'm') return redis.call('smembers', 'k').set.m", ":1")]
    [InlineData("redis.call('sadd', 'k', 'c', 'a', 'b') return table.concat(redis.call('sort', 'k', 'by', '_'))", "abc")]
    [InlineData("return redis.call('info'):match('redis_version:(%S+)') == redis.REDIS_VERSION and redis.REDIS_VERSION_NUM", ":458767")]
    [InlineData("return redis.call('time')", "*2 $1 5 $1 0")]
    public void A_script_gets_its_reply(string script, string end) => Assert.EndsWith(end, Run(Call(script).ToCommand())[0]);

    [Theory]
    [InlineData("local function f() return 1 + f() end f()")]
    [InlineData("local function f() string.gsub('a', 'a', f) end f()")]
    public void Endless_recursion_changes_nothing(string code)
    {
        var call = Call($"redis.call('incr', 'k') {code}") with { Limits = LuaLimits.Default };
        Assert.EndsWith($"stack overflow.{Stopped} :0", string.Join(' ', Run(call.ToCommand(), CommandOf("EXISTS", "k"))));
    }

    [Fact]
    public void A_script_that_is_slow_to_compile_needs_more_than_a_small_effort()
    {
        var call = Call($"local a = 1 return a{string.Concat(Enumerable.Repeat(" or a", 2000))}");
        Assert.Null(ScriptBatch.Run(null, [(call with { Effort = ScriptEffort.Small }).ToCommand()], Context).Replies);
        Assert.Equal([":1"], Run(call.ToCommand()));
    }

    [Fact]
    public void The_scripts_of_a_batch_share_a_small_effort()
    {
        var script = (Call("redis.call('incr', 'k') for i = 1, 5000 do end") with { Effort = ScriptEffort.Small }).ToCommand();
        Assert.Equal(["$-1"], Run(script));
        Assert.Equal(new(null, IsChanged: false, null), ScriptBatch.Run(null, [.. Enumerable.Repeat(script, 30)], Context));
    }

    [Fact]
    public void A_key_with_the_time_in_its_name_stays_the_one_that_the_listener_found()
    {
        var call = Call("return redis.call('incr', 'k' .. redis.call('time')[1])") with { Key = new(0, "k4"u8.ToArray()) };
        Assert.Equal([":1"], Run((call with { FirstTime = 4_999_999 }).ToCommand()));
        Assert.Equal([""], Run(call.ToCommand()));
    }

    [Fact]
    public async Task A_long_run_is_off_the_pool_holds_up_no_shorter_one_and_can_be_killed()
    {
        var threads = new ScriptThreads(TimeProvider.System);
        var call = Call($"redis.call('incr', 'k') {Endless}") with { Limits = new(1L << 40, 1 << 20) };
        var endless = RunAsync(Timeout.InfiniteTimeSpan);
        Assert.False(await threads.RunAsync(ScriptEffort.Medium, Timeout.InfiniteTimeSpan, _ => Thread.CurrentThread.IsThreadPoolThread));
        Assert.Equal(1, threads.Kill());
        Assert.Contains("killed by user", Texts(await endless)[0]);
        Assert.False((await endless).IsChanged);
        Assert.StartsWith("-UNAVAILABLE", Texts(await RunAsync(TimeSpan.FromMilliseconds(20)))[0]);
        Assert.Equal(0, threads.Kill());

        Task<ScriptBatch> RunAsync(TimeSpan timeout) =>
            threads.RunAsync(ScriptEffort.Large, timeout, stop => ScriptBatch.Run(null, [call.ToCommand()], Context with { Stop = stop }));
    }

    /// <summary>A command as a listener sends it for the key "k".</summary>
    internal static byte[][] CommandOf(params string[] words) => words[0] is "EVAL" or "EVAL_RO"
        ? (Call(words[1]) with { KeyCount = int.Parse(words[2]), Arguments = Resp.Bytes(words[3..]), IsReadOnly = words[0] != "EVAL" })
            .ToCommand()
        : Resp.Bytes(words);

    internal static ScriptCall Call(string script) => new(Encoding.Latin1.GetBytes(script), 0, [], [7, 7])
    {
        Key = new(0, "k"u8.ToArray()),
        Effort = ScriptEffort.Large,
        Limits = new(1_000_000, 4 << 20),
    };

    private static string[] Run(params byte[][][] commands) => Texts(ScriptBatch.Run(null, commands, Context));

    private static string[] Texts(ScriptBatch batch) =>
        Array.ConvertAll(batch.Replies!, reply => Encoding.Latin1.GetString(reply).Replace("\r\n", " ").TrimEnd());
}
