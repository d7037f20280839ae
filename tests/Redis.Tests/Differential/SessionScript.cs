using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Table;

namespace OrleansKv.Redis.Differential;

/// <summary>What a connection sends: commands on keys, transactions, and commands on the database, on channels and on itself.</summary>
internal sealed class SessionScript(Random random, Comparison comparison)
{
    private static readonly CommandSpec[] Others = Rows(
        "mget mset del unlink exists touch keys scan dbsize randomkey flushdb flushall select ping echo hello reset time unwatch exec "
        + "discard auth asking readonly readwrite client|setname client|getname client|id client|no-evict acl|whoami publish spublish "
        + "pubsub|numsub pubsub|shardnumsub function|flush");

    // These describe the server, act on other connections, or never succeed here. The listener's own tests have them.
    private static readonly CommandSpec[] Exempt = Rows(
        "info role wait config config|get acl pubsub pubsub|channels pubsub|shardchannels pubsub|numpat client client|info client|list "
        + "client|kill client|reply client|setinfo config|set auth function memory cluster asking readonly readwrite script script|kill "
        + "slowlog slowlog|get slowlog|len slowlog|reset");

    private static readonly string[] Shebangs =
        ["lua", "lua flags=", "lua flags=no-writes", "lua  flags=allow-oom,no-cluster", "lua flags=x", "lua x=1", "sh"];

    private readonly CommandGenerator _generator = new(random);
    private int _turn;

    /// <summary>The commands that must succeed in a run. A new row is among them until it is exempted.</summary>
    public static IEnumerable<CommandSpec> Covered =>
        CommandTable.All.Except(Exempt).Where(row => row.Refusal is null && row.Name.Split('|') is not (["command", ..] or [_, "help"]));

    public IEnumerable<Step[]> Pipelines()
    {
        yield return [Hello(["HELLO", _generator.Pick("2", "3")]), new(["SELECT", _generator.Pick("0", "1")])];
        for (var theme = 0; theme < 4; theme++)
        {
            _generator.ChangeTheme();
            string[] keys = [AnyKey(), AnyKey()];
            yield return [new(["DEL", keys[0]]), .. Many(40, () => random.Next(20) == 0 ? Other() : OnKey(_generator.Pick(keys)))];
            yield return [.. Transaction(keys[0]), .. Transaction(keys[1])];
            yield return [.. Many(4, () => Script(_generator.Pick(keys))), new(["SCRIPT", "KILL"])];
            yield return [.. Many(10, () => OnKeys(keys)), .. Transaction(keys), new(Eval(keys)), .. Many(3, () => OnKeys(keys))];
            yield return [.. Many(20, () => OnKey(keys[0])), .. keys.SelectMany(Comparison.StateOf)];
        }
        var (prefix, channel) = (_generator.Pick("", "P", "S"), AnyKey());
        yield return
        [
            new([prefix + "SUBSCRIBE", channel]), new(["PING"]), new(["GET", channel]),
            new([prefix + "UNSUBSCRIBE", channel]), new([prefix + "UNSUBSCRIBE"]), new(["QUIT"]),
        ];
    }

    private static CommandSpec[] Rows(string names) =>
        [.. names.Split(' ').Select(name => CommandTable.All.Single(row => row.Name == name))];

    private static Step[] Many(int count, Func<Step[]> make) => [.. Enumerable.Range(0, count).SelectMany(_ => make())];

    private static Step Hello(string[] words)
    {
        return new(words, (theirs, ours) => theirs.Head == ours.Head && Fields(theirs).SequenceEqual(Fields(ours)));

        static IEnumerable<string> Fields(Resp reply) =>
            reply.Items.Chunk(2).Select(pair => pair[0].Raw + (pair[0].Text is "id" or "version" ? "" : pair[1].Raw));
    }

    private string AnyKey() => _generator.Pick(CommandGenerator.Keys);

    private Step[] OnKey(string key) => Comparison.StepsFor(_generator.OnKey(key), key);

