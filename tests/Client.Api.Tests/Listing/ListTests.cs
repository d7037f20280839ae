using System.Net;
using System.Text;
using System.Text.Json;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Listing;

namespace OrleansKv.Client.Api.Listing;

public sealed class ListTests : ApiTest
{
    private const string Lines = "application/x-ndjson";

    [Fact]
    public async Task Buckets_and_keys_come_in_pages_each_with_the_token_of_the_next()
    {
        foreach (var bucket in (string[])["a", "b"])
            foreach (var key in (string[])["k1", "k2", "other"]) await PutAsync(Object(key, bucket), [1]);

        Assert.Equal("""{"buckets":["a"],"next":"a"}""", await Client.GetStringAsync("/v1/buckets?limit=1"));
        Assert.Equal("""{"buckets":["b"],"next":null}""", await Client.GetStringAsync("/v1/buckets?after=a"));
        Assert.Equal("""{"keys":["k1"],"next":"k1"}""", await Client.GetStringAsync("/v1/buckets/a/keys?prefix=k&limit=1&values=false"));
        Assert.Equal("""{"keys":["k2"],"next":null}""", await Client.GetStringAsync("/v1/buckets/a/keys?after=k1&prefix=%6B&limit=1"));
        Assert.Equal(new KeyListRequest("a", "k", "k1", 1), Cluster.Last<KeyListRequest>());
    }

    [Fact]
    public async Task Keys_of_any_text_come_as_json_text()
    {
        await PutAsync(Object("%0A%22%5C%E2%82%AC"), [1]);
        Assert.Equal("\n\"\\\u20ac", (await JsonAsync(await GetAsync("/v1/buckets/b/keys"))).GetProperty("keys")[0].GetString());
        var stream = await (await GetAsync("/v1/buckets/b/keys", ("Accept", Lines))).Content.ReadAsStringAsync();
        Assert.Equal("{\"key\":\"\\n\\\"\\\\\u20ac\"}\n", stream);
    }

