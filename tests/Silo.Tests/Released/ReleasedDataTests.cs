using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text.Json;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Released;

/// <summary>Data directories of earlier releases, and beside each what must be read from it.</summary>
public sealed class ReleasedDataTests
{
    public static TheoryData<string> Releases => [.. Directory.GetFiles(Here(), "*.tar.gz").Select(static file => Path.GetFileName(file)[..^".tar.gz".Length])];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_data_directory_of_an_earlier_release_opens_whole(string release)
    {
        using var data = new DataDirectory();
        await ExtractAsync(release, data.Info.FullName);
        using var expected = JsonDocument.Parse(await File.ReadAllBytesAsync(Path.Combine(Here(), $"{release}.json")));

        await using var up = await UpApplication.StartAsync(new UpSettings(5, 0, data.Settings), CancellationToken.None);
        using var http = new HttpClient { BaseAddress = new Uri(up.Url) };
        foreach (var bucket in expected.RootElement.GetProperty("buckets").EnumerateObject())
            Assert.Equal(bucket.Value.ToString(), await http.GetStringAsync($"/v1/buckets/{bucket.Name}"), AreSameJson);
        foreach (var key in expected.RootElement.GetProperty("keys").EnumerateArray())
            Assert.Equal(key[2].ToString(), await ReadAsync(http, key[0].GetString()!, key[1].GetString()!), AreSameJson);
    }

    /// <summary>Puts the data of an earlier release into a directory.</summary>
    internal static async Task ExtractAsync(string release, string directory)
    {
        await using var archive = new GZipStream(File.OpenRead(Path.Combine(Here(), $"{release}.tar.gz")), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(archive, directory, overwriteFiles: false);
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
