using System.Net;
using System.Text.Json.Nodes;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Neighbors;

/// <summary>What the modest application has seen of its overwrites, reads and GETs.</summary>
internal sealed record Modest(LoadReport[] Kinds)
{
    /// <summary>A request that was sent again had failed, or taken a second.</summary>
    public long Errors => Kinds.Sum(static kind => kind.Errors + kind.Retries);

    public double P99 => Kinds.Max(static kind => kind.P99.TotalMilliseconds);

    public override string ToString() =>
        string.Join(" | ", Kinds.Select(static kind => $"{kind.P50.TotalMilliseconds:0} / {kind.P99.TotalMilliseconds:0}"));
}

/// <summary>Three nodes with default settings, the buckets of the greedy application, and a modest one beside it.</summary>
internal sealed class Neighborhood(DirectoryInfo data, string tool) : IAsyncDisposable
{
    public static readonly int[] AllNodes = [0, 1, 2];

    private const string Bucket = "modest", Lww = "\"conflict\":\"lww\"";

    /// <summary>Of each of its three kinds.</summary>
    private const int Rate = 17, Keys = 200;

    private readonly HttpClient _http = Peer.NewHttp();

    public KvNodes Nodes { get; } = new(data, tool) { AlsoSpeaksResp = true };

    public async Task StartAsync(CancellationToken token)
    {
        await Nodes.StartAsync(token);
        foreach (var bucket in new[] { Bucket, Habit.Plain, Habit.Large }) await Nodes.ConfigureAsync(bucket, Lww, token);
        await Nodes.ConfigureAsync(Habit.Linearizable, "\"consistency\":\"linearizable\"", token);
        await Nodes.PutAsync(Bucket, 100, 4, Timeout.InfiniteTimeSpan, Keys);
        await Nodes.PutAsync(Habit.Listed, 100, 32, Timeout.InfiniteTimeSpan, Habit.ListedKeys);
        await new SocketLoad(Nodes.RedisDoors, static () => new RedisWire(waits: false), Workload.NewKeys(Operation.Put))
            .RunAsync(4, Timeout.InfiniteTimeSpan, Keys);
        for (var key = 0; key < Habit.LargeKeys; key++)
        {
            using var value = new ByteArrayContent(new byte[Habit.LargeBytes]);
            using var answer = await _http.PutAsync(Url($"v1/buckets/{Habit.Large}/keys/{key}"), value, token);
            answer.EnsureSuccessStatusCode();
        }

        // The modest application's code is compiled too, by the time it is measured.
        await RunModestAsync(AllNodes, TimeSpan.FromSeconds(10), rate: 300);
    }

    public async Task<Modest> RunModestAsync(int[] nodes, TimeSpan time, int rate = Rate)
    {
        return new(await Task.WhenAll(
            Run(Nodes.Doors, static () => new HttpWire(Bucket, 100), Operation.Put),
            Run(Nodes.Doors, static () => new HttpWire(Bucket), Operation.Read),
            Run(Nodes.RedisDoors, static () => new RedisWire(waits: false), Operation.Read)));

        Task<LoadReport> Run(IPEndPoint[] doors, Func<Wire> wire, Operation operation) =>
            new SocketLoad([.. nodes.Select(node => doors[node])], wire, Workload.Uniform(operation, Keys)) { Rate = rate }
                .RunAsync(18, time);
    }

    /// <summary>The first line of <c>kv top</c>; null from a release without it.</summary>
    public async Task<string?> TopAsync(TimeSpan after, CancellationToken token)
    {
        await Task.Delay(after, token);
        using var answer = await _http.GetAsync(Url("v1/cluster/top"), token);
        return answer.IsSuccessStatusCode ? (string?)JsonNode.Parse(await answer.Content.ReadAsStringAsync(token))!["summary"] : null;
    }

    /// <summary>It grows when a node refutes a suspicion, or calls itself sick.</summary>
    public async Task<long> IncarnationsAsync(CancellationToken token) =>
        JsonNode.Parse(await _http.GetStringAsync(Url("v1/cluster/nodes"), token))!["nodes"]!.AsArray()
            .Sum(static node => (long)node!["belief"]!["incarnation"]!);

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Nodes.DisposeAsync();
    }

    private Uri Url(string path) => new(Nodes.Urls.First(), path);
}
