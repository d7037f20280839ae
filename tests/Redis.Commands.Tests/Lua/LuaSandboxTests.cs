using OrleansKv.Redis.Commands.Lua;
using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Lua.TestScript;

namespace OrleansKv.Redis.Lua;

public sealed class LuaSandboxTests
{
    private static readonly LuaLimits Small = new(1_000_000, 2 << 20);

    public static TheoryData<string> Runaways => [.. Lines("Runaways.txt")];

    [Theory, MemberData(nameof(Runaways))]
    public void A_runaway_script_ends_with_an_error_that_it_cannot_catch(string line) => RunAway(line, Small);

    [Theory, MemberData(nameof(Runaways)), Trait("Part", "slow")]
    public void It_does_so_under_the_default_limits_too(string line) => RunAway(line, LuaLimits.Default);

    [Theory]
    [InlineData("local function f() f() end f()")]
    [InlineData("local function f() assert(pcall(f)) end f()")]
    [InlineData("local function f() coroutine.wrap(f)() end f()")]
    [InlineData("local function f() ('a'):gsub('(.)', f) end f()")]
    [InlineData("local function f() table.sort({1, 2}, f) end f()")]
    [InlineData("return setmetatable({}, {__index = function(t) return t.x end}).x")]
    [InlineData("tostring(setmetatable({}, {__tostring = tostring}))")]
    [InlineData("local t = {} t[1] = t cjson.encode_max_depth(2^30) cjson.encode(t)")]
    [InlineData("cjson.decode_max_depth(2^30) cjson.decode(('['):rep(1e6))")]
    [InlineData(@"cmsgpack.unpack(('\145'):rep(1e6))")]
    [InlineData("string.find(('a'):rep(1e5), ('a?'):rep(1e5))")]
    [InlineData("assert(loadstring('return ' .. ('{'):rep(1e4)))")]
    [InlineData("assert(loadstring(('a,'):rep(1e3) .. 'a = 1'))")]
    [InlineData("assert(loadstring('f(' .. ('1,'):rep(300) .. '1)'))")]
    public void Deep_recursion_ends_with_an_error_even_on_a_small_stack(string script)
    {
        Exception? error = null;
        var thread = new Thread(() => error = Record.Exception(() => Run(script)), 256 << 10);
        thread.Start();
        thread.Join();
        Assert.True(error is LuaError or LuaLimitException, $"{error}");
        Assert.Matches("stack overflow|too complex|syntax levels", error!.Message);
    }

    [Fact]
    public void A_pattern_has_at_most_two_thousand_repeated_items()
    {
        const string Script = "return select(2, pcall(string.match, 'matched', ('.?'):rep(ARGV[1])))";
        Assert.Equal("matched", TestScript.Run(Script, 2_000));
        Assert.EndsWith("pattern too complex", Assert.Throws<LuaError>(() => TestScript.Run(Script, 2_001)).Message);
    }

    [Fact]
    public void A_script_takes_the_same_steps_each_time_and_may_use_all()
    {
        const string Script = "local t = {} for i = 1, 100 do t[{}], t['k' .. i] = i, i end return tostring(next(t))";
        var first = Sandbox();
        Assert.Equal(first.Evaluate(Script), Sandbox(Small with { Steps = first.StepsUsed }).Evaluate(Script));
        Assert.Throws<LuaLimitException>(() => Sandbox(Small with { Steps = first.StepsUsed - 1 }).Evaluate(Script));
    }

    [Fact]
    public void A_script_may_hold_memory_up_to_its_limit()
    {
        Assert.Equal("1040000", Sandbox(Small).Evaluate("return #('x'):rep(1040000)"));
        Assert.Throws<LuaLimitException>(() => Sandbox(Small).Evaluate("return #('x'):rep(2^20)"));
    }

    [Theory]
    [InlineData("for i = 1, 50000 do local t = {i, 'k' .. i, function() return i end} end")]
    [InlineData("local s = '' for i = 1, 2000 do s = s .. '0123456789' end")]
    [InlineData("local s, t = ('x'):rep(1e5), {} for i = 1, 1000 do t[i] = s end collectgarbage()")]
    [InlineData("string.gsub(('x'):rep(1e5), '.', function(c) return c .. '' end)")]
    [InlineData("for i = 1, 5000 do coroutine.wrap(function() coroutine.yield() end)() end")]
    public void Garbage_and_shared_strings_do_not_count_as_memory(string script) =>
        Assert.Equal("true", Sandbox(Small with { Steps = 50_000_000 }).Evaluate($"return assert(pcall(function() {script} end))"));

