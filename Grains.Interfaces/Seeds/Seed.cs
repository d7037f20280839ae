using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Seeds;

/// <summary>A place to ask for the addresses of nodes: <c>host[:port]</c>. Its name is resolved anew for each use.</summary>
internal sealed class Seed(string host, int port)
{
    public const int MaxSeeds = 64;

    /// <summary>A name may stand for all nodes of a large cluster. A few of them are enough.</summary>
    private const int MaxAddresses = 8;

    private readonly Lock _lock = new();
    private Task<IPAddress[]>? _lookup;

    public string Host => host;

    public int Port => port;

    /// <summary>Reads seeds with commas between them.</summary>
    /// <exception cref="ArgumentException">The text is not of that form; the message names <paramref name="setting"/>.</exception>
    public static Seed[] ParseAll(string? text, int defaultPort, string setting)
    {
        var seeds = (text ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return seeds.Length is >= 1 and <= MaxSeeds
            ? [.. seeds.Select(seed => Parse(seed, defaultPort, setting))]
            : throw new ArgumentException($"{setting} must name 1 to {MaxSeeds} nodes as host[:port], with commas between them.");
    }

    /// <exception cref="ArgumentException">The text is not <c>host[:port]</c>; the message names <paramref name="setting"/>.</exception>
    public static Seed Parse(string text, int defaultPort, string setting)
    {
        var (name, number) = (text, defaultPort);
        // An IPv6 address has colons of its own. It needs brackets before a port.
        var colon = text.LastIndexOf(':');
        if (colon > 0 && (text.IndexOf(':') == colon || text[colon - 1] == ']'))
        {
            name = text[..colon];
            number = ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var given) ? given : 0;
        }

        if (name is "0.0.0.0" or "::" or "[::]")
            throw new ArgumentException($"{setting} has '{text}', to which nobody can connect. That is for Kv:Node:BindAddress only.");
        return IsHost(name) && (number > 0 || name == text)
            ? new Seed(name.Trim('[', ']'), number)
            : throw new ArgumentException($"{setting} has '{text}'; it must be host[:port], such as 10.0.0.1, kv-1:11111 or [::1]:11111.");
    }

    /// <summary>The addresses that the seed has now. See <see cref="AddressWire.IsFailure"/> for what it throws.</summary>
    public async Task<IPEndPoint[]> ResolveAsync(CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out var given)) return [new IPEndPoint(given, port)];
        var addresses = await LookUpAsync().WaitAsync(cancellationToken);
        return [.. addresses.Shuffle().Take(MaxAddresses).Select(address => new IPEndPoint(address, port))];
    }

    public override string ToString() => host.Contains(':') ? $"[{host}]:{port}" : $"{host}:{port}";

    /// <summary>.NET reads "11111" and "10.0.1" as IPv4 addresses. Here they are typing errors.</summary>
    private static bool IsHost(string name) => IPAddress.TryParse(name, out var address)
        ? address.AddressFamily == AddressFamily.InterNetworkV6 || address.ToString() == name
        : name.Length <= 253 && name.Any(char.IsLetter) && Uri.CheckHostName(name) == UriHostNameType.Dns;

    /// <summary>
    /// A lookup blocks its thread for seconds while the name server is cut off, even an asynchronous one. So it gets a thread of its own,
    /// and only one runs at a time.
    /// </summary>
    private Task<IPAddress[]> LookUpAsync()
    {
        lock (_lock)
        {
            return _lookup is { IsCompleted: false } ? _lookup : _lookup = Task.Factory.StartNew(
                () => Dns.GetHostAddresses(host), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
    }
}
