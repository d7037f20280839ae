using System.Net;
using OrleansKv.Client.Api.Fakes;

namespace OrleansKv.Client.Api.Objects;

/// <summary>What a header asks for is done, or refused: never passed over where that changes what the request means.</summary>
public sealed class HeaderTests : ApiTest
{
    [Theory]
    [InlineData("Content-Range", "bytes 0-1/5", "Content-Range")]
    [InlineData("Content-Encoding", "gzip", "application/gzip")]
    [InlineData("If-Unmodified-Since", "Fri, 02 Jan 2026 03:04:05 GMT", "If-Match")]
    public async Task A_put_that_asks_for_what_is_not_supported_is_refused_and_writes_nothing(string header, string value, string advice)
    {
        var response = await RawAsync("PUT", Object("k"), $"{header}: {value}", "Content-Length: 0");
        Problem(response, 400, "invalid-argument");
        Assert.Contains(advice, response.Detail, StringComparison.Ordinal);
        await ProblemAsync(await GetAsync(Object("k")), HttpStatusCode.NotFound, "key-not-found");
    }

    [Theory]
    [InlineData("Content-Range", "bytes 0-1/5")]
    [InlineData("Content-Encoding", "gzip")]
    [InlineData("If-Unmodified-Since", "Fri, 02 Jan 2026 03:04:05 GMT")]
    public async Task A_delete_that_asks_for_what_is_not_supported_is_refused_and_deletes_nothing(string header, string value)
    {
        await PutAsync(Object("k"), [1]);
        Problem(await RawAsync("DELETE", Object("k"), $"{header}: {value}"), 400, "invalid-argument");
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(Object("k"))).StatusCode);
    }

    [Theory]
    [InlineData("Content-Digest", "sha-256=:LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=:", 204)]
    [InlineData("Repr-Digest", "md5=:x:, sha-256 = :LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=:", 204)]
    [InlineData("Content-Digest", "sha-256=:LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCq=:", 400)]
    [InlineData("Content-Digest", "sha-256=:LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ:;a=b", 204)]
    [InlineData("Content-Digest", "md5=:x:, sha-512=:LPJN:", 400)]
    [InlineData("Repr-Digest", "sha-256", 400)]
    public async Task A_value_is_held_to_the_digests_that_come_with_it(string name, string digests, int status)
    {
        var response = await PutAsync(Object("k"), "hello"u8.ToArray(), null, (name, digests));
        Assert.Equal(status, (int)response.StatusCode);
        Assert.Equal(status == 204 ? HttpStatusCode.OK : HttpStatusCode.NotFound, (await GetAsync(Object("k"))).StatusCode);
    }

    [Fact]
    public async Task A_value_that_is_said_to_be_unencoded_is_taken() =>
        Assert.Equal(204, (await RawAsync("PUT", Object("k"), "Content-Encoding: identity", "Content-Length: 0")).Status);

    [Theory]
    [InlineData("\"e1\"", HttpStatusCode.OK)]
    [InlineData("\"x\", \"e1\"", HttpStatusCode.OK)]
    [InlineData("*", HttpStatusCode.OK)]
    [InlineData("\"x\"", HttpStatusCode.PreconditionFailed)]
    [InlineData("W/\"e1\"", HttpStatusCode.PreconditionFailed)]
    public async Task If_match_of_a_read_holds_for_the_present_tag_alone(string ifMatch, HttpStatusCode status)
    {
        await PutAsync(Object("k"), [1]);
        foreach (var method in new[] { HttpMethod.Get, HttpMethod.Head })
            Assert.Equal(status, (await SendAsync(method, Object("k"), ("If-Match", ifMatch))).StatusCode);
    }

    [Theory]
    [InlineData(0, HttpStatusCode.OK)]
    [InlineData(1, HttpStatusCode.OK)]
    [InlineData(2, HttpStatusCode.NotModified)]
    public async Task If_modified_since_is_answered_304_only_when_the_value_is_surely_older(int seconds, HttpStatusCode status)
    {
        await PutAsync(Object("k"), [1]);
        var date = FakeCluster.Epoch.AddSeconds(seconds).ToString("R");
        Assert.Equal(status, (await GetAsync(Object("k"), ("If-Modified-Since", date))).StatusCode);
        // An entity tag says more, and counts alone.
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(Object("k"), ("If-Modified-Since", date), ("If-None-Match", "\"x\""))).StatusCode);
    }

    [Fact]
    public async Task Siblings_have_a_tag_in_each_form_and_a_write_takes_either()
    {
        await PutAsync(Object("k"), [1]);
        await PutAsync(Object("k"), [2]);
        var json = (await GetAsync(Object("k"))).Headers.ETag!.ToString();
        var multipart = (await GetAsync(Object("k"), ("Accept", "multipart/mixed"))).Headers.ETag!.ToString();
        Assert.NotEqual(json, multipart);

        Assert.Equal(HttpStatusCode.MultipleChoices, (await GetAsync(Object("k"), ("Accept", "multipart/mixed"), ("If-None-Match", json))).StatusCode);
        var unchanged = await GetAsync(Object("k"), ("Accept", "multipart/mixed"), ("If-None-Match", multipart));
        Assert.Equal(HttpStatusCode.NotModified, unchanged.StatusCode);
        Assert.Equal("Accept", unchanged.Headers.Vary.Single());

        Assert.Equal(HttpStatusCode.NoContent, (await SendAsync(HttpMethod.Put, Object("k"), ("If-Match", multipart))).StatusCode);
    }
}
