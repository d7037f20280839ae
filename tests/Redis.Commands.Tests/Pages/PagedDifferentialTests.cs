using OrleansKv.Redis.Differential;

namespace OrleansKv.Redis.Pages;

/// <summary>Collections that grow into pages and shrink again, beside a Redis.</summary>
public sealed class PagedDifferentialTests(ReferenceServer server) : IClassFixture<ReferenceServer>, IDisposable
{
    private const int Names = 4_000;

    private readonly Pipeline _redis = server.Connect();
    private readonly PagedStore _store = new();
    private Random _random = new(0);
    private int _padding;

    public static TheoryData<string> Types => ["hash", "set", "zset", "list"];

    private string Name => $"{_random.Next(Names)}" is var number && number.EndsWith("00", StringComparison.Ordinal)
        ? new string('x', 3_000) + number
        : $"member-{number}{new string('.', _padding)}";

    private string Index => $"{_random.Next(-Names / 2, Names / 2)}";

    private string Score => _random.Next(50) == 0 ? Pick("inf", "-inf", "0", "1e300") : $"{_random.Next(-400, 400) / 4.0}";

    private string Few => $"{_random.Next(1, 60)}";

    [Theory]
    [MemberData(nameof(Types))]
    public void Random_commands_answer_as_in_Redis_in_either_form(string type) => RunRandom(type, Comparison.FirstSeed, phases: 4);

    [Theory]
    [MemberData(nameof(Types))]
    public void They_do_so_in_trees_of_three_levels(string type) => RunRandom(type, Comparison.FirstSeed, phases: 2, padding: 300);

    [Theory]
    [MemberData(nameof(Types))]
    [Trait("Part", "slow")]
    public void Many_more_do_too(string type) => RunRandom(type, Comparison.FirstSeed + 1, phases: 60);

    public void Dispose() => _redis.Dispose();

    private static string[] Sorted(Resp reply, int width) =>
    [
        .. reply.Leaves.Chunk(width).Select(static item => string.Concat(item.Select(static part => part.Raw)))
            .Order(StringComparer.Ordinal),
    ];

    private static string Start(string text) => text[..Math.Min(text.Length, 200)].ReplaceLineEndings(" ");

    private void RunRandom(string type, int seed, int phases, int padding = 0)
    {
        (_random, _padding) = (new(seed), padding);
        _redis.Call("FLUSHALL");
        var (changes, wasPaged) = (0, false);
        for (var step = 0; step < phases * 250; step++)
        {
            var (key, grows) = (_random.Next(5) == 0 ? "b" : "a", step / 250 % 2 == 0);
            Check(_random.Next(3) > 0 ? Other(type, key) : grows ? Growth(type, key) : Shrinkage(type, key));
            if (step % 50 == 0) CheckScan(type);
            if (_store.IsPaged("a") != wasPaged) (changes, wasPaged) = (changes + 1, !wasPaged);
        }

        Assert.True(changes >= (padding == 0 ? 3 : 1), $"The key has changed its form only {changes} times.");
    }

    private string[] Growth(string type, string key) => type switch
    {
        "hash" => ["HSET", key, .. Many(() => [Name, Score])],
        "set" => ["SADD", key, .. Many(() => [Name])],
        "zset" => ["ZADD", key, .. Pick<string[]>([], ["CH"], ["GT"], ["NX", "CH"]), .. Many(() => [Score, Name])],
        _ => [Pick("LPUSH", "RPUSH"), key, .. Many(() => [Name])],
    };

    private string[] Shrinkage(string type, string key) => type switch
    {
        "hash" => ["HDEL", key, .. Many(() => [Name, Name, Name, Name, Name])],
        "set" => Pick<string[]>(["SREM", key, .. Many(() => [Name, Name, Name, Name, Name])], ["SPOP", key, Few]),
        "zset" => Pick<string[]>(
            ["ZREM", key, .. Many(() => [Name])], ["ZREMRANGEBYRANK", key, Index, Index], ["ZREMRANGEBYSCORE", key, Score, Score],
            ["ZPOPMIN", key, Few], ["ZPOPMAX", key, Few]),
        _ => Pick<string[]>(["LPOP", key, Few], ["RPOP", key, Few], ["LTRIM", key, Few, $"-{_random.Next(1, 600)}"]),
    };

