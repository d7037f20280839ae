using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Redis;
using OrleansKv.Silo.Backup;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Released;

/// <summary>Data directories of earlier releases, and beside each what must be read from it.</summary>
public sealed class ReleasedDataTests
{
    private static readonly TimeSpan LongestRetention = TimeSpan.FromDays(365);

    public static TheoryData<string> Releases => [.. Directory.GetFiles(Here(), "*.tar.gz").Select(static file => Path.GetFileName(file)[..^".tar.gz".Length])];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_data_directory_of_an_earlier_release_opens_whole_at_once_and_after_a_restart(string release)
    {
        using var data = new DataDirectory();
        await ExtractAsync(release, data.Info.FullName);
        using var expected = JsonDocument.Parse(await File.ReadAllBytesAsync(Path.Combine(Here(), $"{release}.json")));

        var sections = expected.RootElement.EnumerateObject().ToDictionary(static each => each.Name, static each => each.Value);
        Assert.Empty(sections.Keys.Except(["buckets", "keys", "redis", "revisions", "cursor"]));
        var madeAt = data.Info.EnumerateFiles("*.log", SearchOption.AllDirectories).Min(static file => file.LastWriteTimeUtc);
        var settings = new UpSettings(5, 0, data.Settings)
        {
            Redis = new() { Port = sections.ContainsKey("redis") ? TestPorts.Free(5) : 0 },
        };

        for (var start = 0; start < 2; start++) await AssertOpensAsync(settings, sections, madeAt);
    }

    [Theory]
    [InlineData("d18e6e84")]
    [InlineData("8847e8fb")]
    public async Task A_backup_file_of_an_earlier_release_restores_its_buckets_and_keys_and_Redis_values(string release)
    {
        await using var file = File.OpenRead(Path.Combine(Here(), $"{release}.kvb"));
        await AssertRestoresAsync(release, "restore -", file);
    }

    [Theory]
    [InlineData("8847e8fb")]
    public async Task The_last_point_in_a_repository_of_an_earlier_release_restores_the_same(string release)
    {
        using var data = new DataDirectory();
        await TarFile.ExtractToDirectoryAsync(Path.Combine(Here(), $"{release}.points.tar"), data.Info.FullName, overwriteFiles: false);
        await AssertRestoresAsync(release, $"restore {Path.Combine(data.Info.FullName, "points")}");
    }

    [Theory]
    [InlineData("f102031", "{tag}1")]
    [InlineData("d18e6e84", "1")]
    [InlineData("8847e8fb", "{tag}1")]
    [Trait("Part", "long")]
    public async Task Its_Redis_collections_grow_larger_than_a_value_and_keep_their_elements(string release, string name)
    {
        using var data = new DataDirectory();
        await ExtractAsync(release, data.Info.FullName);
        var settings = new UpSettings(5, 0, data.Settings) { Redis = new() { Port = TestPorts.Free(5) } };
        await using var up = await UpApplication.StartAsync(settings, CancellationToken.None);
        using var redis = await RespClient.ConnectAsync(settings.Redis.Port);
        var expected = JsonElement.Parse(await File.ReadAllBytesAsync(Path.Combine(Here(), $"{release}.json"))).GetProperty("redis");
        string[] names = [.. Enumerable.Range(0, 1_200).Select(static number => $"{number}".PadRight(1_000, '.'))];
        (string Key, string[] Growth, string[] Shrinkage)[] collections =
        [
            ($"h{name}", ["HSET", .. names.SelectMany(static each => (string[])[each, "1"])], ["HDEL", .. names]),
            ($"s{name}", ["SADD", .. names], ["SREM", .. names]),
            ($"z{name}", ["ZADD", .. names.SelectMany(static each => (string[])["1", each])], ["ZREM", .. names]),
            ($"l{name}", ["RPUSH", .. names], ["LTRIM", "0", $"{-names.Length - 1}"]),
        ];
        foreach (var (key, growth, shrinkage) in collections)
        {
            Assert.Equal(":1\r\n", await redis.CallAsync("EXISTS", key));
            // It is refused until the feature level has risen.
            await Eventually.TrueAsync(async () => await redis.CallAsync([growth[0], key, .. growth[1..]]) is [':', ..], $"{key} grows");
            await redis.CallAsync([shrinkage[0], key, .. shrinkage[1..]]);
        }

        await AssertRepliesAsync(settings.Redis.Port, expected.EnumerateArray());
    }

