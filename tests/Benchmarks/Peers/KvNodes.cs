using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using OrleansKv.Benchmarks.Http;
using OrleansKv.Silo;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>Three nodes as processes, N=3, R=2, W=2, with synced log stores; requests go to all three front doors.</summary>
internal sealed class KvNodes : IAsyncDisposable
{
    private const int Nodes = 3;
    private readonly IPEndPoint[] _doors;
    private readonly List<ServerProcess> _servers = [];
    private int _reads;

    private KvNodes(IEnumerable<int> ports) => _doors = [.. ports.Select(static port => new IPEndPoint(IPAddress.Loopback, port))];

    public IReadOnlyList<ServerProcess> Servers => _servers;

    /// <summary>Where they listen.</summary>
    public IEnumerable<Uri> Urls => _doors.Select(static door => new Uri($"http://{door}"));

    /// <summary>How long it took until all were ready.</summary>
    public TimeSpan StartTime { get; private set; }

    /// <summary>Starts them on what a directory has of them.</summary>
    public static async Task<KvNodes> StartAsync(DirectoryInfo data, CancellationToken cancellationToken)
    {
        var started = Stopwatch.GetTimestamp();
        var ports = ServerProcess.FreePorts(3 * Nodes);
        var nodes = new KvNodes(ports.Take(Nodes));
        try
        {
            for (var i = 0; i < Nodes; i++) nodes._servers.Add(StartNode(data, i, ports));
            for (var i = 0; i < Nodes; i++)
            {
                using var http = new HttpClient { BaseAddress = new Uri($"http://{nodes._doors[i]}") };
                await nodes._servers[i].AwaitAsync(() => IsReadyAsync(http, cancellationToken), cancellationToken);
            }

            nodes.StartTime = Stopwatch.GetElapsedTime(started);
            return nodes;
        }
        catch
        {
            await nodes.DisposeAsync();
            throw;
        }
    }

    /// <summary>Writes values of so many bytes to the keys 0, 1, 2 and so on.</summary>
    public Task<LoadReport> PutAsync(string bucket, int valueBytes, int connections, TimeSpan time, int most = int.MaxValue)
    {
        byte[] tail = [.. Encoding.ASCII.GetBytes($"Content-Type: text/plain\r\nContent-Length: {valueBytes}\r\n\r\n"), .. PeerValues.Value.AsSpan(0, valueBytes)];
        return new SocketLoad(_doors, i => [.. Head("PUT", bucket, i), .. tail], Read).RunAsync(connections, time, most);
    }

    /// <summary>Has <c>wrk</c> send requests, a third of the connections to each front door.</summary>
    /// <param name="next">An expression in Lua for the next request, from <c>door</c>, the door's number, and <c>n</c>, that of the request there.</param>
    /// <param name="connections">How many connections there are; three must go into it.</param>
    /// <param name="time">How long it takes.</param>
    public async Task<LoadReport> RunAsync(string next, int connections, TimeSpan time)
    {
        var script = $$"""
            local ports, doors, n = { {{string.Join(',', _doors.Select(static door => $"'{Text(door.Port)}'"))}} }, 0, 0
            function setup(thread)
              doors = doors + 1
              thread.addr = wrk.lookup('127.0.0.1', ports[doors])[1]
              thread:set('door', doors)
            end
            function request()
              n = n + 1
              return {{next}}
            end
            """;
        return LoadReport.Of(await WrkRun.RunAsync(Urls.First().ToString(), script, connections, time, _doors.Length));
    }

    /// <summary>Reads keys in an order that no disk could foresee, and no cache: each time another.</summary>
    public Task<LoadReport> GetAsync(string bucket, int keys, int connections, TimeSpan time)
    {
        var random = new Random(++_reads);
        return new SocketLoad(_doors, _ => [.. Head("GET", bucket, random.Next(keys)), .. "\r\n"u8], Read).RunAsync(connections, time);
    }

    /// <summary>Ends them in order.</summary>
    public Task StopAsync() => Task.WhenAll(_servers.Select(static server => server.StopAsync()));

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers) await server.DisposeAsync();
    }

    private static ServerProcess StartNode(DirectoryInfo data, int node, int[] ports)
    {
        var name = $"node-{node + 1}";
        return ServerProcess.Start(Path.Combine(data.FullName, $"{name}.log"), ["dotnet", Program, "serve"], new Dictionary<string, string>
        {
            ["Kv__Members"] = string.Join(',', Enumerable.Range(1, Nodes).Select(static member => $"node-{member}")),
            ["Kv__Node__Name"] = name,
            ["Kv__Node__SiloPort"] = Text(ports[Nodes + node]),
            ["Kv__Node__GatewayPort"] = Text(ports[(2 * Nodes) + node]),
            ["Kv__Clustering__Seeds"] = string.Join(',', ports[Nodes..(2 * Nodes)].Select(static port => $"127.0.0.1:{Text(port)}")),
            ["Kv__Store__Directory"] = Path.Combine(data.FullName, name),
            ["ASPNETCORE_URLS"] = $"http://127.0.0.1:{Text(ports[node])}",
            ["Logging__LogLevel__Default"] = "Warning",
            // As `kv cluster` has them, for several nodes on few cores.
            ["DOTNET_gcServer"] = "0",
            ["DOTNET_GCgen0size"] = "0x2000000",
            ["DOTNET_PROCESSOR_COUNT"] = Text((Environment.ProcessorCount + Nodes - 1) / Nodes),
        });
    }

    /// <summary>The program as <c>kv cluster</c> runs it, where that has built it.</summary>
    private static string Program => Environment.GetEnvironmentVariable("KV_SILO") is { Length: > 0 } compiled ? compiled : typeof(KvCommandLine).Assembly.Location;

    private static async Task<bool> IsReadyAsync(HttpClient http, CancellationToken cancellationToken)
    {
        try
        {
            using var answer = await http.GetAsync("/health/ready", cancellationToken);
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private static byte[] Head(string method, string bucket, int key) => Encoding.ASCII.GetBytes($"{method} /v1/buckets/{bucket}/keys/{key} HTTP/1.1\r\nHost: localhost\r\n");

    /// <summary>Whole when its body has the length that its header tells.</summary>
    private static Answer Read(ReadOnlySpan<byte> received)
    {
        var head = received.IndexOf("\r\n\r\n"u8);
        if (head < 0) return Answer.Partial;
        var length = 0;
        var field = received[..head].IndexOf("Content-Length: "u8);
        if (field >= 0 && !System.Buffers.Text.Utf8Parser.TryParse(received[(field + "Content-Length: ".Length)..], out length, out _)) throw new FormatException("This is no length.");
        if (received.Length < head + 4 + length) return Answer.Partial;
        return received["HTTP/1.1 ".Length] == '2' ? Answer.Whole : Answer.Refused;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