    private string[] Other(string type, string key) => _random.Next(60) == 0 ? ["COPY", "a", "b", "REPLACE"] : type switch
    {
        "hash" => Pick<string[]>(
            ["HGET", key, Name], ["HMGET", key, Name, Name], ["HLEN", key], ["HSETNX", key, Name, "v"], ["HINCRBY", key, Name, Few],
            ["HEXISTS", key, Name], ["HSTRLEN", key, Name], ["HGETALL", key], ["HRANDFIELD", key, Few]),
        "set" => Pick<string[]>(
            ["SISMEMBER", key, Name], ["SMISMEMBER", key, Name, Name], ["SCARD", key], ["SMOVE", "a", "b", Name], ["SMEMBERS", key],
            ["SINTER", "a", "b"], ["SDIFFSTORE", "c", "a", "b"], ["SUNIONSTORE", "c", "a", "b"], ["SRANDMEMBER", key, Few],
            ["SORT", key, "ALPHA", "LIMIT", Few, Few]),
        "zset" => Pick<string[]>(
            ["ZSCORE", key, Name], ["ZRANK", key, Name], ["ZREVRANK", key, Name], ["ZINCRBY", key, Few, Name], ["ZCARD", key],
            ["ZRANGE", key, Index, Index, "WITHSCORES"], ["ZREVRANGEBYSCORE", key, Score, $"({Score}", "LIMIT", Few, Few],
            ["ZCOUNT", key, Score, Score], ["ZINTERSTORE", "c", "2", "a", "b", "AGGREGATE", "MAX"], ["ZRANGE", "c", Index, Index],
            ["ZRANGESTORE", "c", key, Index, Index]),
        _ => Pick<string[]>(
            ["LINDEX", key, Index], ["LSET", key, Index, Name], ["LRANGE", key, Index, Index], ["LLEN", key], ["LREM", key, "-2", Name],
            ["LINSERT", key, Pick("BEFORE", "AFTER"), Name, Name], ["LPOS", key, Name, "RANK", Pick("1", "-1"), "COUNT", "0"],
            ["RPOPLPUSH", key, "b"], ["LMOVE", "a", "a", "LEFT", "RIGHT"]),
    };

    private void Check(string[] words)
    {
        var ours = _store.Call(words);
        if (words[0] is "SPOP" or "SRANDMEMBER" or "HRANDFIELD")
        {
            var (names, size) = (ours.Items.Select(static item => item.Text).Distinct().ToArray(), words[0][0] == 'H' ? "HLEN" : "SCARD");
            Assert.Equal(Math.Min(int.Parse(words[2]), int.Parse(_redis.Call(size, words[1]).Text)), names.Length);
            var test = words[0] switch { "SPOP" => "SREM", "HRANDFIELD" => "HEXISTS", _ => "SISMEMBER" };
            Assert.All(names, name => Assert.Equal("1", _redis.Call(test, words[1], name).Text));
        }
        else if (words[0] is "HGETALL" or "SMEMBERS" or "SINTER")
        {
            var width = words[0] == "HGETALL" ? 2 : 1;
            Assert.Equal(Sorted(_redis.Call(words), width), Sorted(ours, width));
        }
        else
        {
            var theirs = _redis.Call(words).Raw;
            Assert.True(theirs == ours.Raw, $"{Start(string.Join(' ', words))} answers {Start(ours.Raw)}, not {Start(theirs)}.");
        }
    }

    private void CheckScan(string type)
    {
        if (type == "list") return;
        var (found, cursor) = (new List<string>(), "0");
        do
        {
            var page = _store.Call($"{type[0]}SCAN", "a", cursor, "COUNT", "97");
            found.AddRange(page.Items[1].Items.Where((_, i) => type == "set" || i % 2 == 0).Select(static item => item.Raw));
            cursor = page.Items[0].Text;
        }
        while (cursor != "0");
        var all = _redis.Call(type switch { "hash" => ["HKEYS", "a"], "set" => ["SMEMBERS", "a"], _ => ["ZRANGE", "a", "0", "-1"] });
        Assert.Equal(Sorted(all, 1), found.Order(StringComparer.Ordinal));
    }

    private IEnumerable<string> Many(Func<string[]> make) => Enumerable.Range(0, _random.Next(1, 150)).SelectMany(_ => make());

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
