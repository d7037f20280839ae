using System.Net;

namespace OrleansKv.Security;

/// <summary>
/// The way that HTTP requests take: direct, or through a proxy that an option names. The proxy of the environment or the system is never
/// used, because it was set up for other traffic and would see access keys and values.
/// </summary>
internal sealed class HttpRoute
{
    public static readonly HttpRoute Direct = new(null, null);

    /// <summary>Its address has no credentials, so neither have the messages of .NET.</summary>
    private readonly WebProxy? _proxy;

    private HttpRoute(WebProxy? proxy, string? setting) => (_proxy, Setting) = (proxy, setting);

    /// <summary>The option's value, to pass on. It may hold a password.</summary>
    public string? Setting { get; }

    /// <summary>For messages: names the proxy, with a space in front. Empty if there is none.</summary>
    public string Through => _proxy is null ? "" : $" through the proxy {Address}";

    private string? Address => _proxy?.Address!.GetLeftPart(UriPartial.Authority);

    /// <summary>Reads the value of an option.</summary>
    /// <param name="proxy">The proxy's URL; null or empty for none.</param>
    /// <param name="setting">The option's name, for the message.</param>
    /// <exception cref="ArgumentException">It is no such URL. The message leaves it out, because it may hold a password.</exception>
    public static HttpRoute Of(string? proxy, string setting)
    {
        if (string.IsNullOrEmpty(proxy)) return Direct;
        if (!Uri.TryCreate(proxy, UriKind.Absolute, out var url)
            || url is not { Scheme: "http" or "https", Host: not "", Port: > 0, AbsolutePath: "/", Query: "", Fragment: "" })
        {
            throw new ArgumentException(
                $"{setting} must be an http or https URL without a path, such as http://proxy:3128 or http://USER:PASSWORD@proxy:3128.");
        }

        var named = new WebProxy(new Uri(url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped)));
        if (url.UserInfo.Length > 0)
        {
            var parts = url.UserInfo.Split(':', 2).Select(Uri.UnescapeDataString).ToArray();
            named.Credentials = new NetworkCredential(parts[0], parts.ElementAtOrDefault(1));
        }

        return new(named, proxy);
    }

    /// <summary>Makes a new handler take this way, unless it names a proxy itself. Returns the handler to send with.</summary>
    /// <exception cref="InvalidOperationException">It would use the environment's proxy, and is in use already.</exception>
    public HttpMessageHandler Apply(HttpMessageHandler handler)
    {
        var last = handler;
        while (last is DelegatingHandler { InnerHandler: { } inner }) last = inner;
        if (last is SocketsHttpHandler { UseProxy: true, Proxy: null } sockets)
            (sockets.UseProxy, sockets.Proxy) = (_proxy is not null, _proxy);
        else if (last is HttpClientHandler { SupportsProxy: true, UseProxy: true, Proxy: null } client)
            (client.UseProxy, client.Proxy) = (_proxy is not null, _proxy);
        return _proxy is null ? handler : new ProxyFailures(Address!, handler);
    }

    /// <summary>The proxy without its credentials. Help texts show it as an option's default.</summary>
    public override string ToString() => Address ?? "none";

    /// <summary>Turns each failure on the way into an exception that names the proxy.</summary>
    private sealed class ProxyFailures(string proxy, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await ForwardAsync(request, cancellationToken).ConfigureAwait(false);
            var status = (int)response.StatusCode;
            // A proxy cannot answer inside a TLS tunnel, and the cluster's own refusals are JSON.
            var isFailure = status is 403 or 407 or >= 500 || (status is 401 or 404 or 405 && request.Method != HttpMethod.Head);
            if (!isFailure || (status != 407 && request.RequestUri!.Scheme == Uri.UriSchemeHttps)
                || response.Content.Headers.ContentType?.MediaType == "application/problem+json") return response;
            response.Dispose();
            // After a 5xx, the request may have reached the cluster.
            throw new HttpRequestException(
                status < 500 ? HttpRequestError.ProxyTunnelError : HttpRequestError.Unknown,
                $"The proxy {proxy} answered {status}{(status == 407 ? ": it needs a valid user and password in its URL" : "")}.");
        }

        private async Task<HttpResponseMessage> ForwardAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            }
            catch (HttpRequestException exception)
            {
                var error = exception.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                    ? HttpRequestError.ProxyTunnelError
                    : exception.HttpRequestError;
                throw new HttpRequestException(error, $"The request through the proxy {proxy} failed: {exception.Message}", exception);
            }
            catch (OperationCanceledException exception) when (!cancellationToken.IsCancellationRequested)
            {
                throw new HttpRequestException(
                    HttpRequestError.ProxyTunnelError, $"No connection was made in time through the proxy {proxy}.", exception);
            }
        }
    }
}
