using System.Diagnostics;
using System.Diagnostics.Tracing;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Diagnostics.NETCore.Client;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Soak;

/// <summary>Three <c>kv serve</c> with default settings and Redis listeners, whose use of the machine can be sampled.</summary>
internal sealed partial class SampledNodes(DirectoryInfo data, string tool, int? heapMiB = null) : Peer("OrleansKv")
{
    /// <summary>The runtime's event keyword that makes it collect the whole heap.</summary>
    private const long HeapCollect = 0x800000;
    private const int LogLines = 30;
    private const string SickEvent = "CheckupGrain[1430]";

    private static readonly TimeSpan SampleTimeout = TimeSpan.FromSeconds(20);

    /// <summary>One for each start, so that a restart hides no warning.</summary>
    private readonly List<(int Node, string Path)> _logs = [];

    public IPEndPoint[] RedisDoors => [.. Ports[(3 * Nodes)..].Select(static port => new IPEndPoint(IPAddress.Loopback, port))];

    public Uri[] Urls => [.. Doors.Select(static door => new Uri($"http://{door}"))];

    public int[] Dead => [.. Enumerable.Range(0, Nodes).Where(node => !File.Exists($"/proc/{Servers[node].Id}/fd/1"))];

    /// <summary>How often a node has called itself sick, by the logs.</summary>
    public int Alarms => _logs.Sum(static log => File.ReadLines(log.Path).Count(static line => line.Contains(SickEvent)));

    public static string NameOf(int node) => $"node-{node + 1}";

    public override Wire NewWire() => new HttpWire(KvNodes.Bucket);

    /// <summary>Sets properties of a bucket, given as JSON members, at every node, so that none has older ones cached.</summary>
    public async Task ConfigureAsync(string bucket, string members, CancellationToken token)
    {
        using var http = NewHttp();
        foreach (var (node, server) in Servers.Index()) await server.AwaitAsync(() => SetsAsync(node), token);

        async Task<bool> SetsAsync(int node)
        {
            using var body = new StringContent($"{{{members}}}", Encoding.UTF8, "application/json");
            using var answer = await http.PutAsync($"{Url(node)}/v1/buckets/{bucket}", body, token);
            return (int)answer.StatusCode < 500 && answer.EnsureSuccessStatusCode().IsSuccessStatusCode;
        }
    }

    /// <summary>Samples all nodes, one after the other. If one does not answer, it prints why and returns null.</summary>
    /// <param name="collects">Whether each node collects its garbage first.</param>
    public async Task<NodeSample[]?> TrySampleAsync(bool collects, CancellationToken token)
    {
        var samples = new List<NodeSample>();
        try
        {
            while (samples.Count < Nodes) samples.Add(await SampleAsync(samples.Count, collects, token).WaitAsync(SampleTimeout, token));
            return [.. samples];
        }
        catch (Exception exception) when (!token.IsCancellationRequested)
        {
            Console.WriteLine($"{NameOf(samples.Count)} gave no sample: {exception.Message}");
            return null;
        }
    }

    /// <summary>Prints the warnings and errors of all logs, and the last lines of each node that has died.</summary>
    public void PrintLogs()
    {
        var warnings = new Tally();
        foreach (var (node, path) in _logs)
            foreach (Match line in Warning().Matches(File.ReadAllText(path)))
                warnings.Add(line.Groups["event"].Value, $"{NameOf(node)}: {line.Groups["text"].Value}");
        warnings.Print("Warnings and errors in the nodes' logs");
        foreach (var node in Dead)
        {
            var lines = File.ReadLines(_logs.FindLast(log => log.Node == node).Path).TakeLast(LogLines);
            Console.WriteLine($"{NameOf(node)} has died:\n{string.Join('\n', lines)}");
        }
    }

    protected override ServerProcess Start(int node)
    {
        var settings = new Dictionary<string, string>
        {
            ["Kv__Members"] = string.Join(',', Enumerable.Range(0, Nodes).Select(NameOf)),
            ["Kv__Node__Name"] = NameOf(node),
            ["Kv__Node__SiloPort"] = $"{Ports[Nodes + node]}",
            ["Kv__Node__GatewayPort"] = $"{Ports[(2 * Nodes) + node]}",
            ["Kv__Clustering__Seeds"] = string.Join(',', Ports[Nodes..(2 * Nodes)].Select(static port => $"127.0.0.1:{port}")),
            ["Kv__Store__Directory"] = StoreOf(node),
            ["Kv__Redis__Port"] = $"{RedisDoors[node].Port}",
            ["ASPNETCORE_URLS"] = Url(node),
        };
        if (heapMiB is { } limit) settings["DOTNET_GCHeapHardLimit"] = $"{(long)limit << 20:x}";
        _logs.Add((node, $"{StoreOf(node)}.{_logs.Count}.log"));
        return ServerProcess.Start(_logs[^1].Path, ["dotnet", tool, "serve"], settings);
    }

    protected override Task<bool> IsReadyAsync(int node, CancellationToken cancellationToken) =>
        AnswersAsync($"{Url(node)}/health/ready", cancellationToken);

    [GeneratedRegex(@"\b(?<event>(warn|fail|crit): \S+)\s+(?<text>.*(\n +\S*Exception.*)?)")]
    private static partial Regex Warning();

    private string StoreOf(int node) => Path.Combine(data.FullName, NameOf(node));

    private async Task<NodeSample> SampleAsync(int node, bool collects, CancellationToken token)
    {
        using var process = Process.GetProcessById(Servers[node].Id);
        var (resident, handles) = (process.WorkingSet64 / NodeSample.MiB, process.HandleCount + process.Threads.Count);
        if (collects)
        {
            var collect = new EventPipeProvider("Microsoft-Windows-DotNETRuntime", EventLevel.Informational, HeapCollect);
            using var session = await new DiagnosticsClient(process.Id)
                .StartEventPipeSessionAsync(collect, requestRundown: false, circularBufferMB: 1, token);
            await Task.WhenAll(session.EventStream.CopyToAsync(Stream.Null, token), session.StopAsync(token));
        }

        using var http = NewHttp();
        var metrics = (await http.GetStringAsync($"{Url(node)}/metrics", token)).Split('\n');
        // Compaction may remove a file meanwhile. Exists and Length come from one look at it.
        var disk = Directory.GetFiles(StoreOf(node), "*", SearchOption.AllDirectories)
            .Sum(static path => new FileInfo(path) is { Exists: true } file ? file.Length : 0) / NodeSample.MiB;
        var journal = Size("kv_changes_journal_size_bytes");
        return new(Size("kv_memory_used_bytes"), resident, disk, Size("kv_store_live_bytes") - journal, journal, handles)
        {
            IndexCache = Math.Min(Size("kv_memory_index_used_bytes"), Size("kv_memory_index_limit_bytes")),
        };

        double Size(string name) => Array.Find(metrics, line => line.StartsWith(name + '{', StringComparison.Ordinal)) is { } found
            ? double.Parse(found.AsSpan(found.LastIndexOf(' ')), CultureInfo.InvariantCulture) / NodeSample.MiB
            : throw new InvalidOperationException($"It has no metric {name}.");
    }
}
