using System.Net;
using Microsoft.Extensions.ServiceDiscovery;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client.Routing;

/// <summary>
/// Resolves endpoints such as <c>https+http://kv</c> with .NET's service discovery, which caches and refreshes them. Its HTTP handler is
/// not used, because failover and ring-aware routing need to choose among the addresses.
/// </summary>
internal sealed class ServiceNames(ImmutableArray<Uri> endpoints, ServiceEndpointResolver resolver)
{
    /// <summary>Also true of <c>http://kv</c> and <c>http://_api.kv</c>, which stay host names if no such service is known.</summary>
    public static bool MayBeName(Uri url) =>
        IsName(url) || (url is { IsDefaultPort: true, IsLoopback: false } && (url.Host[0] == '_' || !url.Host.AsSpan().ContainsAny(".:")));

    /// <summary>Refuses service names that nothing would resolve. An application's own handler may.</summary>
    public static void Check(KvClientOptions options)
    {
        if (options is { Resolver: null, CreateHttpHandler: null } && options.Endpoints.FirstOrDefault(IsName) is { } name)
        {
            throw new ArgumentException(
                $"KvClientOptions.Endpoints has the service name '{name}'. Call services.AddServiceDiscovery(), and take the client from "
                + "dependency injection.");
        }
    }

    /// <summary>The current addresses: one at least.</summary>
    public async ValueTask<List<Uri>> ResolveAsync(CancellationToken cancellationToken)
    {
        var found = new List<Uri>();
        Exception? failure = null;
        foreach (var url in endpoints)
        {
            var before = found.Count;
            try
            {
                if (MayBeName(url))
                {
                    var source = await resolver.GetEndpointsAsync(url.GetLeftPart(UriPartial.Authority), cancellationToken);
                    found.AddRange(source.Endpoints.Select(endpoint => UrlOf(url, endpoint)));
                }
            }
            catch (Exception exception) when (exception is not (OperationCanceledException or ObjectDisposedException))
            {
                // Providers may throw anything. The other endpoints can still serve.
                failure = exception;
            }
            if (found.Count == before && !IsName(url)) found.Add(url);
        }
        return found.Count > 0
            ? found
            : throw KvErrors.NotSent($"Service discovery found no address for {string.Join(", ", endpoints)}.", failure);
    }

    private static bool IsName(Uri url) => url.Scheme.Contains('+', StringComparison.Ordinal);

    private static Uri UrlOf(Uri name, ServiceEndpoint found)
    {
        var scheme = name.Scheme.Split('+')[0];
        var url = found.EndPoint switch
        {
            DnsEndPoint host => new UriBuilder(scheme, host.Host, host.Port),
            IPEndPoint address => new UriBuilder(scheme, address.Address.ToString(), address.Port),
            var other => new UriBuilder(other.ToString()!),
        };
        if (url.Port == 0) url.Port = name.Port;
        url.Path = url.Path.TrimEnd('/') + name.AbsolutePath;
        return url.Uri;
    }
}
