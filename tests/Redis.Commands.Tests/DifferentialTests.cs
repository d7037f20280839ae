using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Values;
using OrleansKv.Redis.Differential;

namespace OrleansKv.Redis;

public sealed class DifferentialTests(ReferenceServer server) : IClassFixture<ReferenceServer>, IDisposable
{
    private readonly Pipeline _redis = server.Connect();
    private StoredValue? _value;
    private bool _isResp3;

    public static TheoryData<int> Runs => [.. Enumerable.Range(1, 10)];

    [Fact]
    public void Random_commands_get_the_replies_of_Redis_and_disturb_WATCH_as_there() => RunRandom(Comparison.FirstSeed, 40_000);

    [Theory, MemberData(nameof(Runs)), Trait("Part", "slow")]
    public void Millions_of_random_commands_do_too(int run) => RunRandom(Comparison.FirstSeed + run, 300_000);

    [Fact]
    public void Random_scripts_do_too() => RunScripts(Comparison.FirstSeed, 3_000);

    [Theory, MemberData(nameof(Runs)), Trait("Part", "slow")]
    public void Many_more_scripts_do_too(int run) => RunScripts(Comparison.FirstSeed + run, 10_000);

    [Fact]
    public void Floats_are_read_added_and_printed_as_in_Redis()
    {
        var random = new Random(Comparison.FirstSeed);
        var (generator, comparison) = (new CommandGenerator(random), new Comparison(Comparison.FirstSeed));
        for (var i = 0; i < 4000; i++)
        {
            var number = generator.Pick(
                generator.Float(), $"{BitConverter.Int64BitsToDouble(random.NextInt64())}", $"{random.NextInt64(1L << 51)}.25",
                $"0x1.{random.NextInt64(1L << 52):x13}8{new string('0', 30)}{random.Next(2)}p"
                + generator.Pick(0, 1023, -1030, -1074, -1075));
            string[][] commands =
            [
                ["SET", "f", number], ["INCRBYFLOAT", "f", generator.Float()],
                ["DEL", "f"], ["ZINCRBY", "f", number, "m"], ["ZSCAN", "f", "0"],
            ];
            Run(comparison, "f", [.. commands.Select(words => new Step(words))], random);
        }
    }

    [Theory]
    [InlineData("list", "LPUSH # ", "RPUSH # ", "LREM -2 #", "LINSERT AFTER # #", "LSET # #", "LPOP 2")]
    [InlineData("hash", "HSET # # ", "HDEL # ", "HSET # # ", "HMGET # ", "HINCRBY # 1")]
    [InlineData("set", "SADD # ", "SREM # ", "SADD # ", "SMISMEMBER # ")]
    [InlineData("zset", "ZADD # # ", "ZREM # ", "ZADD # # ", "ZRANK #", "ZCOUNT # #", "ZREMRANGEBYRANK # #")]
    public void Collections_of_thousands_stay_equal(string type, params string[] forms)
    {
        var random = new Random(Comparison.FirstSeed);
        // A form that ends with a space repeats its arguments.
        var steps = forms.Concat(forms).Select(form => form.Split(' ')).Select(form => new Step(
        [
            form[0], type, .. Enumerable.Repeat(form[1..], form[^1] == "" ? 2500 : 1).SelectMany(words => words)
                .Where(word => word != "").Select(word => word == "#" ? $"{random.Next(9000)}" : word),
        ]));
        foreach (var batch in steps.Chunk(forms.Length + 1))
            Run(new(Comparison.FirstSeed), type, [.. batch, Comparison.ReadAll(type, type)], random);
    }

    [Fact]
    public void Each_command_of_Redis_runs_or_is_refused_by_name() => Assert.All(_redis.Call("COMMAND", "LIST").Items, name =>
        Assert.NotNull(CommandTable.RowOf(Resp.Bytes(name.Text.Split('|')))));

    [Theory, InlineData(2), InlineData(3)]
    public void COMMAND_INFO_has_the_arities_flags_and_keys_of_Redis(int protocol)
    {
        _redis.Call("HELLO", $"{protocol}");
        Assert.All(CommandTable.All.Where(row => row is { Refusal: null, Name: not "client|setinfo" }), row =>
        {
            string[] words = ["COMMAND", "INFO", row.Name];
            Assert.Equal(Facts(_redis.Call(words)), Facts(Resp.Parse(CommandTable.Describe(Resp.Bytes(words)).Encode(protocol == 3))));
        });

        // Without Redis' notes, and its tips for cluster proxies.
        static IEnumerable<string> Facts(Resp info) =>
            info.Items[0].Items[..7].Concat(info.Items[0].Items[8].Items.SelectMany(key => key.Items[^6..])).Select(item => item.Raw);
    }

