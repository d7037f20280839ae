using System.Diagnostics.Tracing;
using System.Globalization;
using Microsoft.Diagnostics.NETCore.Client;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Size;

/// <summary>One of three <c>kv serve</c> with a heap limit and no other tuning. It keeps its ports over restarts.</summary>
internal sealed class SizedNode(DirectoryInfo data, int index, int[] ports, long heapBytes, CancellationToken cancellationToken)
    : IAsyncDisposable
{
    public const int Count = 3;

    /// <summary>The runtime's event keyword that makes it collect the whole heap.</summary>
    private const long HeapCollect = 0x800000;

    private ServerProcess? _process;

    public static string Tool => Environment.GetEnvironmentVariable("KV_TOOL")
        ?? throw new InvalidOperationException("KV_TOOL must name kv.dll. `./kv bench` sets it.");

    public string Name => $"node-{index + 1}";

    public DirectoryInfo Store => new(Path.Combine(data.FullName, Name));

    public HttpClient Http { get; } = new() { BaseAddress = new Uri($"http://127.0.0.1:{ports[index]}") };

    public ServerProcess Process => _process ?? throw new InvalidOperationException($"{Name} does not run.");

    public static long BytesIn(DirectoryInfo directory) =>
        directory.EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Length);

    public static async Task<bool> IsReadyAsync(HttpClient http, CancellationToken cancellationToken)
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

    public Task StartAsync()
    {
        _process = ServerProcess.Start($"{Store.FullName}.log", ["dotnet", Tool, "serve"], new Dictionary<string, string>
        {
            ["Kv__Members"] = "node-1,node-2,node-3",
            ["Kv__Node__Name"] = Name,
            ["Kv__Node__SiloPort"] = $"{ports[Count + index]}",
            ["Kv__Node__GatewayPort"] = $"{ports[(2 * Count) + index]}",
            ["Kv__Clustering__Seeds"] = string.Join(',', ports[Count..(2 * Count)].Select(static port => $"127.0.0.1:{port}")),
            ["Kv__Store__Directory"] = Store.FullName,
            ["ASPNETCORE_URLS"] = $"{Http.BaseAddress}",
            ["DOTNET_GCHeapHardLimit"] = $"{heapBytes:x}",
        });
        return _process.AwaitAsync(() => IsReadyAsync(Http, cancellationToken), cancellationToken);
    }

    /// <summary>Waits until the node has compared every range with both others, and repaired the differences.</summary>
    public async Task AwaitRepairedAsync()
    {
        while (await MetricAsync("kv_antientropy_outofdate") != 0) await Task.Delay(TimeSpan.FromSeconds(0.5), cancellationToken);
    }

    /// <summary>Not a number until the node shows the metric.</summary>
    public async Task<double> MetricAsync(string name)
    {
        var lines = (await Http.GetStringAsync("/metrics", cancellationToken)).Split('\n');
        var found = Array.Find(lines, line => line.StartsWith(name + '{', StringComparison.Ordinal));
        return found is null ? double.NaN : double.Parse(found.AsSpan(found.LastIndexOf(' ')), CultureInfo.InvariantCulture);
    }

    public async Task<double> LiveHeapAsync()
    {
        var collect = new EventPipeProvider("Microsoft-Windows-DotNETRuntime", EventLevel.Informational, HeapCollect);
        using var session = await new DiagnosticsClient(Process.Id)
            .StartEventPipeSessionAsync(collect, requestRundown: false, token: cancellationToken);
        await Task.WhenAll(session.EventStream.CopyToAsync(Stream.Null, cancellationToken), session.StopAsync(cancellationToken));
        return await MetricAsync("kv_memory_used_bytes");
    }

    public async Task StopAsync()
    {
        await Process.StopAsync();
        await KillAsync();
    }

    public async Task KillAsync()
    {
        if (_process is not null) await _process.DisposeAsync();
        _process = null;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Http.Dispose();
    }
}
