using System.Net;
using OrleansKv.Access;
using OrleansKv.Client.Api.Fakes;

namespace OrleansKv.Client.Api.Access;

public sealed class BrowserGuardTests : ApiTest
{
    private const string Firefox = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

    protected override ApiOptions Options => new() { AllowedOrigins = "https://a.test; https://shop.test" };

    [Fact]
    public async Task Values_and_siblings_are_sent_in_a_sandbox()
    {
        foreach (var status in (int[])[200, 300])
        {
            await PutAsync(Object("k"), "<script></script>"u8.ToArray(), "text/html");
            var answer = await RawAsync("GET", Object("k"), "Sec-Fetch-Site: cross-site");
            Assert.Equal(status, answer.Status);
            Assert.Equal(("sandbox", "nosniff"), (answer.Header("Content-Security-Policy"), answer.Header("X-Content-Type-Options")));
        }
    }

    [Theory]
    [InlineData(false, "Sec-Fetch-Site: cross-site")]
    [InlineData(false, "Sec-Fetch-Site: same-site")]
    [InlineData(false, "Origin: http://other.test")]
    [InlineData(false, "Origin: http://localhost:3000")]
    [InlineData(false, "Origin: null")]
    [InlineData(true, "Origin: http://localhost")]
    [InlineData(true, "Sec-Fetch-Site: none")]
    [InlineData(true, "Sec-Fetch-Site: same-origin", "Origin: https://proxy.test")]
    [InlineData(true, "Sec-Fetch-Site: cross-site", "Origin: https://shop.test")]
    public async Task Only_our_own_page_and_allowed_origins_may_change_something(bool isAllowed, params string[] headers)
    {
        foreach (var (method, path) in new[] { ("POST", "/v1/cluster/anti-entropy/pause"), ("PUT", Object("k")), ("DELETE", Object("k")) })
            Assert.Equal(isAllowed, (await RawAsync(method, path, ["Content-Length: 0", .. headers])).Status != 403);
        Assert.Equal(isAllowed, Cluster.Requests.Count > 0);
    }

    [Theory]
    [InlineData("other.test", "User-Agent", Firefox)]
    [InlineData("localhost.other.test", "Sec-Fetch-Site", "same-origin")]
    [InlineData("127.0.0.1.other.test", "Origin", "http://127.0.0.1.other.test")]
    public async Task A_browser_is_refused_under_a_foreign_name(string host, string header, string value)
    {
        var response = await GetAsync("/v1/buckets", ("Host", host), (header, value));
        Assert.Contains("AllowedHosts", await ProblemAsync(response, HttpStatusCode.Forbidden, "forbidden"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("LocalHost:80", Firefox)]
    [InlineData("kv.localhost", Firefox)]
    [InlineData("127.0.0.2:8080", Firefox)]
    [InlineData("[::1]:8080", Firefox)]
    [InlineData("other.test", "node")]
    [InlineData("other.test", "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.5.0")]
    public async Task Loopback_names_and_programs_are_served(string host, string agent) => Assert.Equal(
        HttpStatusCode.OK, (await GetAsync("/v1/buckets", ("Host", host), ("User-Agent", agent), ("Sec-Fetch-Mode", "cors"))).StatusCode);

    [Fact]
    public async Task With_access_keys_any_name_is_served()
    {
        Cluster.Keys = GateTests.KeyOf(new AccessGrant("b", AccessRights.Read));
        Assert.Equal(HttpStatusCode.OK, (await GetAsync("/health/live", ("Host", "other.test"), ("User-Agent", Firefox))).StatusCode);
    }

    [Theory]
    [InlineData("*")]
    [InlineData("shop.test")]
    [InlineData("https://shop.test/")]
    public void An_allowed_origin_must_be_an_origin(string origin) =>
        Assert.Throws<ArgumentException>(nameof(ApiOptions.AllowedOrigins), new ApiOptions { AllowedOrigins = origin }.Validate);
}
