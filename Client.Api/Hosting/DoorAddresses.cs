using System.Net;
using OrleansKv.Admission.Gate;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>Tells from the settings where the web server will listen, before it does.</summary>
internal static class DoorAddresses
{
    /// <exception cref="ArgumentException">An address cannot be used; the message names its setting.</exception>
    public static void Check(IConfiguration configuration)
    {
        foreach (var (setting, prefix, text) in InUse(configuration))
        {
            var expected = prefix.Length == 0 ? "an address such as http://127.0.0.1:8080" : "a port of 0 to 65535";
            if (!IsAddress(prefix + text)) throw new ArgumentException($"{setting} has '{text}'; it must be {expected}.");
        }
    }

    /// <summary>Describes the first address that other machines can reach; null if there is none.</summary>
    public static string? FindExposed(IConfiguration configuration) =>
        InUse(configuration).Where(static each => !IsLocal(each.Prefix + each.Text))
            .Select(static each => $"the HTTP address {each.Prefix}{each.Text} ({each.Setting})").FirstOrDefault();

    /// <summary>Kestrel takes its endpoints, or else the URLs, or else the ports. <c>preferHostingUrls</c> puts endpoints last.</summary>
    private static List<(string Setting, string Prefix, string Text)> InUse(IConfiguration configuration)
    {
        var endpoints = configuration.GetSection("Kestrel:Endpoints").GetChildren().Select(static each => each.GetSection("Url"))
            .SelectMany(static url => Split(url, "")).ToList();
        var hosting = Split(configuration.GetSection("urls"), "").ToList();
        if (hosting.Count == 0)
        {
            hosting.AddRange(Split(configuration.GetSection("http_ports"), "http://*:"));
            hosting.AddRange(Split(configuration.GetSection("https_ports"), "https://*:"));
        }

        var prefersHosting = hosting.Count > 0 && configuration["preferHostingUrls"]?.ToUpperInvariant() is "TRUE" or "1";
        return prefersHosting || endpoints.Count == 0 ? hosting : endpoints;

        static IEnumerable<(string, string, string)> Split(IConfigurationSection setting, string prefix) =>
            (setting.Value ?? "").Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(text => (setting.Path, prefix, text));
    }

    /// <summary>Kestrel resolves no name. For any but localhost it listens on all interfaces.</summary>
    private static bool IsLocal(string text) =>
        IsAddress(text) && BindingAddress.Parse(text) is var address
        && (address.IsUnixPipe || address.IsNamedPipe || $".{address.Host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            || (IPAddress.TryParse(address.Host, out var ip) && ProtectedMode.IsLoopback(ip)));

    private static bool IsAddress(string text)
    {
        try
        {
            var address = BindingAddress.Parse(text);
            if (address.Scheme.ToUpperInvariant() is not ("HTTP" or "HTTPS")) return false;
            if (address.IsUnixPipe || address.IsNamedPipe) return true;
            // Kestrel takes a mistyped port for a part of the host's name. It would then listen on all interfaces.
            var host = address.Host;
            var isName = !host.AsSpan().ContainsAny(": ,") && !host.All(static c => c is '.' or (>= '0' and <= '9'));
            if (!isName && !IPAddress.TryParse(host, out _)) return false;
            return address.Port is >= 0 and <= IPEndPoint.MaxPort;
        }
        catch (Exception exception) when (exception is FormatException or ArgumentOutOfRangeException)
        {
            return false;
        }
    }
}
