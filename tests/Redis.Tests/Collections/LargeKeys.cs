using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace OrleansKv.Redis.Collections;

/// <summary>Fills and inspects large collections in database 0.</summary>
internal static class LargeKeys
{
    /// <summary>With <see cref="NameOf"/>, so many elements have more than a value may.</summary>
    public const int Count = 12_000;

    public static readonly HttpClient Http = new();

    public static string NameOf(int number) => $"{number:D6}".PadRight(100, 'x');

    /// <summary>The command is RPUSH, SADD, HSET or ZADD. A field's value and a member's score are its number.</summary>
    public static async Task FillAsync(this RespClient client, string command, string key, int count = Count, int from = 0)
    {
        foreach (var some in Enumerable.Range(from, count).Chunk(1_000))
        {
            var words = some.SelectMany(i => (string[])(command switch
            {
                "HSET" => [NameOf(i), $"{i}"],
                "ZADD" => [$"{i}", NameOf(i)],
                _ => [NameOf(i)],
            }));
            Assert.StartsWith(":", await client.CallAsync([command, key, .. words]), StringComparison.Ordinal);
        }
    }

    /// <summary>Reads all pages of a list or a sorted set.</summary>
    public static async Task ExpectAsync(this RespClient client, string command, string key, int count = Count, int from = 0)
    {
        var expected = RespClient.Encode([.. Enumerable.Range(from, count).Select(NameOf)]);
        var found = await client.CallAsync(command, key, "0", "-1");
        Assert.True(found == expected, found[..Math.Min(found.Length, 200)]);
    }

    public static async Task<(long Keys, long Bytes)> UsageAsync(this RedisCluster cluster)
    {
        var usage = (await Http.GetFromJsonAsync<JsonNode>($"{cluster.Url}/v1/buckets/redis-0/usage"))!;
        return ((long)usage["keys"]!, (long)usage["bytes"]!);
    }

    public static Task AwaitBytesAsync(this RedisCluster cluster, long most) =>
        Eventually.TrueAsync(async () => (await cluster.UsageAsync()).Bytes <= most, $"the bucket has at most {most} bytes");
}
