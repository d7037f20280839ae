using System.Collections.Concurrent;
using System.Globalization;

namespace OrleansKv.Cluster.Network;

/// <summary>A list and a sorted set that are larger than a value. The reply to a push is the element's place in the history.</summary>
internal sealed class LargeLog
{
    private const int Filled = 6_000;

    private readonly ConcurrentDictionary<long, string> _pushed = new();
    private readonly ConcurrentDictionary<long, string> _ranked = new();
    private long _last = Filled;
    private int _unknown;

    public int Count => _pushed.Count;

    public static async Task FillAsync(RedisCaller redis)
    {
        foreach (var some in Enumerable.Range(1, Filled).Chunk(200))
        {
            Assert.Equal($":{some[^1]}", await redis.CallAsync($"RPUSH log {string.Join(' ', some.Select(i => Padded($"{i}")))}"));
            Assert.Equal(":200", await redis.CallAsync($"ZADD board {string.Join(' ', some.Select(i => $"{i} {Padded($"{i}")}"))}"));
        }
    }

    /// <summary>Writes to both, and reads the latest and some earlier element that other clients have written.</summary>
    public async Task WorkAsync(RedisCaller redis, string token)
    {
        var (before, element) = (Volatile.Read(ref _last), Padded(token));
        foreach (var place in (long[])[before, Random.Shared.NextInt64(Filled, before + 1)]) await TryCheckAsync(redis, place);
        var reply = await redis.CallAsync($"RPUSH log {element}");
        if (RedisCaller.IsUnknown(reply)) Interlocked.Increment(ref _unknown);
        if (HasFailed(reply)) return;
        var length = NumberOf(reply);
        Assert.True(length > before && _pushed.TryAdd(length, element), $"A push gave {reply} twice, or after {before} was acknowledged.");
        Volatile.Write(ref _last, length);
        var added = await redis.CallAsync($"ZADD board {length} {element}");
        if (HasFailed(added)) return;
        Assert.Equal(":1", added);
        _ranked[length] = element;
    }

    public async Task CheckAsync(RedisCaller redis)
    {
        var length = "";
        await ProcessCluster.EventuallyAsync("the log is read", async () => !HasFailed(length = await redis.CallAsync("LLEN log")));
        Assert.InRange(NumberOf(length), _pushed.Keys.Max(), Filled + Count + _unknown);
        foreach (var place in _pushed.Keys) await ProcessCluster.EventuallyAsync("an element is read", () => TryCheckAsync(redis, place));
    }

    private static string Padded(string token) => token.PadRight(200, '.');

    private static long NumberOf(string reply) => long.Parse(reply.TrimStart(':'), CultureInfo.InvariantCulture);

    /// <summary>No fault may cause an error of a command, such as that of a missing page.</summary>
    private static bool HasFailed(string reply)
    {
        Assert.False(reply.StartsWith("-ERR", StringComparison.Ordinal), reply);
        return reply[0] == '-';
    }

    private static async Task<bool> TryExpectAsync(RedisCaller redis, string command, string expected)
    {
        var reply = await redis.CallAsync(command);
        if (!HasFailed(reply)) Assert.Equal(expected, reply);
        return reply == expected;
    }

    private async Task<bool> TryCheckAsync(RedisCaller redis, long place) =>
        (!_pushed.TryGetValue(place, out var element) || await TryExpectAsync(redis, $"LINDEX log {place - 1}", element))
        && (!_ranked.TryGetValue(place, out element) || await TryExpectAsync(redis, $"ZRANGEBYSCORE board {place} {place}", element));
}
