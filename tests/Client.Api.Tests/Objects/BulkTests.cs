using System.Net;
using System.Text;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Objects;

public sealed class BulkTests : ApiTest
{
    protected override ApiOptions Options => new() { MaxValueBytes = 3 };

    [Fact]
    public async Task Each_put_has_its_own_result_in_its_place()
    {
        var response = await PostAsync(Client, """
            {"puts":[{"key":"large","value":"AAAAAA=="},
              {"key":"a/é","value":"AAAA","contentType":"a/b","ttl":"2m","ifAbsent":true,"idempotencyKey":"i","context":null},
              {"key":"\u0000","value":""},{"key":"k","value":"","contentType":"é"}]}
            """, "?w=3&timeout=2s&sloppy=false");
        Assert.Equal([413, 204, 400, 400], await StatusesAsync(response));
        var sent = Cluster.LastBulk!;
        var put = Assert.Single(sent.Puts);
        Assert.Equal(new BulkPut("a/é", put.Value, "a/b", null, true, TimeSpan.FromMinutes(2), "i"), put);
        Assert.Equal(new BulkRequest("b", sent.Puts, new(QuorumKind.Count, 3), TimeSpan.FromSeconds(2), Sloppy: false), sent);
    }

    [Fact]
    public async Task A_malformed_document_writes_nothing()
    {
        string[] puts =
        [
            "1", "null", "{", """{"key":"k"}""", """{"value":""}""", """{"key":1,"value":""}""", """{"key":"k","value":"?"}""",
            """{"key":"\ud800","value":""}""", """{"key":"k","value":"","ifabsent":true}""", """{"key":"k","value":"","ifAbsent":"yes"}""",
            """{"key":"k","key":"l","value":""}""", """{"key":"k","value":"","ttl":"5"}""",
        ];
        string[] documents = ["", "[]", "{}", """{"puts":[],"w":1}""", """{"puts":[]}{}"""];
        foreach (var body in documents.Concat(puts.Select(static put => $$"""{"puts":[{"key":"good","value":""},{{put}}]}""")))
            await ProblemAsync(await PostAsync(Client, body), HttpStatusCode.BadRequest, "invalid-argument");
        Assert.Null(Cluster.LastBulk);
    }

    [Fact]
    public async Task A_request_has_up_to_a_thousand_puts_and_a_mebibyte()
    {
        Assert.Empty(await StatusesAsync(await PostAsync(Client, Puts(0))));
        Assert.Equal(Enumerable.Repeat(204, 1_000), await StatusesAsync(await PostAsync(Client, Puts(1_000).PadRight(1 << 20))));
        await ProblemAsync(await PostAsync(Client, Puts(1_001)), HttpStatusCode.BadRequest, "invalid-argument");
        var large = await PostAsync(Client, Puts(1).PadRight((1 << 20) + 1));
        await ProblemAsync(large, HttpStatusCode.RequestEntityTooLarge, "value-too-large");
    }

    [Fact]
    public async Task Each_put_counts_against_the_rate_limit()
    {
        await using var host = await ApiHost.StartAsync(new ApiOptions { ClientRequestsPerSecond = 3 });
        var response = await PostAsync(host.Client, Puts(200));
        var statuses = await StatusesAsync(response);
        Assert.Equal([204, 204, 204], statuses[..3]);
        Assert.Contains(429, statuses);
        Assert.Equal(statuses.Count(static status => status == 204), host.Cluster.LastBulk!.Puts.Length);
        Assert.NotNull(response.Headers.RetryAfter);
    }

    private static string Puts(int count) =>
        $$"""{"puts":[{{string.Join(',', Enumerable.Range(0, count).Select(static i => $$"""{"key":"k{{i}}","value":""}"""))}}]}""";

    private static Task<HttpResponseMessage> PostAsync(HttpClient client, string body, string query = "") =>
        client.PostAsync($"/v1/buckets/b/keys{query}", new StringContent(body, Encoding.UTF8, "application/json"));

    private static async Task<List<int>> StatusesAsync(HttpResponseMessage response) =>
        [.. (await JsonAsync(response)).GetProperty("results").EnumerateArray().Select(static one => one.GetProperty("status").GetInt32())];
}