    [Theory]
    [InlineData("local t, n = {host(), 1, 2, 3}, 0 table.sort(t, function() n, t[1] = n + 1, 0 if n == 3 then look() end end)")]
    [InlineData("local t = {host(), 1} table.foreach(t, function(k) t[1] = nil if k == 2 then look() end end)")]
    public void A_value_that_no_longer_counts_is_not_kept_alive(string script)
    {
        var (watched, isAlive) = (default(WeakReference), true);
        Sandbox(host: Host).Evaluate($"local function look() collectgarbage() host() end {script}");
        Assert.False(isAlive);

        LuaValue Host()
        {
            var text = new string('1', 100);
            watched ??= new(text);
            GC.Collect();
            isAlive = watched.IsAlive;
            return text;
        }
    }

    [Fact]
    public void Large_scripts_share_a_pool_that_small_ones_do_not_need()
    {
        const string Large = "local s = ('x'):rep(3e6) return host()";
        var limits = LuaLimits.Default with { Pool = new(10 << 20) };
        string Beside(string other) => Sandbox(limits, () => Sandbox(limits, () => 1).Evaluate(other)).Evaluate(Large);
        Assert.Contains("together", Assert.Throws<LuaLimitException>(() => Beside(Large)).Message);
        Assert.Equal("1", Beside("for i = 1, 100 do string.rep('x', 1e5) end return 1"));
    }

    [Theory]
    [InlineData(" ", LuaDialect.MaxBytes, "bytes")]
    [InlineData(";", LuaDialect.MaxTokens, "tokens")]
    [InlineData("f()", LuaDialect.MaxWords, "names")]
    public void The_size_of_a_script_is_limited(string part, int most, string unit)
    {
        var source = string.Concat(Enumerable.Repeat(part, most));
        Compile(source);
        Assert.Contains($"more than {most} {unit}", Assert.Throws<LuaError>(() => Compile(source + part)).Message);
    }

    [Fact]
    public void Compiled_code_is_kept_until_the_cache_is_full()
    {
        var chunk = Compile("return 'kept'");

        // Another test may fill the cache at any time.
        Assert.Contains(Enumerable.Range(0, 10), static _ => Compile("return 'kept'") == Compile("return 'kept'"));
        for (var i = 0; i <= LuaCompiler.CacheBytes / 2_000_000; i++) Compile($"--{i}".PadRight(1_000_000));
        Assert.NotSame(chunk, Compile("return 'kept'"));
    }

    [Fact]
    public void A_script_cannot_catch_its_cancellation()
    {
        using var source = new CancellationTokenSource();
        var lua = Sandbox(cancellation: source.Token);
        source.Cancel();
        Assert.Throws<OperationCanceledException>(() => lua.Evaluate("pcall(string.find, ('a'):rep(99), ('a*'):rep(20) .. 'b')"));
    }

    [Fact]
    public void No_table_that_scripts_share_can_be_changed() => Assert.Equal("11", Run("""
        local seen, count = {[ARGV] = true}, 0
        local function visit(v)
          if v == nil or seen[v] then return end
          seen[v] = true
          visit(getmetatable(v))
          if type(v) ~= 'table' then return end
          count = count + 1
          assert(not (pcall(rawset, v, 1, 1) or pcall(setmetatable, v, {}) or pcall(table.insert, v, 1)))
          for key, member in pairs(v) do assert(not pcall(function() v[key] = 1 end)) visit(member) end
        end
        visit(_G)
        return count
        """));

    [Fact]
    public void Settings_and_seeds_last_for_one_run()
    {
        const string Look = "return cjson.encode(1 / 8) .. ' ' .. math.random(100)";
        Assert.Equal("0.1 88", Run($"cjson.encode_number_precision(1) math.randomseed(10) {Look}"));
        Assert.Equal("0.125 26", Run(Look));
    }

    [Theory]
    [InlineData("\n\nlocal x = {} + 1", 3)]
    [InlineData("local function f()\nerror({})\nend\nf()", 2)]
    [InlineData("\nreturn missing", 2)]
    public void An_uncaught_error_names_its_line(string script, int line) =>
        Assert.Equal(line, Assert.Throws<LuaError>(() => Run(script)).Line);

    private static void RunAway(string line, LuaLimits limits)
    {
        var parts = line.Split(": ", 2);
        var script = $"local n = {limits.MemoryBytes / 16} local s, t = ('a'):rep(n), {{}} pcall(function() {parts[1]} end)";
        Assert.Matches($"its ({parts[0]}) limit", Assert.Throws<LuaLimitException>(() => Sandbox(limits).Evaluate(script)).Message);
    }
}