    private static async Task AssertRestoresAsync(string release, string command, Stream? input = null)
    {
        var settings = new UpSettings(5, 0, StoreSettings.Memory) { Redis = new() { Port = TestPorts.Free(5) } };
        await using var up = await RestoreCluster.StartAsync(settings);
        await RestoreCluster.KvAsync(up, command, input: input);

        using var http = new HttpClient { BaseAddress = new Uri(up.Url) };
        var expected = JsonElement.Parse(await File.ReadAllBytesAsync(Path.Combine(Here(), $"{release}.json")));
        foreach (var bucket in expected.GetProperty("buckets").EnumerateObject())
            Assert.Equal(bucket.Value.ToString(), await http.GetStringAsync($"/v1/buckets/{bucket.Name}"), AreSameJson);
        await AssertKeysAsync(release, up);
        // A backup leaves out the loaded scripts.
        var commands = expected.GetProperty("redis").EnumerateArray().Where(static pair => pair[0][0].GetString() != "EVALSHA");
        await AssertRepliesAsync(settings.Redis.Port, commands);
    }

    private static async Task AssertOpensAsync(UpSettings settings, Dictionary<string, JsonElement> sections, DateTime madeAt)
    {
        settings = settings with
        {
            Configure = node => node with
            {
                Changes = new() { Retention = LongestRetention },
                Coordination = node.Coordination with { MaxFeatureLevel = 1 },
            },
        };
        await using var up = await UpApplication.StartAsync(settings, CancellationToken.None);
        using var http = new HttpClient { BaseAddress = new Uri(up.Url) };
        foreach (var bucket in sections["buckets"].EnumerateObject())
            Assert.Equal(bucket.Value.ToString(), await http.GetStringAsync($"/v1/buckets/{bucket.Name}"), AreSameJson);
        foreach (var key in sections["keys"].EnumerateArray())
            Assert.Equal(key[2].ToString(), await ReadAsync(http, key[0].GetString()!, key[1].GetString()!), AreSameJson);
        if (sections.TryGetValue("redis", out var commands)) await AssertRepliesAsync(settings.Redis.Port, commands.EnumerateArray());
        if (sections.TryGetValue("revisions", out var revisions)) await AssertRevisionsAsync(http, revisions);
        if (sections.TryGetValue("cursor", out var cursor)) await AssertFeedResumesAsync(http, cursor.GetString()!, madeAt);
    }

    /// <summary>Checks that a cluster has the keys of an earlier release's data.</summary>
    internal static async Task AssertKeysAsync(string release, UpApplication up)
    {
        using var http = new HttpClient { BaseAddress = new Uri(up.Url) };
        var expected = JsonElement.Parse(await File.ReadAllBytesAsync(Path.Combine(Here(), $"{release}.json")));
        foreach (var key in expected.GetProperty("keys").EnumerateArray())
            Assert.Equal(key[2].ToString(), await ReadAsync(http, key[0].GetString()!, key[1].GetString()!), AreSameJson);
    }

