using System.Globalization;
using System.Numerics;
using System.Text.Json;
using OrleansKv.Redis.Commands.Table;

namespace OrleansKv.Redis.Differential;

/// <summary>A command, and whether our reply (the second) agrees with Redis'. Without a rule, and for errors, all bytes must.</summary>
internal sealed record Step(string[] Words, Func<Resp, Resp, bool>? Agrees = null)
{
    public string[] ForRedis { get; init; } = Words;
}

/// <summary>Compares the replies of one run, and notes which commands have succeeded.</summary>
internal sealed class Comparison(int seed)
{
    private readonly HashSet<CommandSpec?> _succeeded = [];
    private readonly Queue<string[]> _recent = [];

    /// <summary>KV_TEST_SEED repeats or varies a run.</summary>
    public static int FirstSeed => int.Parse(Environment.GetEnvironmentVariable("KV_TEST_SEED") ?? "1");

    public static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public static Step ReadAll(string type, string key) => type switch
    {
        "hash" => new(["HGETALL", key]),
        "list" => new(["LRANGE", key, "0", "-1"]),
        "set" => new(["SMEMBERS", key], InAnyOrder),
        "zset" => new(["ZRANGE", key, "0", "-1", "WITHSCORES"]),
        _ => new(["GET", key]),
    };

    public static Step[] StateOf(string key) =>
        [new(["PEXPIRETIME", key]), .. "string hash list set zset".Split(' ').Select(type => ReadAll(type, key))];

    public static bool InAnyOrder(Resp theirs, Resp ours) => theirs.Head == ours.Head && Sorted(theirs).SequenceEqual(Sorted(ours));

    /// <summary>The command, with those that are needed to judge its reply, and to make both states equal again.</summary>
    public static Step[] StepsFor(string[] words, string key)
    {
        var name = words[0].ToLowerInvariant();
        if (CommandGenerator.RelativeTimes(name, words).Any())
            return [new(words), Timed(["PEXPIRETIME", key], 1), new(["PEXPIREAT", key, "9000000000000", "XX"])];
        return name switch
        {
            // Redis counts a key that was set with a past expiry until something looks at it.
            "set" => [new(words), new(["PEXPIRETIME", key])],
            "ttl" or "pttl" => [Timed(words, name == "ttl" ? 1000 : 1)],
            "smembers" or "sinter" or "sunion" or "sdiff" => [new(words, InAnyOrder)],
            // Each server has sizes of its own.
            "memory" => [new(words, (theirs, ours) => theirs.Head[0] == ours.Head[0])],
            "sscan" => [Scanned(words, cursorAt: 2)],
            "hrandfield" => Sampled(words, "hash", key),
            "zrandmember" => Sampled(words, "zset", key),
            "srandmember" or "spop" => Sampled(words, "set", key),
            // Redis' SORT fails on an errno that an earlier command has left, which parsing a score clears.
            // SORT gives a sorted set the large encoding, and ZRANGESTORE the small one again.
            "sort" or "sort_ro" =>
                [new(["ZADD", key, "XX", "0.5", "absent"]), .. SortSteps(words, key), new(["ZRANGESTORE", key, key, "0", "-1"])],
            _ => [new(words)],
        };
    }

    /// <summary>Cursors and pages differ. So Redis is asked for everything in one page, and bad arguments stay bad.</summary>
    public static Step Scanned(string[] words, int cursorAt)
    {
        string[] whole = words.Length > cursorAt && (words.Length - cursorAt) % 2 == 1 ? [.. words, "COUNT", "1000"] : [.. words];
        if (words.Length > cursorAt && BigInteger.TryParse(words[cursorAt], NumberStyles.AllowLeadingSign, null, out var cursor)
            && cursor <= ulong.MaxValue) whole[cursorAt] = "0";
        return new(words, (theirs, ours) => theirs.Items[0].Raw == ours.Items[0].Raw && InAnyOrder(theirs.Items[1], ours.Items[1]))
        {
            ForRedis = whole,
        };
    }

