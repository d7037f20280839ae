using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Size;

/// <summary>A <c>kv serve</c> that keeps its ports over restarts.</summary>
internal sealed class SizedNode(DirectoryInfo store, string tool, int port, Dictionary<string, string> settings, CancellationToken token)
    : IAsyncDisposable
{
    private const int MostTries = 40, MostWarnings = 5;

    private ServerProcess? _process;

    public string Name => store.Name;

    public int Port => port;

    public DirectoryInfo Store => store;

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://127.0.0.1:{port}") };

    public ServerProcess Process => _process ?? throw new InvalidOperationException($"{Name} does not run.");

    private string Log => $"{store.FullName}.log";

    /// <summary>Compaction may remove a file meanwhile. Exists and Length come from one look at it.</summary>
    public static long BytesIn(DirectoryInfo directory) => Directory.GetFiles(directory.FullName, "*", SearchOption.AllDirectories)
        .Sum(static path => new FileInfo(path) is { Exists: true } file ? file.Length : 0);

    public Task StartAsync()
    {
        _process = ServerProcess.Start(Log, ["dotnet", tool, "serve"], new Dictionary<string, string>(settings)
        {
            ["Kv__Node__Name"] = Name,
            ["Kv__Store__Directory"] = store.FullName,
            ["ASPNETCORE_URLS"] = $"{Http.BaseAddress}",
        });
        return _process.AwaitAsync(() => Peer.AnswersAsync($"{Http.BaseAddress}health/ready", token), token);
    }

    /// <summary>The kernel's high-water mark of the resident set since the last call.</summary>
    public long TakePeakBytes()
    {
        using var process = System.Diagnostics.Process.GetProcessById(Process.Id);
        var peak = process.PeakWorkingSet64;
        File.AppendAllText($"/proc/{Process.Id}/clear_refs", "5");
        return peak;
    }

    public async Task<double> MetricAsync(string name) => (await MetricsAsync(name))[0];

    /// <summary>The sum of each metric's series, from one scrape.</summary>
    public async Task<double[]> MetricsAsync(params string[] names)
    {
        var series = (await Http.GetStringAsync("/metrics", token)).Split('\n').ToLookup(static line => line.Split(['{', ' '], 2)[0]);
        return Array.ConvertAll(names, name => series.Contains(name)
            ? series[name].Sum(static line => double.Parse(line.AsSpan(line.LastIndexOf(' ')), CultureInfo.InvariantCulture))
            : double.NaN);
    }

    /// <summary>Calls the API, and again for a while if it refuses: nodes that have just started may not know each other yet.</summary>
    public async Task<JsonNode> SendAsync(HttpMethod method, string path, object? body = null)
    {
        for (var tries = 1; ; tries++)
        {
            using var request = new HttpRequestMessage(method, $"/v1/{path}");
            if (body is not null) request.Content = body is byte[] bytes ? new ByteArrayContent(bytes) : JsonContent.Create(body);
            using var response = await Http.SendAsync(request, token);
            var text = await response.Content.ReadAsStringAsync(token);
            if (response.IsSuccessStatusCode) return text.Length == 0 ? new JsonObject() : JsonNode.Parse(text)!;
            if (tries == MostTries) throw new InvalidOperationException($"{method} {path}: {text}");
            await Task.Delay(TimeSpan.FromSeconds(0.5), token);
        }
    }

    /// <summary>Kills it, and prints the last warnings and errors of its log.</summary>
    public async Task KillAsync()
    {
        if (_process is null) return;
        await _process.DisposeAsync();
        _process = null;
        string[] signs = ["warn: ", "fail: ", "crit: ", "Unhandled"];
        var lines = await File.ReadAllLinesAsync(Log, CancellationToken.None);
        foreach (var line in lines.Where(line => signs.Any(line.Contains)).TakeLast(MostWarnings))
            await Console.Error.WriteLineAsync($"{Name}: {line}");
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Http.Dispose();
    }
}
