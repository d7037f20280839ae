using OrleansKv.Topology.Membership;

namespace OrleansKv.Node.Serve;

/// <summary>Finds the URL that a node advertises: the configured one, or one that it listens at.</summary>
internal static class NodeUrl
{
    /// <summary>The value of the setting with which a node advertises nothing.</summary>
    public const string None = "none";

    /// <summary>Null if the setting names no URL.</summary>
    /// <exception cref="ArgumentException">It cannot be used.</exception>
    public static Uri? Configured(NodeSettings node)
    {
        if (string.IsNullOrEmpty(node.AdvertisedUrl) || node.AdvertisedUrl.Equals(None, StringComparison.OrdinalIgnoreCase)) return null;
        var url = Uri.TryCreate(node.AdvertisedUrl, UriKind.Absolute, out var parsed) ? parsed : null;
        AdvertisedUrl.Check(url, "Kv:Node:AdvertisedUrl");
        return url;
    }

    /// <summary>Only a server that has started knows its addresses, whichever of Kestrel's settings gave them.</summary>
    public static void OfferOnStart(WebApplication app, NodeSettings node)
    {
        if (!string.IsNullOrEmpty(node.AdvertisedUrl)) return;
        app.Lifetime.ApplicationStarted.Register(
            () => app.Services.GetRequiredService<AdvertisedUrl>().Offer(Derive(app.Urls, node.AdvertisedAddress)));
    }

    /// <summary>Prefers what other machines reach, and then HTTPS. Loopback counts only for a node that is itself on loopback.</summary>
    public static Uri? Derive(IEnumerable<string> listening, string host)
    {
        var isLocal = new UriBuilder(Uri.UriSchemeHttp, host).Uri.IsLoopback;
        return listening.Select(BindingAddress.Parse)
            .Where(static at => at is { IsUnixPipe: false, IsNamedPipe: false })
            .Select(at => new UriBuilder(at.Scheme, AdvertisedUrl.IsWildcard(at.Host) ? host : at.Host, at.Port).Uri)
            .Where(url => isLocal || !url.IsLoopback)
            .OrderBy(static url => url.IsLoopback).ThenBy(static url => url.Scheme != Uri.UriSchemeHttps)
            .FirstOrDefault();
    }
}