    /// <summary>Puts the data of an earlier release into a directory.</summary>
    internal static async Task ExtractAsync(string release, string directory)
    {
        await using var archive = new GZipStream(File.OpenRead(Path.Combine(Here(), $"{release}.tar.gz")), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(archive, directory, overwriteFiles: false);
    }

    private static async Task AssertRepliesAsync(int port, IEnumerable<JsonElement> commands)
    {
        using var redis = await RespClient.ConnectAsync(port);
        foreach (var pair in commands)
            Assert.Equal(RespOf(pair[1]), await redis.CallAsync([.. pair[0].EnumerateArray().Select(Bytes)]));

        static string Bytes(JsonElement word) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(word.ToString()));

        static string RespOf(JsonElement reply) => reply.ValueKind switch
        {
            JsonValueKind.Null => "$-1\r\n",
            JsonValueKind.Number => $":{reply}\r\n",
            JsonValueKind.Array => $"*{reply.GetArrayLength()}\r\n{string.Concat(reply.EnumerateArray().Select(RespOf))}",
            _ => $"${Bytes(reply).Length}\r\n{Bytes(reply)}\r\n",
        };
    }

    private static async Task AssertRevisionsAsync(HttpClient http, JsonElement revisions)
    {
        foreach (var key in revisions.EnumerateObject())
        {
            using var answer = await http.GetAsync($"/v1/buckets/one/keys/{Uri.EscapeDataString(key.Name)}");
            Assert.Equal(key.Value.GetString(), answer.Headers.TryGetValues("X-Kv-Revision", out var values) ? values.Single() : null);
        }
    }

    /// <summary>The release gave out the cursor before it wrote the key "late". No setting keeps a cursor for more than a year.</summary>
    private static async Task AssertFeedResumesAsync(HttpClient http, string cursor, DateTime madeAt)
    {
        var changed = new HashSet<string>();
        for (var hasMore = true; hasMore;)
        {
            using var answer = await http.GetAsync($"/v1/buckets/fed/changes?since={cursor}");
            if (answer.StatusCode == HttpStatusCode.Gone && DateTime.UtcNow > madeAt.AddDays(-1) + LongestRetention) return;
            var page = JsonElement.Parse(await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync());
            changed.UnionWith(page.GetProperty("changes").EnumerateArray().Select(static change => change.GetProperty("key").GetString()!));
            (cursor, hasMore) = (page.GetProperty("next").GetString()!, page.GetProperty("more").GetBoolean());
        }

        Assert.Equal("late", string.Join(' ', changed));
    }

    private static bool AreSameJson(string expected, string actual) => JsonElement.DeepEquals(JsonElement.Parse(expected), JsonElement.Parse(actual));

    /// <summary>The status, the media type of a single value, and the hashes of all values in order.</summary>
    private static async Task<string> ReadAsync(HttpClient http, string bucket, string key)
    {
        // A linearizable bucket takes no read quorum.
        var query = (await http.GetStringAsync($"/v1/buckets/{bucket}")).Contains("linearizable", StringComparison.Ordinal) ? "" : "?r=all";
        using var answer = await http.GetAsync($"/v1/buckets/{bucket}/keys/{Uri.EscapeDataString(key)}{query}");
        var body = await answer.Content.ReadAsByteArrayAsync();
        return answer.StatusCode switch
        {
            HttpStatusCode.OK => JsonSerializer.Serialize(new object?[] { 200, answer.Content.Headers.GetValues("Content-Type").Single(), new[] { HashOf(body) } }),
            HttpStatusCode.MultipleChoices => JsonSerializer.Serialize(new object?[] { 300, null, SiblingsOf(body).Select(HashOf).Order(StringComparer.Ordinal) }),
            var status => JsonSerializer.Serialize(new object?[] { (int)status, null, Array.Empty<string>() }),
        };
    }

    private static byte[][] SiblingsOf(byte[] body)
    {
        using var document = JsonDocument.Parse(body);
        return [.. document.RootElement.GetProperty("siblings").EnumerateArray().Select(static sibling => sibling.GetProperty("value").GetBytesFromBase64())];
    }

    private static string HashOf(byte[] value) => Convert.ToHexStringLower(SHA256.HashData(value));

    private static string Here([CallerFilePath] string source = "") => Path.GetDirectoryName(source)!;
}
