using System.Globalization;
using System.Net;
using System.Text;
using OrleansKv.Benchmarks.Http;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>The rate of one round, and the cost of a request in it. Null where a side does not count.</summary>
internal sealed record AgainstRound(double Rate, double Microseconds, double? Bytes, double? Messages, double? Syncs)
{
    /// <summary>The bytes of the messages between nodes.</summary>
    public double? SentBytes { get; init; }

    public double UserMicroseconds { get; init; }
}

/// <summary>A cluster, or several of one kind that are loaded together, and the way in which that is done.</summary>
internal sealed class AgainstSide(string name, params Peer[] peers)
{
    private const int TimeoutSeconds = 15, FillTries = 5;

    private readonly HashSet<AgainstRow> _lacks = [];
    private int _runs;

    public string Name => name;

    /// <summary>For etcd: <c>wrk</c> can only reach its slower JSON gateway.</summary>
    public bool SpeaksGrpc { get; init; }

    public bool CountsMessages { get; init; }

    /// <summary>Is told how many requests of a row have failed. Without it, they end the run.</summary>
    public Action<AgainstRow, long>? OnErrors { get; set; }

    private Peer First => peers[0];

    private IPEndPoint[] Doors => [.. peers.SelectMany(static peer => peer.Doors)];

    /// <summary>A larger cluster has more keys, so that requests meet at a key no more often.</summary>
    private int Keys => Workload.Keys * First.Size / Peer.Nodes;

    /// <summary>Adds Orleans' meter to a node's settings.</summary>
    public static void CountMessages(Dictionary<string, string> settings)
    {
        string[] meters = ["OrleansKv", "System.Runtime", "Microsoft.AspNetCore.Server.Kestrel", "Microsoft.Orleans"];
        foreach (var (i, meter) in meters.Index()) settings[$"Kv__Api__Meters__{i}"] = meter;
    }

    public bool Has(AgainstRow row) =>
        First is KvNodes ? !_lacks.Contains(row) : row is { KeysAtOnce: 1, SpeaksResp: false, CostsCopy: false };

    /// <summary>Makes the row's bucket, and writes the keys that it reads or overwrites.</summary>
    /// <param name="mayLack">Whether a refusal only means that the commit is older than the feature.</param>
    public async Task PrepareAsync(AgainstRow row, bool mayLack, CancellationToken token)
    {
        foreach (var peer in peers) await PrepareAsync(peer, row, mayLack, token);
    }

    private async Task PrepareAsync(Peer peer, AgainstRow row, bool mayLack, CancellationToken token)
    {
        if (peer is not KvNodes kv)
        {
            var load = new SocketLoad(peer.Doors, peer.NewWire, Workload.NewKeys(Operation.Put));
            Check(row, await load.RunAsync(1, Timeout.InfiniteTimeSpan, 1).WaitAsync(token));
            return;
        }

        try
        {
            await kv.ConfigureAsync(row.SpeaksResp ? KvNodes.RedisBucket : row.Name, row.Bucket, token);
            if (row.KeysAtOnce > 1) await TryBulkAsync(row, token);
        }
        catch (HttpRequestException refusal) when (mayLack && (int?)refusal.StatusCode is >= 400 and < 500)
        {
            Console.WriteLine($"{name} skips {row.Name}: it answers {(int?)refusal.StatusCode}.");
            _lacks.Add(row);
            return;
        }

        if (row.HasNewKeys) return;
        var filled = await FillAsync().WaitAsync(token);
        // Many new processes on few cores miss deadlines while their code is compiled.
        for (var tries = 1; filled.Errors > 0 && OnErrors is not null && tries < FillTries; tries++)
        {
            OnErrors(row, filled.Errors);
            filled = await FillAsync().WaitAsync(token);
        }

        Check(row, filled);

        Task<LoadReport> FillAsync() => row.SpeaksResp
            ? RespLoad(Workload.NewKeys(Operation.Put)).RunAsync(PeerRow.Many, Timeout.InfiniteTimeSpan, Workload.Keys)
            : kv.PutAsync(row.Name, Workload.ValueBytes, PeerRow.Many, Timeout.InfiniteTimeSpan, Keys);
    }

    /// <exception cref="InvalidOperationException">A request failed.</exception>
    public async Task<AgainstRound> MeasureAsync(AgainstRow row, int round, TimeSpan time, CancellationToken token)
    {
        // A single caller gets another server in each round: etcd's leader is faster than its followers.
        IPEndPoint[] doors = [.. Doors[(round % Peer.Nodes)..], .. Doors[..(round % Peer.Nodes)]];
        ServerProcess[] costed = [.. peers.SelectMany(static peer => peer.Servers)];
        if (row.CostsCopy) (doors, costed) = ([doors[0]], [costed[(round + 1) % Peer.Nodes]]);
        var keysAt = await KeysByDoorAsync(row, token);
        var earlier = await CountAsync(token);
        var (before, busy) = (await CountAsync(token), Used());
        var loading = SpeaksGrpc || row.SpeaksResp ? LoadSocketsAsync(row, doors, time) : LoadHttpAsync(row, doors, keysAt, time);
        var (keys, rate) = await loading.WaitAsync(token);
        var (used, after) = (Used(), await CountAsync(token));
        // .NET's count stands still for a while after the GC gives up a heap. A scrape allocates, so two in a row show that.
        var isCounted = Grew(earlier.Bytes, before.Bytes) && Grew(after.Bytes, (await CountAsync(token)).Bytes);
        return new(
            rate, (used.All - busy.All) / keys, isCounted ? (after.Bytes.Sum() - before.Bytes.Sum()) / keys : null,
            (after.Messages - before.Messages) / keys, (after.Syncs - before.Syncs) / keys)
        {
            SentBytes = (after.SentBytes - before.SentBytes) / keys,
            UserMicroseconds = (used.User - busy.User) / keys,
        };

        (double All, double User) Used() => (
            costed.Sum(static server => server.ProcessorTime.TotalMicroseconds),
            costed.Sum(static server => server.UserTime.TotalMicroseconds));

        static bool Grew(double[] from, double[] to) => from.Length > 0 && from.Zip(to).All(static node => node.Second > node.First);
    }

