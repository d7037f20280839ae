using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OrleansKv.Client.Api.Fakes;

namespace OrleansKv.Client.Api.Buckets;

public sealed class BucketPatchTests : ApiTest
{
    private const string Url = "/v1/buckets/b";
    private const string Own = """{"n":2,"r":2,"w":"all","conflict":"lww","consistency":"strong","ttl":"1h","changes":true,"quota":5}""";

    [Theory]
    [InlineData("ttl", "\"2h\"", "\"2h\"")]
    [InlineData("ttl", "null", null)]
    [InlineData("quota", "null", null)]
    [InlineData("changes", "null", null)]
    [InlineData("n", "null", "3")]
    [InlineData("r", "null", "\"quorum\"")]
    [InlineData("w", "1", "1")]
    [InlineData("conflict", "null", "\"siblings\"")]
    [InlineData("consistency", "null", "\"eventual\"")]
    public async Task A_patch_changes_one_property_and_the_entity_tag(string name, string value, string? shown)
    {
        var put = await ChangeAsync("PUT", Own);
        var patch = await ChangeAsync("PATCH", $$"""{"{{name}}":{{value}}}""");
        var (before, after) = (JsonNode.Parse(Own)!.AsObject(), JsonNode.Parse(await patch.Content.ReadAsStringAsync())!.AsObject());
        Assert.Equal(shown, after[name]?.ToJsonString());
        before.Remove(name);
        after.Remove(name);
        Assert.Equal(before.ToJsonString(), after.ToJsonString());
        Assert.NotEqual(put.Headers.ETag, patch.Headers.ETag);
        Assert.Equal(patch.Headers.ETag, (await Client.GetAsync(Url)).Headers.ETag);
    }

    [Fact]
    public async Task A_put_says_what_it_reset_and_its_answer_can_be_put_again()
    {
        await ChangeAsync("PUT", Own);
        var answer = await JsonAsync(await ChangeAsync("PUT", """{"ttl":"2h","r":1}"""));
        Assert.Equal("""["n","w","conflict","consistency","changes","quota"]""", answer.GetProperty("reset").GetRawText());
        var again = await ChangeAsync("PUT", answer.GetRawText());
        Assert.False((await JsonAsync(again.EnsureSuccessStatusCode())).TryGetProperty("reset", out _));
    }

    [Fact]
    public async Task A_patch_names_the_quorums_that_consensus_replaces()
    {
        await ChangeAsync("PUT", Own);
        var answer = await JsonAsync(await ChangeAsync("PATCH", """{"consistency":"linearizable"}"""));
        Assert.Equal("""["r","w"]""", answer.GetProperty("reset").GetRawText());
    }

    [Theory]
    [InlineData("GET")]
    [InlineData("PUT")]
    [InlineData("PATCH")]
    public async Task If_match_needs_the_present_strong_tag(string method)
    {
        var (old, tag) = ((await Client.GetAsync(Url)).Headers.ETag!.Tag, (await ChangeAsync("PUT", Own)).Headers.ETag!.Tag);
        foreach (var wrong in new[] { old, $"W/{tag}" })
            Assert.Equal(HttpStatusCode.PreconditionFailed, (await ChangeAsync(method, "{}", ("If-Match", wrong))).StatusCode);
        foreach (var right in new[] { tag, $"{old}, {tag}", "*" })
            Assert.Equal(HttpStatusCode.OK, (await ChangeAsync(method, Own, ("If-Match", right))).StatusCode);
    }

    [Fact]
    public async Task A_patch_with_an_unknown_field_or_from_another_site_is_refused()
    {
        Assert.Equal(HttpStatusCode.BadRequest, (await ChangeAsync("PATCH", """{"qouta":null}""")).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await ChangeAsync("PATCH", "{}", ("Sec-Fetch-Site", "cross-site"))).StatusCode);
    }

    private async Task<HttpResponseMessage> ChangeAsync(string method, string json, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Parse(method), Url);
        request.Content = new StringContent(json, Encoding.UTF8, method == "PATCH" ? "application/merge-patch+json" : "application/json");
        foreach (var (name, value) in headers) request.Headers.Add(name, value);
        return await Client.SendAsync(request);
    }
}
