using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Values;
using OrleansKv.Redis.Differential;

namespace OrleansKv.Redis;

public sealed class KeySetDifferentialTests(ReferenceServer server) : IClassFixture<ReferenceServer>, IDisposable
{
    private static readonly string[] Keys = ["k", "", "\u00ff\0"];

    private readonly Pipeline _redis = server.Connect();
    private readonly KeySetStore _store = new();
    private Comparison _comparison = new(Comparison.FirstSeed);
    private Random _random = new(Comparison.FirstSeed);
    private bool _isResp3;

    [Fact]
    public void Commands_and_scripts_on_several_keys_get_the_replies_of_Redis_and_disturb_WATCH_as_there() =>
        RunRandom(Comparison.FirstSeed, 200);

    [Theory, InlineData(1), InlineData(2), InlineData(3), Trait("Part", "slow")]
    public void Many_more_do_too(int run) => RunRandom(Comparison.FirstSeed + run, 1_000);

    [Fact]
    public void LCS_and_BITOP_agree_on_strings_that_are_alike()
    {
        Reset();
        for (var i = 0; i < 200; i++)
        {
            Run($"MSET a {Text()} b {Text()}", "LCS a b", "LCS a b LEN", $"LCS a b IDX MINMATCHLEN {i % 4} WITHMATCHLEN",
                "BITOP AND c a b", "BITOP OR d a b", "BITOP XOR a a b c", "MGET a c d");
        }

        string Text() => new(_random.GetItems<char>("abc", _random.Next(40)));
    }

    [Fact]
    public void Scores_of_overlapping_sets_are_weighted_and_rounded_as_in_Redis()
    {
        var generator = new CommandGenerator(_random);
        for (var i = 0; i < 200; i++)
        {
            Reset();
            var options = $"4 a b c s WEIGHTS {Score()} {Score()} {Score()} {Score()} AGGREGATE {generator.Pick("SUM", "MIN", "MAX")}";
            Run([.. Enumerable.Range(0, 20).Select(_ => $"ZADD {generator.Pick("a", "b", "c")} {Score()} {_random.Next(6)}"),
                "SADD s 1 2 3 4", $"ZUNION {options} WITHSCORES", $"ZINTER {options} WITHSCORES", "ZDIFF 2 s a WITHSCORES",
                "ZINTERCARD 3 a b s", $"ZINTERSTORE s {options}", "ZRANGE s 0 -1 WITHSCORES"]);
        }

        string Score() => _random.Next(6) == 0 ? generator.Pick("inf", "-inf", "0") : $"{_random.Next(-99, 99)}e-1";
    }

    [Theory]
    [InlineData("BY w*", "BY w* DESC LIMIT 1 2 GET t*", "BY h*->f GET # GET h*->f", "BY none*", "BY t*", "BY h*", "BY w*->f")]
    [InlineData("BY t* ALPHA", "BY t* ALPHA DESC", "BY nosort BY w*", "BY w* BY nosort DESC GET w*", "GET h*-> GET *x GET t** GET t\0*")]
    [InlineData("BY w* GET t* GET # STORE t1")]
    public void SORT_reads_the_keys_of_its_patterns(params string[] options)
    {
        Reset();
        Run("RPUSH k 3 1 4 2", "MSET w1 9 w2 -1 w3 9 t1 b t2 a t4  h1-> arrow 2x end t1* star", "HSET h1 f 5", "HSET h3 f 2 g 1");
        foreach (var option in options) Run($"SORT k {option}", "LRANGE t1 0 -1");
    }

    public void Dispose() => _redis.Dispose();

    private void RunRandom(int seed, int rounds)
    {
        (_random, _comparison) = (new(seed), new(seed));
        var generator = new CommandGenerator(_random);
        var scripts = new ScriptGenerator(_random, generator);
        for (var round = 0; round < rounds; round++)
        {
            Reset();
            for (var batch = 0; batch < 12; batch++)
            {
                if (batch % 9 == 0) generator.ChangeTheme();
                Run(generator.Pick(0, 0, 0, 0, 1), [.. Enumerable.Range(0, generator.Pick(1, 2, 20)).SelectMany(_ => Steps())]);
            }
            for (var database = 0; database < 2; database++) Run(database, [.. Keys.SelectMany(Comparison.StateOf)]);
        }
        _comparison.AssertSucceeded(CommandGenerator.SeveralKeyRows);

        Step[] Steps() => _random.Next(12) > 0 && generator.OnKeys(Keys) is var (words, key)
            ? Comparison.StepsFor(words, key)
            : [new(scripts.Eval(Keys))];
    }

    private void Reset()
    {
        _isResp3 = _random.Next(2) == 0;
        _redis.Send([["HELLO", _isResp3 ? "3" : "2"], ["FLUSHALL"]]);
        _store.Values.Clear();
    }

    private void Run(params string[] lines) => Run(0, Array.ConvertAll(lines, line => new Step(line.Split(' '))));

    private void Run(int database, Step[] steps)
    {
        var watched = Keys[_random.Next(Keys.Length)];
        var theirs = _redis.Send(
            [["SELECT", "0"], ["WATCH", watched], ["SELECT", $"{database}"], .. steps.Select(step => step.ForRedis), ["MULTI"], ["EXEC"]]);
        var commands = steps.Select(step => ScriptTests.CommandOf(step.Words)).Select(command => !ScriptCall.Is(command) ? command
            : (ScriptCall.Of(command) with { Database = database, Rights = [.. Enumerable.Repeat<byte>(7, 16)] }).ToCommand()).ToArray();
        var errors = Array.ConvertAll(commands, each => !ScriptCall.Is(each) && CommandTable.Find(each, out var why) is null ? why : null);
        var accepted = commands.Where((_, i) => errors[i] is null).Select(each => KeySetStore.Parse(database, each));
        var ours = _store.Run([.. accepted], new(Comparison.Now, 1 << 20, _isResp3, _random));
        for (var (i, next) = (0, 0); i < steps.Length; i++)
            _comparison.Check(steps[i], theirs[i + 3], Resp.Parse(errors[i]?.Encode(_isResp3) ?? ours.Replies![next++]));
        if (ours.Changes.Count > 0 && KeyCommands.OnlyRead(commands)) _comparison.Fail("A read has changed a key.");
        var isChanged = ours.Changes.Any(change => change.Key == new ScriptKey(0, Resp.Bytes([watched])[0]));
        // With OVERFLOW FAIL, Redis may lengthen a string and tell no watcher.
        var mayGrowUnseen = isChanged && steps.Any(step => step.Words.Contains("FAIL", StringComparer.OrdinalIgnoreCase));
        if (isChanged != theirs[^1].IsNull && !mayGrowUnseen)
            _comparison.Fail($"'{watched}' changed by the last {steps.Length}: {isChanged}, unlike Redis.");
    }
}