    [Fact]
    public async Task A_stream_has_a_line_for_each_key_whatever_the_pages_behind_it()
    {
        Cluster.DefaultPage = 2;
        for (var i = 0; i < 5; i++) await PutAsync(Object($"k{i}"), [1]);
        var response = await GetAsync("/v1/buckets/b/keys?prefix=k", ("Accept", Lines));
        Assert.Equal(Lines, response.Content.Headers.ContentType!.MediaType);
        Assert.Equal(string.Concat(Enumerable.Range(0, 5).Select(static i => $"{{\"key\":\"k{i}\"}}\n")), await response.Content.ReadAsStringAsync());
        Assert.Equal("", await (await GetAsync("/v1/buckets/none/keys", ("Accept", Lines))).Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task A_stream_with_values_has_all_versions_and_leaves_out_what_they_do_not_have()
    {
        await PutAsync(Object("k1") + "?ttl=1h", "one"u8.ToArray(), "text/plain");
        await PutAsync(Object("k1"), "two"u8.ToArray());
        var text = await (await GetAsync("/v1/buckets/b/keys?values=true", ("Accept", Lines))).Content.ReadAsStringAsync();
        var first = $$"""{"value":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes("one"))}}","contentType":"text/plain","expires":"2026-01-02T04:04:05.000Z"}""";
        Assert.Equal($$"""{"key":"k1","versions":[{{first}},{"value":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes("two"))}}"}]}""" + "\n", text);
    }

    [Theory]
    [InlineData("/v1/buckets?prefix=a", null, "known are: after, limit")]
    [InlineData("/v1/buckets?limit=x", null, "whole number")]
    [InlineData("/v1/buckets/b/keys?limit=0", null, "limit must be 1 to")]
    [InlineData("/v1/buckets/b/keys?limit=10001", null, "limit must be 1 to")]
    [InlineData("/v1/buckets/b/keys?limit=1&limit=1", null, "more than once")]
    [InlineData("/v1/buckets/b/keys?prefix=%FF", null, "not valid UTF-8")]
    [InlineData("/v1/buckets/b/keys?values=1", null, "true, false or operations")]
    [InlineData("/v1/buckets/b/keys?values=true", null, "Accept: application/x-ndjson")]
    [InlineData("/v1/buckets/b/keys?after=k", Lines, "known are: prefix, values")]
    [InlineData("/v1/buckets/%FF/keys", null, "not valid UTF-8")]
    public async Task What_a_list_cannot_be_asked_is_refused(string target, string? accept, string reason) =>
        Assert.Contains(reason, await ProblemAsync(await GetAsync(target, accept is null ? [] : [("Accept", accept)]), HttpStatusCode.BadRequest, "invalid-argument"), StringComparison.Ordinal);

    [Theory]
    [InlineData(null)]
    [InlineData(Lines)]
    public async Task A_list_that_cannot_begin_says_why_and_when_to_try_again(string? accept)
    {
        Cluster.Fault = static _ => new(new RequestError(KvErrorCode.QuorumNotMet, "Too few.", 2, 1, []));
        var response = await GetAsync("/v1/buckets/b/keys", accept is null ? [] : [("Accept", accept)]);
        Assert.Equal(TimeSpan.FromSeconds(1), response.Headers.RetryAfter!.Delta);
        await ProblemAsync(response, HttpStatusCode.ServiceUnavailable, "quorum-not-met");
        await ProblemAsync(await GetAsync("/v1/buckets"), HttpStatusCode.ServiceUnavailable, "quorum-not-met");
    }

    [Fact]
    public async Task A_stream_goes_on_after_a_failure_that_passes()
    {
        Cluster.DefaultPage = 1;
        await PutAsync(Object("k1"), [1]);
        await PutAsync(Object("k2"), [1]);
        var pages = 0;
        Cluster.Fault = _ => new(++pages == 2 ? new RequestError(KvErrorCode.QuorumNotMet, "Too few.") : null);
        Assert.Equal("{\"key\":\"k1\"}\n{\"key\":\"k2\"}\n", await (await GetAsync("/v1/buckets/b/keys", ("Accept", Lines))).Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task A_stream_that_cannot_be_completed_is_broken_off_and_never_ended()
    {
        Cluster.DefaultPage = 1;
        await PutAsync(Object("k1"), [1]);
        await PutAsync(Object("k2"), [1]);
        var pages = 0;
        Cluster.Fault = _ => ++pages == 2 ? throw new InvalidOperationException("The coordinator has failed.") : new((RequestError?)null);
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => GetAsync("/v1/buckets/b/keys", ("Accept", Lines)));
        Assert.Equal(2, pages);
    }

    [Theory]
    [InlineData("true")]
    [InlineData("operations")]
    public async Task A_stream_goes_on_behind_values_that_nobody_can_read_and_names_their_keys_at_the_end(string values)
    {
        foreach (var key in new[] { "a", "b", "c", "d" }) await PutAsync(Object(key), [1]);
        Cluster.Unreadable["a"] = new RequestError(KvErrorCode.ValueTooLarge, "Too many bytes.");
        Cluster.Unreadable["c"] = new RequestError(KvErrorCode.ValueDamaged, "A part is damaged.");
        var response = await GetAsync($"/v1/buckets/b/keys?values={values}", ("Accept", Lines));
        var lines = (await response.Content.ReadAsStringAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(
            ["b", "d", "a", "c"], lines.Select(static line => JsonDocument.Parse(line).RootElement.GetProperty("key").GetString()));
        Assert.Contains("versions", lines[1], StringComparison.Ordinal);
        Assert.Equal("""{"key":"a","problem":{"code":"value-too-large","detail":"Too many bytes."}}""", lines[2]);
        Assert.Equal("""{"key":"c","problem":{"code":"value-damaged","detail":"A part is damaged."}}""", lines[3]);
    }

    [Fact]
    public async Task A_page_with_values_names_one_that_cannot_be_read_and_goes_on()
    {
        foreach (var key in new[] { "a", "b" }) await PutAsync(Object(key), [1]);
        Cluster.Unreadable["a"] = new RequestError(KvErrorCode.ValueDamaged, "Damaged.");
        Assert.Equal(
            """{"keys":["a"],"entries":[{"key":"a","problem":{"code":"value-damaged","detail":"Damaged."}}],"next":"a"}""",
            await Client.GetStringAsync("/v1/buckets/b/keys?values=page"));
        Assert.Equal(
            """{"keys":["b"],"entries":[{"key":"b","versions":[{"value":"AQ=="}]}],"next":null}""",
            await Client.GetStringAsync("/v1/buckets/b/keys?values=page&after=a"));
        Assert.Equal(HttpStatusCode.BadRequest, (await GetAsync("/v1/buckets/b/keys?values=page", ("Accept", Lines))).StatusCode);
    }

    [Fact]
    public async Task Values_that_merge_come_as_the_operations_that_make_them()
    {
        foreach (var key in new[] { "a", "b" })
            await PutAsync(Object(key), [1]);
        Cluster.Data = DataValue.Map([new("tags", DataValue.Set(["x"])), new("visits", DataValue.Counter(5))]);
        var response = await GetAsync("/v1/buckets/b/keys?values=operations", ("Accept", Lines));
        var lines = (await response.Content.ReadAsStringAsync())
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonDocument.Parse(line).RootElement).ToList();
        Assert.Equal(["a", "b"], lines.Select(static line => line.GetProperty("key").GetString()));
        var version = lines[0].GetProperty("versions")[0];
        Assert.Equal("application/vnd.orleanskv.operation+json", version.GetProperty("contentType").GetString());
        Assert.Equal(
            """{"update":{"tags":{"add":["x"]},"visits":{"increment":5}}}""",
            Encoding.UTF8.GetString(version.GetProperty("value").GetBytesFromBase64()));
    }
}
