using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OrleansKv.Silo;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>Nodes as processes, N=3, R=2, W=2, with synced log stores; requests go to all their front doors.</summary>
/// <param name="data">Where their stores and logs are.</param>
/// <param name="tool">The tool's assembly, which runs without tuning. Null runs nodes as <c>kv cluster</c> does.</param>
/// <param name="size">How many nodes.</param>
internal sealed class KvNodes(DirectoryInfo data, string? tool = null, int size = Peer.Nodes) : Peer("OrleansKv", size)
{
    public const string Bucket = "bench", RedisBucket = "redis-0";
    private int _reads;

    /// <summary>Whether the load goes to the nodes' Redis listeners.</summary>
    public bool SpeaksResp { get; init; }

    /// <summary>Opens those listeners although the load goes to HTTP.</summary>
    public bool AlsoSpeaksResp { get; init; }

    /// <summary>Changes each node's environment before it starts.</summary>
    public Action<Dictionary<string, string>>? Adjust { get; init; }

    public override IPEndPoint[] Doors => SpeaksResp ? RedisDoors : base.Doors;

    public IPEndPoint[] RedisDoors => [.. Ports[(3 * Size)..].Select(static port => new IPEndPoint(IPAddress.Loopback, port))];

    public IEnumerable<Uri> Urls => base.Doors.Select(static door => new Uri($"http://{door}"));

    public Dictionary<string, string> Gateways =>
        Enumerable.Range(0, Size).ToDictionary(static node => $"node-{node + 1}", node => $"127.0.0.1:{Ports[(2 * Size) + node]}");

    /// <summary>How long it took until all were ready.</summary>
    public TimeSpan StartTime { get; private set; }

    private static string Silo =>
        Environment.GetEnvironmentVariable("KV_SILO") is { Length: > 0 } compiled ? compiled : typeof(KvCommandLine).Assembly.Location;

    /// <summary>Starts them on what a directory has of them.</summary>
    public static async Task<KvNodes> StartAsync(DirectoryInfo data, CancellationToken cancellationToken)
    {
        var (started, nodes) = (Stopwatch.GetTimestamp(), new KvNodes(data));
        try
        {
            await nodes.StartAsync(cancellationToken);
            nodes.StartTime = Stopwatch.GetElapsedTime(started);
            return nodes;
        }
        catch
        {
            await nodes.DisposeAsync();
            throw;
        }
    }

    public override Wire NewWire() => SpeaksResp ? new RedisWire(waits: false) : new HttpWire(Bucket);

    /// <summary>Sets properties of a bucket, given as JSON members, and waits until every node shows them.</summary>
    public async Task ConfigureAsync(string bucket, string members, CancellationToken cancellationToken)
    {
        using var http = NewHttp();
        await Servers[0].AwaitAsync(SetsAsync, cancellationToken);
        foreach (var (node, server) in Servers.Index()) await server.AwaitAsync(() => ShowsAsync(node), cancellationToken);

        async Task<bool> SetsAsync()
        {
            using var body = new StringContent($"{{{members}}}", Encoding.UTF8, "application/json");
            using var answer = await http.PutAsync($"{Url(0)}/v1/buckets/{bucket}", body, cancellationToken);
            return (int)answer.StatusCode < 500 && answer.EnsureSuccessStatusCode().IsSuccessStatusCode;
        }

        async Task<bool> ShowsAsync(int node)
        {
            var shown = await http.GetStringAsync($"{Url(node)}/v1/buckets/{bucket}", cancellationToken);
            return members.Split(',').All(shown.Contains);
        }
    }

    /// <summary>Writes values of so many bytes to the keys 0, 1, 2 and so on.</summary>
    public Task<LoadReport> PutAsync(string bucket, int valueBytes, int connections, TimeSpan time, int most = int.MaxValue) =>
        new SocketLoad(Doors, () => new HttpWire(bucket, valueBytes), Workload.NewKeys(Operation.Put)).RunAsync(connections, time, most);

    /// <summary>Reads keys in an order that no disk could foresee, and no cache: each time another.</summary>
    public Task<LoadReport> GetAsync(string bucket, int keys, int connections, TimeSpan time) =>
        new SocketLoad(Doors, () => new HttpWire(bucket), Workload.Uniform(Operation.Read, keys, ++_reads)).RunAsync(connections, time);

    /// <summary>For each node, those of the keys 0, 1, 2 and so on of which it is the first home replica.</summary>
    public async Task<int[][]> KeysByFirstReplicaAsync(string bucket, int keys, CancellationToken cancellationToken)
    {
        using var http = NewHttp();
        var ranges = JsonNode.Parse(await http.GetStringAsync($"{Url(0)}/v1/cluster/ring", cancellationToken))!["ranges"]!.AsArray();
        var byNode = Enumerable.Range(0, keys)
            .ToLookup(key => (string?)ranges[KeySpace.RangeOf(bucket, $"{key}", ranges.Count)]!["preferenceList"]![0]);
        return [.. Enumerable.Range(1, Size).Select(node => byNode[$"node-{node}"].ToArray())];
    }

    /// <summary>Ends them in order.</summary>
    public Task StopAsync() => Task.WhenAll(Servers.Select(static server => server.StopAsync()));

    protected override ServerProcess Start(int node)
    {
        var name = $"node-{node + 1}";
        var settings = new Dictionary<string, string>
        {
            ["Kv__Members"] = string.Join(',', Enumerable.Range(1, Size).Select(static member => $"node-{member}")),
            ["Kv__Node__Name"] = name,
            ["Kv__Node__SiloPort"] = $"{Ports[Size + node]}",
            ["Kv__Node__GatewayPort"] = $"{Ports[(2 * Size) + node]}",
            ["Kv__Clustering__Seeds"] = string.Join(',', Ports[Size..(2 * Size)].Select(static port => $"127.0.0.1:{port}")),
            ["Kv__Store__Directory"] = Path.Combine(data.FullName, name),
            ["ASPNETCORE_URLS"] = Url(node),
        };
        if (SpeaksResp || AlsoSpeaksResp) settings["Kv__Redis__Port"] = $"{RedisDoors[node].Port}";
        if (tool is null)
        {
            (settings["DOTNET_gcServer"], settings["DOTNET_GCgen0size"]) = ("0", "0x2000000");
            settings["DOTNET_PROCESSOR_COUNT"] = $"{(Environment.ProcessorCount + Size - 1) / Size}";
        }

        Adjust?.Invoke(settings);
        return ServerProcess.Start(Path.Combine(data.FullName, $"{name}.log"), ["dotnet", tool ?? Silo, "serve"], settings);
    }

    protected override Task<bool> IsReadyAsync(int node, CancellationToken cancellationToken) =>
        AnswersAsync($"{Url(node)}/health/ready", cancellationToken);
}
