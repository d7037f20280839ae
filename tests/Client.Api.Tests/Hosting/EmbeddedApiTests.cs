using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Rewrite;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>The API in somebody else's application.</summary>
public sealed class EmbeddedApiTests : IAsyncLifetime
{
    private const string Keys = "/v1/buckets/b/keys/";

    private readonly FakeCluster _cluster = new();
    private WebApplication _app = null!;

    private HttpClient Http { get; set; } = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        Http.Dispose();
        await _app.DisposeAsync();
    }

    [Fact]
    public async Task The_application_keeps_its_limits_and_log_levels()
    {
        await StartAsync(app =>
        {
            app.MapPut("/own", context => context.Request.Body.CopyToAsync(Stream.Null));
            app.MapKvApi();
            app.MapGroup("/small").WithMetadata(new RequestSizeLimitAttribute(10)).MapKvApi();
        });
        Assert.Equal((200, 413), (await PutAsync("/own", 1_000), await PutAsync("/own", 1_001)));
        Assert.Equal((204, 413), (await PutAsync(Keys + "k", 1_048_576), await PutAsync(Keys + "k", 1_048_577)));
        Assert.Equal((204, 413), (await PutAsync($"/small{Keys}k", 10), await PutAsync($"/small{Keys}k", 11)));
        var server = _app.Services.GetRequiredService<IOptions<KestrelServerOptions>>().Value;
        Assert.Equivalent(new KestrelServerLimits { MaxRequestBodySize = 1_000 }, server.Limits);
        Assert.Empty(_app.Services.GetRequiredService<IOptions<LoggerFilterOptions>>().Value.Rules);
    }

    [Fact]
    public async Task There_are_no_trips_because_their_calls_would_bypass_the_applications_middleware()
    {
        await StartAsync(static app => app.MapKvApi());
        Assert.Equal(404, (await SendAsync("POST", "/v1/trips")).Status);
        Assert.DoesNotContain("/v1/trips", await Http.GetStringAsync("/openapi/v1.json"));
    }

    [Fact]
    public async Task Only_our_routes_get_our_errors()
    {
        await StartAsync(app =>
        {
            app.MapPost("/v1/own", _ => throw new TimeoutException());
            app.MapKvApi();
            app.MapKvPage();
        });
        (string, string, int)[] own = [("POST", "/v1/own", 500), ("GET", "/v1/own", 405), ("GET", "/v1/none", 404), ("GET", "/", 404)];
        foreach (var (method, path, status) in own)
        {
            var response = await SendAsync(method, path, "Sec-Fetch-Site: cross-site");
            Assert.Equal((status, 0), (response.Status, response.Body.Length));
        }
        Assert.Equal("forbidden", (await SendAsync("PUT", Keys + "k", "Sec-Fetch-Site: cross-site")).Code);
        Assert.Equal("method-not-allowed", (await SendAsync("PUT", "/v1/cluster")).Code);
        Assert.Equal("GET, HEAD, PATCH, PUT", (await SendAsync("POST", "/v1/buckets/b")).Header("Allow"));
    }

    [Fact]
    public async Task The_application_keeps_its_health_metrics_and_OpenAPI_routes()
    {
        await StartAsync(app =>
        {
            app.MapKvApi();
            app.MapGroup("/kv").MapKvApi();
            app.MapHealthChecks("/health/ready");
            app.MapGet("/metrics", () => "own");
            app.MapGet("/orders", () => "own");
            app.MapOpenApi();
            app.Map("/{**rest}", context => context.Response.WriteAsync("rest"));
        });
        Assert.Equal((503, 503), ((await SendAsync("GET", "/health/ready")).Status, (await SendAsync("HEAD", "/health/ready")).Status));
        Assert.Equal("own", await Http.GetStringAsync("/metrics"));
        Assert.Equal("""{"status":"ok"}""", await Http.GetStringAsync("/health/live"));
        Assert.Equal(204, await PutAsync(Keys + "k", 1));
        var theirs = await Http.GetFromJsonAsync<JsonElement>("/openapi/v1.json");
        Assert.Equal(["/metrics", "/orders"], theirs.GetProperty("paths").EnumerateObject().Select(path => path.Name));
        Assert.DoesNotContain("\"/orders\"", await Http.GetStringAsync("/kv/openapi/v1.json"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "", "")]
    [InlineData("", "/kv", "/kv")]
    [InlineData("/kv", "", "/kv")]
    [InlineData("/v1", "/{tenant}/kv", "/v1/a%20b/kv")]
    public async Task Keys_links_and_the_page_work_below_a_prefix(string pathBase, string group, string prefix)
    {
        await StartAsync(app =>
        {
            app.UsePathBase(pathBase);
            app.MapGroup(group).MapKvApi();
            app.MapGroup(group).MapKvPage();
        });
        foreach (var key in (string[])["k", "a%2Fb", "a%252Fb", "%2541", "caf%C3%A9", ".", "..", "%2E%2E", "a+b", "touch"])
        {
            Assert.Equal(204, (await SendAsync("PUT", prefix + Keys + key)).Status);
            Assert.Equal(Uri.UnescapeDataString(key), _cluster.Last<PutRequest>().Key.Key);
            Assert.Equal(200, (await SendAsync("GET", $"{prefix}/v1/cluster/locate/b/{key}")).Status);
        }
        Assert.Equal(204, (await SendAsync("PUT", $"http://localhost{prefix}{Keys}a%2F..%2Fb")).Status);
        Assert.Equal("a/../b", _cluster.Last<PutRequest>().Key.Key);
        foreach (var key in (string[])["a/b", "a/../b", "%FF", "%", ""])
            Assert.Equal(400, (await SendAsync("PUT", prefix + Keys + key)).Status);
        Assert.Equal(200, (await SendAsync("GET", prefix + "/v1/buckets")).Status);

        var changes = new[] { new { change = "join", node = "n4" } };
        var plan = await Http.PostAsJsonAsync(prefix + "/v1/cluster/plans", new { changes });
        Assert.StartsWith(prefix + "/v1/cluster/plans/plan", plan.Headers.Location!.OriginalString, StringComparison.Ordinal);
        var document = await Http.GetFromJsonAsync<JsonElement>(prefix + "/openapi/v1.json");
        Assert.Equal(_app.Urls.Single() + prefix, document.GetProperty("servers")[0].GetProperty("url").GetString());

        Http.DefaultRequestHeaders.Add("Accept", "text/html");
        var page = (await Http.GetAsync(prefix)).EnsureSuccessStatusCode().RequestMessage!.RequestUri!;
        Assert.Equal(prefix + "/", page.AbsolutePath);
        Assert.Equal(HttpStatusCode.OK, (await Http.GetAsync(new Uri(page, "page/app.js"))).StatusCode);
    }

    [Fact]
    public async Task No_write_gets_past_the_guards_of_the_application()
    {
        await StartAsync(app =>
        {
            app.Use((context, next) =>
                context.Request.Path.StartsWithSegments("/closed") ? Results.StatusCode(418).ExecuteAsync(context) : next(context));
            app.MapGroup("/closed").MapKvApi();
            app.MapGroup("/users").RequireAuthorization().MapKvApi();
            app.MapGroup("/internal").MapKvApi().RequireHost("internal.test");
            app.MapGroup("/filtered").AddEndpointFilter(async (call, next) =>
                call.HttpContext.Request.RouteValues["bucket"] is "open" ? await next(call) : Results.Conflict()).MapKvApi();
        });
        (string, int)[] refusals =
        [
            ("", 404), ("/closed", 418), ("/users", 401), ("/internal", 404), ("/filtered", 409), ("/closed/..", 404), ("/x/../users", 401),
        ];
        foreach (var (prefix, status) in refusals)
            Assert.Equal((prefix, status), (prefix, (await SendAsync("PUT", $"{prefix}{Keys}k")).Status));
        Assert.Empty(_cluster.Requests);
        Assert.Equal(204, await PutAsync("/filtered/v1/buckets/open/keys/k", 1));
    }

    [Fact]
    public async Task A_path_that_the_application_has_rewritten_counts()
    {
        await StartAsync(app =>
        {
            app.UseRewriter(new RewriteOptions().AddRewrite("^v1/buckets/b/(.*)", "v1/buckets/tenant-b/$1", skipRemainingRules: true));
            app.MapKvApi();
        });
        Assert.Equal(204, await PutAsync(Keys + "a%2Fb", 1));
        Assert.Equal(new ObjectKey("tenant-b", "a/b"), _cluster.Last<PutRequest>().Key);
    }

    [Fact]
    public async Task The_API_works_in_a_branch_of_the_pipeline()
    {
        await StartAsync(app => app.Map("/kv", branch => branch.UseRouting().UseEndpoints(routes => routes.MapKvApi())));
        Assert.Equal((204, 404), (await PutAsync($"/kv{Keys}k", 1), await PutAsync(Keys + "k", 1)));
    }

    [Fact]
    public async Task A_body_that_middleware_has_made_longer_is_not_stored_short()
    {
        await StartAsync(app =>
        {
            app.Use((context, next) =>
            {
                context.Request.Body = new MemoryStream(new byte[8_192]);
                return next(context);
            });
            app.MapKvApi();
        });
        Assert.Equal(400, await PutAsync(Keys + "k", 4_096));
    }

    private async Task StartAsync(Action<WebApplication> map)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0").ConfigureKestrel(server => server.Limits.MaxRequestBodySize = 1_000);
        builder.Services.AddOpenApi().AddAuthorization().AddAuthentication().AddBearerToken();
        builder.Services.AddHealthChecks().AddCheck("own", () => HealthCheckResult.Unhealthy());
        builder.Services.AddSingleton(FakeGrainFactory.For((_, _) => _cluster)).AddKvApi(new ApiOptions());
        map(_app = builder.Build());
        await _app.StartAsync();
        Http = new HttpClient { BaseAddress = new Uri(_app.Urls.Single()) };
    }

    private async Task<int> PutAsync(string path, int bytes) =>
        (int)(await Http.PutAsync(path, new ByteArrayContent(new byte[bytes]))).StatusCode;

    private Task<RawResponse> SendAsync(string method, string target, params string[] headers) =>
        RawConnection.SendAsync(Http.BaseAddress!.Port, method, target, ["Content-Length: 0", .. headers]);
}
