using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis;

/// <summary>Scripts that delete all keys which a set names.</summary>
[Collection(RedisCluster.Name)]
public sealed class LargeTagTests(RedisCluster cluster)
{
    private const string Purge = """
        local left = {}
        for _, name in ipairs(redis.call('SMEMBERS', KEYS[1])) do
          if not pcall(redis.call, 'DEL', name) then left[#left + 1] = name end
        end
        """;

    private const string HandOver = " redis.call('RENAME', KEYS[1], '{' .. KEYS[1] .. '}left')";

    private readonly string _tag = RedisCluster.NewKey()[..8];

    [Theory]
    [InlineData(998, ":0", ":0")]
    [InlineData(999, "-ERR a transaction may use at most 1000 keys. The script changed nothing.", ":1")]
    public async Task A_script_cannot_catch_the_limit_of_keys(int items, string reply, string exists)
    {
        using var client = await cluster.ConnectAsync();
        await client.CallAsync(["SADD", _tag, .. Enumerable.Range(0, items).Select(i => $"{_tag}{i}")]);
        await client.CallAsync("SET", $"{_tag}0", "v");

        Assert.StartsWith(reply, await client.CallAsync("EVAL", $"{Purge}{HandOver} return #left", "1", _tag));

        Assert.Equal($"{exists}; {exists}", await client.RunAsync($"EXISTS {_tag}0; EXISTS {_tag}"));
    }

    [Theory]
    [InlineData(3_500, 999, 1)]
    [InlineData(3_500, 1_000, 3)]
    [InlineData(12_000, 100, 100)]
    [InlineData(12_000, 1_000, 10)]
    public async Task A_scan_with_a_large_count_or_set_has_pages_and_misses_nothing_while_they_are_removed(
        int size, int count, int leastPages)
    {
        using var client = await cluster.ConnectAsync();
        string[] members = [.. Enumerable.Range(0, size).Select(static i => $"item{i}")];
        await client.CallAsync(["SADD", _tag, .. members]);
        var (cursor, pages) = ("0", new List<string[]>());
        do
        {
            var lines = (await client.CallAsync("SSCAN", _tag, cursor, "COUNT", $"{count}")).Split("\r\n");
            pages.Add([.. lines.Where(static line => line.StartsWith("item"))]);
            if (pages.Count % 2 == 1) await client.CallAsync(["SREM", _tag, .. pages[^1]]);
            cursor = lines[2];
        }
        while (cursor != "0");

        Assert.Equal(members.Order(), pages.SelectMany(static page => page).Order());
        Assert.InRange(pages.Count, leastPages, leastPages * 3 / 2);
        Assert.True(leastPages == 1 || pages.TrueForAll(page => page.Length < 1.3 * count));
    }
}
