using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace OrleansKv.Topology.Membership;

/// <summary>The URL at which this node tells clients to find its HTTP API. Gossip carries it to the others. Safe on any thread.</summary>
internal sealed class AdvertisedUrl(Uri? configured)
{
    /// <summary>It is in every record of the node that is gossiped.</summary>
    private const int MaxLength = 300;

    private volatile string? _text = configured?.AbsoluteUri.TrimEnd('/');

    /// <summary>Null while there is none.</summary>
    public string? Text => _text;

    /// <summary>Takes a URL that is known only once the server listens. A configured one stays.</summary>
    public void Offer(Uri? url) => _text ??= url?.AbsoluteUri.TrimEnd('/');

    /// <summary>Tells a node from all others, also from one of the same name in another cluster. Anybody may see it.</summary>
    public static string? IdOf(string? cluster, string node) =>
        cluster is null ? null : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{cluster}\n{node}")).AsSpan(0, 8));

    public static bool IsWildcard(string host) =>
        IPAddress.TryParse(host, out var address) && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));

    /// <exception cref="ArgumentException">Clients could not use it. The message leaves it out, because it may hold a password.</exception>
    public static void Check(Uri? url, string setting)
    {
        if (url is not { IsAbsoluteUri: true, Scheme: "http" or "https", Port: > 0, UserInfo: "", Query: "", Fragment: "" }
            || url.AbsoluteUri.Length > MaxLength)
        {
            throw new ArgumentException(
                $"{setting} must be a URL such as https://node-1.example:8080, of up to {MaxLength} characters, with no query or user.");
        }

        if (IsWildcard(url.Host))
            throw new ArgumentException($"{setting} has the host {url.Host}, to which nobody can connect. Use an address of this machine.");
    }
}
