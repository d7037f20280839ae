using System.Net;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Size;

/// <summary>The options of <c>bench size</c>.</summary>
internal sealed record SizeSettings(int Nodes, int ValueBytes, TimeSpan PhaseTime, int HeapMiB);

/// <summary>One to three nodes of a packed tool, each of which holds all keys.</summary>
internal sealed class SizedCluster(DirectoryInfo data, string tool, SizeSettings settings, CancellationToken token) : IAsyncDisposable
{
    private readonly List<SizedNode> _all = [];
    private readonly int[] _ports = ServerProcess.FreePorts(3 * settings.Nodes);
    private int _reads;

    public DirectoryInfo Data => data;

    public string Tool => tool;

    /// <summary>The founders.</summary>
    public SizedNode[] Nodes => [.. _all.Take(settings.Nodes)];

    public TimeSpan ProcessorTime => TimeSpan.FromTicks(Nodes.Sum(static node => node.Process.ProcessorTime.Ticks));

    public async Task StartAsync()
    {
        await Task.WhenAll(_ports.Chunk(3).Select(ports => Add(ports).StartAsync()));
        await Nodes[0].SendAsync(HttpMethod.Put, $"buckets/{BulkLoad.Bucket}", new { conflict = "lww" });
    }

    public SizedNode AddSpare() => Add(ServerProcess.FreePorts(3));

    /// <summary>Reads uniformly random keys, and others in each call.</summary>
    public Task<LoadReport> ReadAsync(int keys) => new SocketLoad(
        Array.ConvertAll(Nodes, static node => new IPEndPoint(IPAddress.Loopback, node.Port)),
        static () => new HttpWire(BulkLoad.Bucket) { NameOf = BulkLoad.KeyOf },
        Workload.Uniform(Operation.Read, keys, ++_reads)).RunAsync(PeerRow.Many, settings.PhaseTime).WaitAsync(token);

    public async Task<double> SumAsync(string metric) => (await Task.WhenAll(Nodes.Select(node => node.MetricAsync(metric)))).Sum();

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _all) await node.DisposeAsync();
    }

    private SizedNode Add(int[] ports)
    {
        var environment = new Dictionary<string, string>
        {
            ["Kv__Members"] = string.Join(',', Enumerable.Range(1, settings.Nodes).Select(static number => $"node-{number}")),
            ["Kv__Node__SiloPort"] = $"{ports[1]}",
            ["Kv__Node__GatewayPort"] = $"{ports[2]}",
            ["Kv__Clustering__Seeds"] = string.Join(',', _ports.Chunk(3).Select(static each => $"127.0.0.1:{each[1]}")),
        };
        if (settings.HeapMiB > 0) environment["DOTNET_GCHeapHardLimit"] = $"{(long)settings.HeapMiB << 20:x}";
        _all.Add(new SizedNode(new(Path.Combine(data.FullName, $"node-{_all.Count + 1}")), tool, ports[0], environment, token));
        return _all[^1];
    }
}
