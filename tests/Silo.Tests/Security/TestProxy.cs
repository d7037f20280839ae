using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Silo.Security;

/// <summary>A forward proxy on loopback that wants a password, and notes what it is asked.</summary>
internal sealed class TestProxy : IAsyncDisposable
{
    public const string Password = "p@ss-of-the-proxy";

    private readonly HttpClient _onward = new(new SocketsHttpHandler { UseProxy = false });
    private readonly WebApplication _app;

    private TestProxy()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        _app = builder.Build();
        _app.Run(AnswerAsync);
    }

    public string Url => _app.Urls.Single();

    public string UrlWithPassword => Url.Replace("//", $"//ada:{Uri.EscapeDataString(Password)}@", StringComparison.Ordinal);

    public ConcurrentQueue<string> Targets { get; } = new();

    /// <summary>The status of its own answer; null passes requests on, and 0 never answers.</summary>
    public int? Status { get; set; }

    /// <summary>The variables by which other programs would use it.</summary>
    public Dictionary<string, string> Variables => "http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY".Split(' ')
        .Select(name => (name, Url)).Concat([("no_proxy", ""), ("NO_PROXY", "")]).ToDictionary();

    public static async Task<TestProxy> StartAsync()
    {
        var proxy = new TestProxy();
        await proxy._app.StartAsync();
        return proxy;
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _onward.Dispose();
    }

    private async Task AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        Targets.Enqueue(target);
        if (request.Headers.ProxyAuthorization != $"Basic {Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes($"ada:{Password}"))}")
        {
            (response.StatusCode, response.Headers.ProxyAuthenticate) = (StatusCodes.Status407ProxyAuthenticationRequired, "Basic");
            return;
        }

        if (Status == 0) await Task.Delay(Timeout.Infinite, context.RequestAborted);
        if (Status is { } own)
        {
            response.StatusCode = own;
            return;
        }

        using var onward = new HttpRequestMessage(HttpMethod.Parse(request.Method), target) { Content = new StreamContent(request.Body) };
        onward.Headers.TryAddWithoutValidation("Authorization", request.Headers.Authorization.ToArray());
        onward.Content.Headers.TryAddWithoutValidation("Content-Type", request.Headers.ContentType.ToArray());
        using var answer = await _onward.SendAsync(onward);
        (response.StatusCode, response.ContentType) = ((int)answer.StatusCode, answer.Content.Headers.ContentType?.ToString());
        if (await answer.Content.ReadAsByteArrayAsync() is [_, ..] body) await response.Body.WriteAsync(body);
    }
}
