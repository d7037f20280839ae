using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Caching.Fixtures;
using OrleansKv.Client;

namespace OrleansKv.Caching;

/// <summary>Sessions on a real web server, with the cache's defaults, while the cluster fails.</summary>
[Collection(CacheClusterTests.Name)]
public sealed class SessionFailureTests(CacheCluster cluster)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_session_does_not_start_anew_and_a_failed_logout_is_an_error(bool addsSessionsFirst)
    {
        var network = new Network();
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton<IDataProtectionProvider>(new EphemeralDataProtectionProvider());
        builder.Services.AddOrleansKvHttp(
            options => options with { Endpoints = [cluster.Url], CreateHttpHandler = () => network, MaxRetries = 0 });
        if (addsSessionsFirst) builder.Services.AddSession();
        builder.Services.AddOrleansKvCache(static options => options with { Timeout = TimeSpan.FromSeconds(60) }).AddSession();
        await using var app = builder.Build();
        app.UseSession();
        app.MapGet("/login", static (HttpContext context) => context.Session.SetString("user", "ada"));
        app.MapGet("/user", static (HttpContext context) => context.Session.GetString("user") ?? "nobody");
        app.MapGet("/public", static () => "open");
        app.MapGet("/logout", static (HttpContext context) => context.Session.Clear());
        app.MapGet("/goodbye", static (HttpContext context) =>
        {
            context.Session.Remove("user");
            return "goodbye";
        });
        await app.StartAsync();
        using var browser = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        await browser.GetStringAsync("/login");

        network.Fails = static _ => true;
        await FailsAsync("/user", "/logout");
        Assert.Equal("open", await browser.GetStringAsync("/public"));
        network.Fails = static request => request.Method != HttpMethod.Get;
        await FailsAsync("/logout", "/goodbye");
        Assert.Equal("ada", await browser.GetStringAsync("/user"));

        network.Fails = static _ => false;
        Assert.Equal("goodbye", await browser.GetStringAsync("/goodbye"));
        Assert.Equal("nobody", await browser.GetStringAsync("/user"));
        Assert.All(network.Queries, static query => Assert.Contains("sloppy=false", query, StringComparison.Ordinal));

        async Task FailsAsync(params string[] paths)
        {
            foreach (var path in paths) Assert.Equal(HttpStatusCode.InternalServerError, (await browser.GetAsync(path)).StatusCode);
        }
    }

    private sealed class Network() : DelegatingHandler(new SocketsHttpHandler { AllowAutoRedirect = false })
    {
        public Func<HttpRequestMessage, bool> Fails { get; set; } = static _ => false;

        /// <summary>Of the reads and writes of entries.</summary>
        public ConcurrentQueue<string> Queries { get; } = [];

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.RequestUri!.Segments is [.., "keys/", _]) Queries.Enqueue(request.RequestUri.Query);
            if (Fails(request)) throw new HttpRequestException(HttpRequestError.ConnectionError);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
