using OrleansKv.Client.Api.Fakes;
using OrleansKv.Listing;

namespace OrleansKv.Client.Api.Routing;

public sealed class StandardClientTests : ApiTest
{
    private const string LongAgo = "Sat, 01 Jan 2000 00:00:00 GMT";

    [Theory]
    [InlineData("prefix=a+b", "a b")]
    [InlineData("prefix=a%2Bb", "a+b")]
    [InlineData("prefix=a/b?c=d", "a/b?c=d")]
    [InlineData("%70refix=a%20b", "a b")]
    public async Task A_query_is_decoded_like_a_form(string query, string prefix)
    {
        Assert.Equal(200, (await RawAsync("GET", "/v1/buckets/b/keys?" + query)).Status);
        Assert.Equal(prefix, Cluster.Last<KeyListRequest>().Prefix);
    }

    [Fact]
    public async Task Head_is_answered_like_get_and_leaves_no_body_on_the_connection()
    {
        await PutAsync(Object("k"), [1]);
        await using var connection = await RawConnection.OpenAsync(Host.Port);
        string[] paths = ["/health/ready", "/metrics", "/openapi/v1.json", "/v1/buckets/b/keys", "/v1/buckets/b?", "/v1/cluster?"];
        foreach (var path in paths)
        {
            await connection.WriteAsync($"HEAD {path} HTTP/1.1\r\nHost: x\r\nAccept: application/x-ndjson\r\n\r\n");
            var (head, get) = (await connection.ReadAsync(withoutBody: true), await RawAsync("GET", path, "Accept: application/x-ndjson"));
            Assert.Equal((200, get.Header("Content-Type")), (head.Status, head.Header("Content-Type")));
        }
    }

    [Theory]
    [InlineData("PUT", 204, "If-Match: \"e1\"", "If-Unmodified-Since: " + LongAgo)]
    [InlineData("DELETE", 204, "If-Match: \"e1\"", "If-Unmodified-Since: " + LongAgo)]
    [InlineData("GET", 200, "If-Match: \"e1\"", "If-Unmodified-Since: " + LongAgo)]
    [InlineData("GET", 412, "If-None-Match: \"e1\"", "If-Unmodified-Since: " + LongAgo)]
    [InlineData("PUT", 204, "If-Unmodified-Since: never")]
    [InlineData("PUT", 204, "If-Modified-Since: " + LongAgo)]
    public async Task Conditions_are_evaluated_and_ignored_in_the_standard_order(string method, int status, params string[] headers)
    {
        await PutAsync(Object("k"), [1]);
        Assert.Equal(status, (await RawAsync(method, Object("k"), ["Content-Length: 0", .. headers])).Status);
    }

    [Theory]
    [InlineData(-1, 412)]
    [InlineData(0, 200)]
    public async Task A_read_compares_if_unmodified_since_with_last_modified(int seconds, int status)
    {
        await PutAsync(Object("k"), [1]);
        var date = (await GetAsync(Object("k"))).Content.Headers.LastModified!.Value.AddSeconds(seconds);
        Assert.Equal(status, (await RawAsync("GET", Object("k"), $"If-Unmodified-Since: {date:R}")).Status);
    }

    [Theory]
    [InlineData("PUT /v1/buckets/b/keys/k", "Text/Plain", 1_048_576)]
    [InlineData("POST /v1/buckets/b/keys/k", "Application/JSON", 1_048_576)]
    [InlineData("PUT /v1/buckets/b", "Application/JSON", 16_384)]
    [InlineData("POST /v1/cluster/plans", "Application/JSON", 16_384)]
    [InlineData("POST /v1/keys", "Application/JSON", 16_384)]
    [InlineData("POST /v1/cluster/restore", "Application/Octet-Stream; a=b", 134_217_728)]
    public async Task A_chunk_of_a_gigabyte_is_refused_at_the_first_byte_over_the_limit(string request, string type, int limit)
    {
        await using var connection = await RawConnection.OpenAsync(Host.Port);
        await connection.WriteAsync(
            $"{request} HTTP/1.1\r\nHost: x\r\nContent-Type: {type}\r\nTransfer-Encoding: chunked\r\n\r\n40000000\r\nx");
        var piece = new byte[16_384];
        for (var sent = 0; sent < limit; sent += piece.Length)
            await connection.WriteAsync(piece);
        var response = await connection.ReadAsync();
        Problem(response, 413, "value-too-large");
        Assert.Contains($"{limit} bytes", response.Detail, StringComparison.Ordinal);
    }
}
