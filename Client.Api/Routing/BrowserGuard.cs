using System.Net;
using Microsoft.Extensions.Primitives;
using OrleansKv.Access;
using OrleansKv.Client.Api.Access;

namespace OrleansKv.Client.Api.Routing;

/// <summary>Keeps web pages from using a visitor's browser against the store: request forgery, DNS rebinding and stored scripts.</summary>
/// <param name="options">Has the allowed origins.</param>
/// <param name="answers">Tells whether access keys are in force.</param>
/// <param name="allowedHosts">The setting <c>AllowedHosts</c>; null in another application, which checks host names itself.</param>
internal sealed class BrowserGuard(ApiOptions options, AccessAnswers answers, string? allowedHosts = null)
{
    private const string FetchSite = "Sec-Fetch-Site";

    private static readonly StringSegment[] LoopbackNames = ["localhost", "localhost.", "*.localhost"];

    private readonly string[] _origins = Split(options.AllowedOrigins);
    private readonly StringSegment[]? _hosts = allowedHosts is null ? null : [.. Split(allowedHosts)];

    /// <summary>The entries of a setting that separates them with semicolons.</summary>
    public static string[] Split(string? list) =>
        list?.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];

    /// <summary>Marks a response that has users' data, so that browsers run no script in it.</summary>
    public static void Sandbox(HttpResponse response)
    {
        var headers = response.Headers;
        headers.ContentSecurityPolicy = StringValues.Concat(headers.ContentSecurityPolicy, "sandbox");
        headers.XContentTypeOptions = "nosniff";
    }

    /// <summary>
    /// Over plain HTTP a browser's GET has neither <c>Sec-Fetch-Site</c> nor <c>Origin</c>, so the user agent counts too.
    /// <c>Sec-Fetch-Mode</c> does not: Node.js sends it.
    /// </summary>
    public static bool IsBrowser(IHeaderDictionary headers) =>
        headers.Origin.Count > 0 || headers.ContainsKey(FetchSite)
        || (headers.UserAgent is [{ } agent, ..] && agent.StartsWith("Mozilla/", StringComparison.Ordinal)
            && !agent.Contains("PowerShell/", StringComparison.Ordinal));

    /// <summary>Why a browser's request is refused; null if it may run.</summary>
    public async ValueTask<string?> FindRefusalAsync(HttpContext context)
    {
        var request = context.Request;
        if (HasForeignHost(context)
            && (_hosts is [_, ..] || (await answers.FindAsync(null, context.RequestAborted)).State != AccessState.On))
        {
            return $"Browsers may not use this server under the name '{request.Host.Host}'. "
                + "Use localhost, or add the name to the setting AllowedHosts.";
        }
        return IsCrossOriginChange(request)
            ? "This is a cross-site request: a page of another origin may not change anything. "
                + "To trust the page, add its origin to Kv:Api:AllowedOrigins (ApiOptions.AllowedOrigins)."
            : null;
    }

    /// <summary>Only on loopback do we know the server's rightful names.</summary>
    private bool HasForeignHost(HttpContext context)
    {
        if (_hosts is null || context.Connection.LocalIpAddress is not { } local || !IPAddress.IsLoopback(local))
            return false;
        var host = context.Request.Host.Host;
        return !(IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address))
            && !HostString.MatchesAny(host, LoopbackNames) && !HostString.MatchesAny(host, _hosts);
    }

    private bool IsCrossOriginChange(HttpRequest request)
    {
        var origin = request.Headers.Origin.ToString();
        if (request.Method is "GET" or "HEAD" or "OPTIONS" || _origins.Contains(origin, StringComparer.OrdinalIgnoreCase))
            return false;
        // "same-site" is refused too: every other port of localhost is the same site.
        if (request.Headers.TryGetValue(FetchSite, out var site))
            return site != "same-origin" && site != "none";
        // The scheme is not compared: a proxy may have ended TLS.
        return origin.Length > 0 && !origin.EndsWith($"://{request.Headers.Host}", StringComparison.OrdinalIgnoreCase);
    }
}