    private Step[] OnKeys(string[] keys)
    {
        if (keys is [var only]) return OnKey(only);
        var (words, key) = _generator.OnKeys(keys);
        return Comparison.StepsFor(words, key);
    }

    private string[] Eval(params string[] keys)
    {
        var eval = new ScriptGenerator(random, _generator).Eval(keys);
        // A script that has kept to its declared keys so far has no order in a pipeline for others.
        if (keys.Length > 1) eval[1] += $" --{random.Next()}";
        return eval;
    }

    private Step[] Script(string key)
    {
        var eval = Eval(key);
        if (random.Next(10) == 0) eval[1] = $"#!{_generator.Pick(Shebangs)}\n{eval[1]}";
        if (random.Next(20) == 0) eval[2] = _generator.Pick("-1", "999", "x");
        var sha1 = ScriptSource.Sha1Of(Resp.Bytes(eval)[1]);
        Step byName = new([eval[0].Replace("EVAL", "EVALSHA"), _generator.Pick(sha1, sha1.ToUpperInvariant()), .. eval[2..]]);
        Step[] flush = random.Next(30) == 0 ? [new(["SCRIPT", "FLUSH", _generator.Pick("sync", "ASYNC", "now")])] : [];
        return
        [
            new(_generator.Pick(eval, eval, ["SCRIPT", "LOAD", eval[1]])), .. OnKey(key), .. flush, byName,
            new(["SCRIPT", "EXISTS", sha1, "x"]),
        ];
    }

    private Step[] Other()
    {
        var row = Others[_turn++ % Others.Length];
        var words = _generator.Make(row, AnyKey);
        Resp? keys = null;
        return row.Name switch
        {
            "hello" => [Hello(words)],
            // Each database in use costs a bucket.
            "select" => [new(words), new(["SELECT", _generator.Pick("0", "1")])],
            "keys" => [new(words, Comparison.InAnyOrder)],
            "scan" when Comparison.Scanned(words, cursorAt: 1) is var scan => [scan with { Words = scan.ForRedis }],
            "client|id" => [new(words, (_, ours) => ours.Head[0] == ':')],
            "time" => [new(words, (theirs, ours) => Math.Abs(long.Parse(theirs.Items[0].Text) - long.Parse(ours.Items[0].Text)) < 600)],
            "randomkey" =>
            [
                new(["KEYS", "*"], (theirs, ours) => Comparison.InAnyOrder(keys = theirs, ours)),
                new(words, (theirs, ours) => theirs.IsNull ? theirs.Raw == ours.Raw : keys!.Items.Any(key => key.Raw == ours.Raw)),
            ],
            _ => [new(words)],
        };
    }

    private Step[] Transaction(params string[] keys)
    {
        Step[] watch = random.Next(2) == 0 ? [] : [new(["WATCH", .. keys]), .. Many(random.Next(3), () => OnKeys(keys))];
        // With OVERFLOW FAIL, Redis may lengthen a string and tell no watcher.
        if (random.Next(8) == 0 || watch.Any(step => step.Words.Contains("FAIL", StringComparer.OrdinalIgnoreCase)))
            watch = [.. watch, new(["UNWATCH"])];
        var body = Many(random.Next(6), () => random.Next(8) == 0 ? [new([_generator.Pick("PING", "UNWATCH", "NOPE")])] : OnKeys(keys));
        if (random.Next(4) == 0) body = [new(Eval(keys)), .. body, new(Eval(keys))];
        Step[] misplaced = random.Next(10) == 0 ? [new(_generator.Pick<string[]>(["MULTI"], ["WATCH", .. keys]))] : [];
        var end = random.Next(8) == 0 ? new Step(["DISCARD"]) : new(["EXEC"], (theirs, ours) =>
        {
            foreach (var (step, their, our) in body.Zip(theirs.Items, ours.Items)) comparison.Check(step, their, our);
            return theirs.Head == ours.Head;
        });
        return [.. watch, new(["MULTI"]), .. body.Select(step => step with { Agrees = null }), .. misplaced, end];
    }
}