    [Theory]
    [InlineData("nope")]
    [InlineData("no\0pe a\r\nb \u00ff LONG LONG c")]
    [InlineData("LONGLONG")]
    [InlineData("client|id")]
    [InlineData("client")]
    [InlineData("Client LONGLONG x")]
    [InlineData("client setname")]
    [InlineData("command info nope get|k")]
    [InlineData("command docs nope")]
    [InlineData("command list filterby pattern GETR*")]
    [InlineData("command list filterby module x")]
    [InlineData("command list filterby aclcat nope")]
    [InlineData("command list filterby nope x")]
    [InlineData("command getkeys mset a 1 b 2")]
    [InlineData("command getkeys get a b")]
    [InlineData("command getkeys eval x 0")]
    [InlineData("command getkeys eval x 2 a")]
    [InlineData("command getkeysandflags evalsha_ro x 2 a b c")]
    [InlineData("command getkeys nope a")]
    [InlineData("command getkeys echo a")]
    [InlineData("command getkeys zunion 3 a")]
    [InlineData("command getkeysandflags zunionstore d 2 a b weights 1 2")]
    [InlineData("command getkeysandflags sort a store b store c")]
    [InlineData("command getkeysandflags lmove a b left left")]
    [InlineData("command getkeysandflags move a 1")]
    [InlineData("command getkeysandflags copy a b db 1")]
    [InlineData("command getkeysandflags lmpop 2 a b left")]
    [InlineData("command getkeysandflags set a get")]
    [InlineData("command getkeysandflags set a b get")]
    [InlineData("command getkeysandflags bitfield a get u8 0")]
    public void The_table_answers_as_Redis_does(string line)
    {
        var words = line.Replace("LONG", new string('x', 100)).Split(' ');
        CommandTable.Find(Resp.Bytes(words), out var error);
        Assert.Equal(_redis.Call(words).Raw, Resp.Parse((error ?? CommandTable.Describe(Resp.Bytes(words))).Encode(isResp3: false)).Raw);
    }

    public void Dispose() => _redis.Dispose();

    private (StoredValue?, bool, byte[][]) Apply(byte[][][] commands, CommandContext context) =>
        commands.Any(ScriptCall.Is) && ScriptBatch.Run(_value, commands, context) is var ran
            ? (ran.Value, ran.IsChanged, ran.Replies!)
            : KeyCommands.Run(_value, commands, context);

    private void RunRandom(int seed, int count)
    {
        var random = new Random(seed);
        var (generator, comparison) = (new CommandGenerator(random), new Comparison(seed));
        while (count > 0)
        {
            generator.ChangeTheme();
            var key = generator.Pick(CommandGenerator.Keys);
            (_value, _isResp3) = (null, random.Next(2) == 0);
            _redis.Send([["HELLO", _isResp3 ? "3" : "2"], ["DEL", key]]);
            for (var batch = 0; batch < 12; batch++)
            {
                var size = generator.Pick(1, 1, 1, 2, 15);
                count -= size;
                var steps = Enumerable.Range(0, size).SelectMany(_ => Comparison.StepsFor(generator.OnKey(key), key));
                Run(comparison, key, [.. steps], random);
                var type = CollectionFormat.NameOf(CollectionFormat.TypeOf(_value?.MediaType));
                Run(comparison, key, [Comparison.ReadAll(type, key), new(["PEXPIRETIME", key])], random);
            }
        }
        comparison.AssertSucceeded(CommandGenerator.KeyRows);
    }

    private void RunScripts(int seed, int count)
    {
        var random = new Random(seed);
        var (generator, comparison) = (new CommandGenerator(random), new Comparison(seed));
        var scripts = new ScriptGenerator(random, generator);
        for (var i = 0; i < count; i++)
        {
            if (i % 8 == 0)
            {
                generator.ChangeTheme();
                (_value, _isResp3) = (null, random.Next(2) == 0);
                _redis.Send([["HELLO", _isResp3 ? "3" : "2"], ["DEL", "k"]]);
            }
            var before = i % 3 == 0 ? Comparison.StepsFor(generator.OnKey("k"), "k") : [];
            Run(comparison, "k", [.. before, new(scripts.Eval("k"))], random);
            if (i % 8 == 7) Run(comparison, "k", Comparison.StateOf("k"), random);
        }
    }

    private void Run(Comparison comparison, string key, Step[] steps, Random random)
    {
        var theirs = _redis.Send([["WATCH", key], .. steps.Select(step => step.ForRedis), ["MULTI"], ["EXEC"]]);
        var commands = Array.ConvertAll(steps, step => ScriptTests.CommandOf(step.Words));
        var input = commands.SelectMany(command => command).Append(_value?.Bytes ?? []).SelectMany(bytes => bytes);
        var copy = input.ToArray();
        (_value, var isChanged, var ours) = Apply(commands, new(Comparison.Now, 1 << 20, _isResp3, random));
        for (var i = 0; i < steps.Length; i++) comparison.Check(steps[i], theirs[i + 1], Resp.Parse(ours[i]));
        if (!input.SequenceEqual(copy)) comparison.Fail("The input was written to.");
        if (isChanged && KeyCommands.OnlyRead(commands)) comparison.Fail("A read has changed the key.");
        // With OVERFLOW FAIL, Redis may lengthen a string and tell no watcher.
        var mayGrowUnseen = isChanged && steps.Any(step => step.Words.Contains("FAIL", StringComparer.OrdinalIgnoreCase));
        if (isChanged != theirs[^1].IsNull && !mayGrowUnseen)
            comparison.Fail($"Changed by the last {steps.Length}: {isChanged}, unlike Redis.");
    }
}
