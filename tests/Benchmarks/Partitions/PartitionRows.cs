using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Partitions;

/// <summary>Fills one linearizable partition, and measures its pages and appends in interleaved rounds.</summary>
internal sealed class PartitionRows(KvNodes kv, EtcdPeer etcd, int keys, CancellationToken token)
{
    private const int Rounds = 3, Page = EtcdWire.PageKeys, Trimmed = 10_000, Batch = 1_000, Appenders = 32;

    /// <summary>Random reads stay within so many keys on both sides, so that they are served from memory.</summary>
    private const int ReadKeys = 20_000;

    private const string Get = "GET of one key", First = "first 20", Last = "last 20", Behind = "first 20, behind 10,000 trimmed";
    private const string Sweeping = "same during their sweep";
    private const string Range = "20 from a random key", EtcdRange = "the same in etcd", Put = "PUT, without partitions", Append = "append";
    private const string Pages = "GET log/keys?prefix=p/&values=page&limit=20";

    private int _trims;

    public async Task<bool> RunAsync(TimeSpan time, TimeSpan warmUp)
    {
        await kv.StartAsync(token);
        foreach (var bucket in (string[])["log", "appended"])
            await kv.ConfigureAsync(bucket, PeerRow.Linearizable + ",\"partitionBy\":\"/\"", token);
        await kv.ConfigureAsync(KvNodes.Bucket, PeerRow.Linearizable, token);
        var clock = Stopwatch.StartNew();
        await Parallel.ForAsync(0, keys / Batch, new ParallelOptions { MaxDegreeOfParallelism = 2 }, (_, _) => FillAsync());
        Console.WriteLine($"partitions: {kv.Size} nodes on {Environment.ProcessorCount} cores, {keys:N0} entries of 100 bytes, appended "
            + $"at {keys / clock.Elapsed.TotalSeconds:N0} a second; medians of {Rounds} interleaved rounds\n");
        await etcd.StartAsync(token);
        await new SocketLoad(etcd.Doors, etcd.NewWire, Workload.NewKeys(Operation.PutRange))
            .RunAsync(Peer.Nodes, Timeout.InfiniteTimeSpan, (ReadKeys / Page) + 1);

        var middle = keys / 2;
        (string Name, Func<TimeSpan, Task<LoadReport>> RunAsync)[] rows =
        [
            (Get, Reads(key => $"GET log/keys/p%2F{middle + key:D20}", values: 0)),
            (First, Reads(static _ => Pages, Page)),
            (Last, Reads(static _ => Pages + "&reverse=true", Page)),
            (Range, Reads(key => $"{Pages}&from=p/{middle + key:D20}&to=p/{middle + key + Page:D20}", Page)),
            (EtcdRange, each => new SocketLoad(etcd.Doors, etcd.NewWire, Workload.Uniform(Operation.ReadRange, ReadKeys))
                .RunAsync(PeerRow.Many, each)),
            (Put, Writes(static key => $"PUT {KvNodes.Bucket}/keys/{key}")),
            (Append, Writes(static _ => "POST appended/partitions/p")),
        ];
        foreach (var (_, runAsync) in rows) await runAsync(warmUp);
        var reports = new List<(string Name, LoadReport Report)>();
        for (var round = 0; round < Rounds; round++)
            foreach (var (name, runAsync) in rows) reports.Add((name, await runAsync(time)));
        for (var round = 0; round < Rounds; round++)
        {
            await TrimAsync();
            reports.Add((Sweeping, await Reads(static _ => Pages, Page)(time)));
            await kv.Servers[0].AwaitAsync(IsSweptAsync, token);
            reports.Add((Behind, await Reads(static _ => Pages, Page)(time)));
        }

        return Report(reports.ToLookup(static each => each.Name, static each => each.Report));
    }

    private static bool Report(ILookup<string, LoadReport> reports)
    {
        Console.WriteLine("| row | requests/s | range | p50 ms | failed |\n|---|---:|---:|---:|---:|");
        foreach (var row in reports)
        {
            Console.WriteLine($"| {row.Key} | {MedianOf(row.Key).Rate:N0} | {row.Min(static each => each.Rate):N0} to "
                + $"{row.Max(static each => each.Rate):N0} | {MedianOf(row.Key).P50.TotalMilliseconds:0.0} "
                + $"| {row.Sum(static each => each.Errors)} |");
        }

        Console.WriteLine();
        var isWell = reports.All(static row => row.All(static each => each.Errors == 0));
        foreach (var row in (string[])[First, Last, Behind, Sweeping])
            isWell &= Target.Judge($"GETs for the {row}", Ratio(Get, row), 3, isLeast: false);
        return isWell & Target.Judge("ranges to etcd's", Ratio(Range, EtcdRange), 2, isLeast: true)
            & Target.Judge("appends to PUTs", Ratio(Append, Put), 1, isLeast: true);

        LoadReport MedianOf(string row) => reports[row].OrderBy(static each => each.Rate).ElementAt(Rounds / 2);

        double Ratio(string row, string other) => MedianOf(row).Rate / MedianOf(other).Rate;
    }

    private Func<TimeSpan, Task<LoadReport>> Reads(Func<int, string> lineOf, int values) => time =>
        new SocketLoad(kv.Doors, () => new RangeWire(lineOf, values), Workload.Uniform(Operation.Read, ReadKeys))
            .RunAsync(PeerRow.Many, time);

    private Func<TimeSpan, Task<LoadReport>> Writes(Func<int, string> lineOf) => time =>
        new SocketLoad(kv.Doors, () => new RangeWire(lineOf), Workload.Uniform(Operation.Put)).RunAsync(Appenders, time);

    /// <summary>New nodes miss deadlines while their code is compiled. The idempotency key makes a repeat count once.</summary>
    private async ValueTask FillAsync()
    {
        using var http = Peer.NewHttp();
        http.DefaultRequestHeaders.Add("Idempotency-Key", $"{Guid.NewGuid()}");
        var body = new { values = Enumerable.Repeat(new { value = Workload.Value[..RangeWire.ValueBytes] }, Batch) };
        await kv.Servers[0].AwaitAsync(IsAppendedAsync, token);

        async Task<bool> IsAppendedAsync()
        {
            using var answer = await http.PostAsJsonAsync(new Uri(kv.Urls.First(), "/v1/buckets/log/partitions/p/batch"), body, token);
            return (int)answer.StatusCode < 500 && answer.EnsureSuccessStatusCode().IsSuccessStatusCode;
        }
    }

    private async Task<bool> IsSweptAsync()
    {
        using var http = Peer.NewHttp();
        var usage = await http.GetFromJsonAsync<JsonNode>(new Uri(kv.Urls.First(), "/v1/buckets/log/usage"), token);
        return (long)usage!["keys"]! <= keys - (_trims * Trimmed);
    }

    private async Task TrimAsync()
    {
        using var http = Peer.NewHttp();
        var path = $"/v1/buckets/log/partitions/p?to=p/{(++_trims * Trimmed) + 1:D20}";
        using var answer = await http.DeleteAsync(new Uri(kv.Urls.First(), path), token);
        answer.EnsureSuccessStatusCode();
    }
}