    public void Check(Step step, Resp theirs, Resp ours)
    {
        _recent.Enqueue(step.Words);
        if (_recent.Count > 40) _recent.Dequeue();
        if (step.Agrees is null || theirs.IsError || ours.IsError ? theirs.Raw != ours.Raw : !step.Agrees(theirs, ours))
            Fail($"Redis: {theirs}\nOurs:  {ours}");
        if (!ours.IsError && ours.Head != "+QUEUED") _succeeded.Add(CommandTable.RowOf(Resp.Bytes(step.Words)));
    }

    public void Fail(string difference) => Assert.Fail($"Seed {seed}\n{difference}\nLatest first:\n"
        + string.Join('\n', _recent.Reverse().Select(words => JsonSerializer.Serialize(words))));

    /// <summary>COPY is left out, because a copy of a key to itself is always an error.</summary>
    public void AssertSucceeded(IEnumerable<CommandSpec> rows)
    {
        var missing = string.Join(' ', rows.Where(row => row.Name != "copy" && !_succeeded.Contains(row)).Select(row => row.Name));
        Assert.True(missing == "", $"Seed {seed}: these never succeeded: {missing}");
    }

    private static IEnumerable<string> Sorted(Resp reply) => reply.Items.Select(item => item.Raw).Order(StringComparer.Ordinal);

    private static string Shape(Resp reply) =>
        reply.Body is not null || reply.Head[0] == ',' ? reply.Head[..1] : reply.Head + string.Concat(reply.Items.Select(Shape));

    // Both servers read the clock between the making of the step and its check.
    private static Step Timed(string[] words, int unit)
    {
        var made = Now;
        return new(words, (theirs, ours) => theirs.Raw == ours.Raw || (ours.Head[0] == ':' && long.Parse(theirs.Text) is > 0 and var time
            && Math.Abs(time - long.Parse(ours.Text)) <= (Now - made) / unit + 1));
    }

    // A sample has the shape of Redis', comes from the collection, and has repeats only for a negative count.
    private static Step[] Sampled(string[] words, string type, string key)
    {
        string[] all = [], sample = [];
        var (read, width) = (ReadAll(type, key), words.Length == 4 ? 2 : 1);
        Step[] steps =
        [
            new(read.Words, (theirs, ours) =>
            {
                all = Rows(theirs, type == "set" ? 1 : 2);
                return InAnyOrder(theirs, ours);
            }),
            new(words, (theirs, ours) => Shape(theirs) == Shape(ours) && (sample = Rows(ours, width)).All(all.Contains)
                && (words is [_, _, ['-', ..], ..] || sample.Distinct().Count() == sample.Length)),
        ];
        if (!words[0].Equals("spop", StringComparison.OrdinalIgnoreCase)) return steps;
        return [.. steps, new(read.Words, (_, ours) => all.Except(sample).ToHashSet().SetEquals(Rows(ours, 1))), new(["DEL", key])];

        string[] Rows(Resp reply, int columns) =>
            reply.IsNull ? [] : [.. reply.Leaves.Select(leaf => leaf.Raw).Chunk(columns).Select(row => string.Concat(row.Take(width)))];
    }

    // Without sorting, a set comes in any order, and LIMIT then gives any members.
    private static Step[] SortSteps(string[] words, string key)
    {
        if (!words.Contains("BY", StringComparer.OrdinalIgnoreCase)) return [new(words)];
        Resp? set = null;
        return
        [
            new(["SMEMBERS", key], (theirs, ours) => InAnyOrder(set = theirs, ours)),
            new(words, (theirs, ours) => set is null
                ? theirs.Raw == ours.Raw
                : Shape(theirs) == Shape(ours) && ours.Items.All(item => item.IsNull || Sorted(set).Contains(item.Raw))),
        ];
    }
}
