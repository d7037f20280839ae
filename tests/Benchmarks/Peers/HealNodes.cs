using System.Net;
using OrleansKv.Commands.Processes;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>Three founders and a spare, each a <c>kv serve</c> of the packed tool.</summary>
internal sealed class HealNodes(DirectoryInfo data, string tool, CancellationToken token) : IAsyncDisposable
{
    private const int Count = Peer.Nodes + 1;

    private readonly int[] _ports = ServerProcess.FreePorts(3 * Count);
    private readonly ServerProcess?[] _servers = new ServerProcess[Count];

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public IPEndPoint Door(int node) => new(IPAddress.Loopback, _ports[node]);

    public Task StartAsync(int node)
    {
        var server = _servers[node] = ServerProcess.Start($"{StoreOf(node)}.log", ["dotnet", tool, "serve"], new Dictionary<string, string>
        {
            ["Kv__Members"] = string.Join(',', Enumerable.Range(0, Peer.Nodes).Select(NameOf)),
            ["Kv__Node__Name"] = NameOf(node),
            ["Kv__Node__SiloPort"] = $"{_ports[Count + node]}",
            ["Kv__Node__GatewayPort"] = $"{_ports[(2 * Count) + node]}",
            ["Kv__Clustering__Seeds"] = string.Join(',', _ports.Skip(Count).Take(Peer.Nodes).Select(static port => $"127.0.0.1:{port}")),
            ["Kv__Store__Directory"] = StoreOf(node),
            ["ASPNETCORE_URLS"] = $"http://{Door(node)}",
        });
        return server.AwaitAsync(() => Peer.AnswersAsync($"http://{Door(node)}/health/ready", token), token);
    }

    /// <summary>Stops a node, and deletes its data.</summary>
    public async Task WipeAsync(int node)
    {
        await using var server = _servers[node]!;
        _servers[node] = null;
        await server.StopAsync();
        Directory.Delete(StoreOf(node), recursive: true);
    }

    public async Task RunToolAsync(params string[] arguments)
    {
        var (code, said) = await Programs.RunAsync(Programs.Piped("dotnet", [tool, .. arguments, "--url", $"http://{Door(0)}"]), token);
        if (code != 0) throw new InvalidOperationException($"kv {arguments[0]} ended with {code}: {said}");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers.OfType<ServerProcess>()) await server.DisposeAsync();
        Http.Dispose();
    }

    private static string NameOf(int node) => $"node-{node + 1}";

    private string StoreOf(int node) => Path.Combine(data.FullName, NameOf(node));
}