    private async Task<Dictionary<IPEndPoint, int[]>> KeysByDoorAsync(AgainstRow row, CancellationToken token)
    {
        if (!row.GoesToFirstReplica) return Doors.ToDictionary(static door => door, _ => Enumerable.Range(0, Keys).ToArray());
        var keys = await Task.WhenAll(peers.Cast<KvNodes>().Select(kv => kv.KeysByFirstReplicaAsync(row.Name, Keys, token)));
        var byDoor = Doors.Zip(keys.SelectMany(static nodes => nodes)).ToDictionary();
        return byDoor.Values.All(static own => own.Length > 0) ? byDoor
            : throw new InvalidOperationException($"{name}: a node is the first replica of no key. It takes more key ranges.");
    }

    private async Task TryBulkAsync(AgainstRow row, CancellationToken token)
    {
        using var http = Peer.NewHttp();
        using var body = new StringContent("""{"puts":[{"key":"0","value":"MA=="}]}""", Encoding.UTF8, "application/json");
        using var answer = await http.PostAsync($"http://{Doors[0]}{row.Path}", body, token);
        answer.EnsureSuccessStatusCode();
    }

    private async Task<(long Keys, double Rate)> LoadHttpAsync(
        AgainstRow row, IPEndPoint[] doors, Dictionary<IPEndPoint, int[]> keysAt, TimeSpan time)
    {
        var runs = await Task.WhenAll(doors.Take(row.Connections).Select((door, i) => WrkRun.RunAsync(
            $"http://{door}", First is KvNodes ? row.Script(++_runs, keysAt[door]) : row.EtcdScript,
            (row.Connections + doors.Length - 1 - i) / doors.Length, time, TimeoutSeconds)));
        if (OnErrors is null) foreach (var run in runs) Check(row, run.Requests, run.Errors);
        else if (runs.Sum(static run => run.Errors + (run.Requests == 0 ? 1 : 0)) is > 0 and var errors) OnErrors(row, errors);
        return (row.KeysAtOnce * runs.Sum(static run => run.Requests), row.KeysAtOnce * runs.Sum(static run => run.RequestsPerSecond));
    }

    private async Task<(long Keys, double Rate)> LoadSocketsAsync(AgainstRow row, IPEndPoint[] doors, TimeSpan time)
    {
        var load = row.SpeaksResp
            ? RespLoad(Workload.Uniform(row.Operation, seed: ++_runs))
            : new(doors, First.NewWire, Workload.Uniform(row.Operation == Operation.Read ? Operation.Read : Operation.Put, keys: 1));
        var report = await load.RunAsync(row.Connections, time);
        Check(row, report);
        return (report.Answers, report.Rate);
    }

    private SocketLoad RespLoad(Workload workload) => new(((KvNodes)First).RedisDoors, static () => new RedisWire(waits: false), workload);

    private void Check(AgainstRow row, LoadReport report) => Check(row, report.Answers, report.Errors);

    private void Check(AgainstRow row, long answers, long errors)
    {
        if (errors > 0) throw new InvalidOperationException($"{name}, {row.Name}: {errors} requests failed.");
        if (answers == 0) throw new InvalidOperationException($"{name}, {row.Name}: a server answered nothing for a whole round.");
    }

    private async Task<(double[] Bytes, double? Messages, double? SentBytes, double? Syncs)> CountAsync(CancellationToken token)
    {
        if (First is not KvNodes) return ([], null, null, null);
        using var http = Peer.NewHttp();
        var metrics = await Task.WhenAll(Doors.Select(door => http.GetStringAsync($"http://{door}/metrics", token)));
        // No release has a metric of syncs. The log makes one write call for each, and sockets use other calls.
        var calls = await Task.WhenAll(peers.SelectMany(static peer => peer.Servers)
            .Select(server => File.ReadAllTextAsync($"/proc/{server.Id}/io", token)));
        return (
            Array.ConvertAll(metrics, node => Sum([node], "dotnet_gc_heap_total_allocated")),
            CountsMessages ? Sum(metrics, "orleans_messaging_sent_messages_size_bytes_count") : null,
            CountsMessages ? Sum(metrics, "orleans_messaging_sent_messages_size_bytes_sum") : null,
            Sum(calls, "syscw"));
    }

    private double Sum(string[] texts, string counter)
    {
        var lines = texts.SelectMany(static text => text.Split('\n')).Where(line => line.StartsWith(counter, StringComparison.Ordinal));
        var values = lines.Select(static line => double.Parse(line.AsSpan(line.LastIndexOf(' ')), CultureInfo.InvariantCulture)).ToList();
        return values.Count > 0 ? values.Sum() : throw new InvalidOperationException($"{name} does not count {counter}.");
    }
}
