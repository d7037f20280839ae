using System.CommandLine;
using System.Diagnostics;
using System.Net.Sockets;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Soak;

/// <summary>Writes short-lived keys at full speed into small heaps. No write may fail, and memory and disk must come back.</summary>
internal sealed class ExpiryBenchmark(SampledNodes nodes, bool isRedis, ExpiringKeys keys, CancellationToken token)
{
    /// <summary>What a node may keep, for its read cache, its pooled buffers and a new segment.</summary>
    private const double NearMiB = 16;

    /// <summary>The writing ends after so many failures. More would tell nothing new.</summary>
    private const int MostFailures = 10_000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly Stopwatch _clock = new();
    private readonly Tally _refusals = new();
    private long _sent, _errors;

    public static async Task<int> RunAsync(string[] args)
    {
        var door = Symbols.Optional("PROTOCOL", "Both when left out, each on a new cluster.").AcceptOnlyFromAmong("redis", "http");
        var count = Symbols.Number("--keys", "How many keys are written.", 5_000_000, 1, 1_000_000_000);
        var heap = Symbols.Number("--heap-mib", "The hard limit of each node's heap.", 256, 64, 65_536);
        var bytes = Symbols.Number("--key-bytes", "The length of each key.", 24, 10, 1_024);
        var pipeline = Symbols.Number("--pipeline", "How many commands a Redis connection sends at once.", 1, 1, 64);
        var wait = Symbols.Number("--wait-minutes", "How long memory and disk may take to come back.", 10, 0, 1_440);
        var command = new RootCommand("Keys that live two seconds, written at full speed.") { door, count, heap, bytes, pipeline, wait };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, token) =>
        {
            var (tool, isWell) = ((await PeersBenchmark.UnpackAsync(data, token)).Tool, true);
            string[] protocols = parsed.GetValue(door) is { } chosen ? [chosen] : ["redis", "http"];
            foreach (var protocol in protocols)
            {
                var isRedis = protocol == "redis";
                var keys = new ExpiringKeys(parsed.GetValue(count), parsed.GetValue(bytes), isRedis ? parsed.GetValue(pipeline) : 1);
                Console.WriteLine($"expiry over {protocol}: {keys.Count:N0} keys of {keys.Bytes} bytes that live {ExpiringKeys.Seconds} s, "
                    + $"{ExpiringKeys.Value.Length}-byte values, {PeerRow.Many} connections, {keys.Pipeline} at a time on each");
                Console.WriteLine($"three nodes on {Environment.ProcessorCount} cores, heaps of {parsed.GetValue(heap)} MiB\n");
                await using var nodes = new SampledNodes(data.CreateSubdirectory(protocol), tool, parsed.GetValue(heap));
                isWell &= await new ExpiryBenchmark(nodes, isRedis, keys, token).MeasureAsync(TimeSpan.FromMinutes(parsed.GetValue(wait)));
                Console.WriteLine();
            }
            return isWell ? 0 : 1;
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private async Task<bool> MeasureAsync(TimeSpan patience)
    {
        await nodes.StartAsync(token);
        // The Redis listener would make this bucket at its first command. This also waits until the nodes have met.
        await nodes.ConfigureAsync("redis-0", PeerRow.Linearizable, token);
        Console.WriteLine("| s | keys | keys/s | p99 ms | refusals | errors | heap MiB | RSS MiB | records MiB | disk MiB |");
        Console.WriteLine("|---:|---:|---:|---:|---:|---:|---|---|---|---|");
        var first = await PrintAsync(null) ?? throw new InvalidOperationException("The nodes cannot be sampled.");
        _clock.Start();
        await WriteAsync();
        var writing = _clock.Elapsed;
        var last = await PrintAsync(null);
        while (!(HeapKept() <= NearMiB && DiskKept() <= NearMiB) && nodes.Dead is [] && _clock.Elapsed - writing < patience)
        {
            await Task.Delay(Interval, token);
            last = await PrintAsync(null);
        }

        Console.WriteLine($"\nSent {_sent:N0} keys in {writing.TotalSeconds:0} s, {_sent / writing.TotalSeconds:N0} a second. "
            + $"Then waited {(_clock.Elapsed - writing).TotalSeconds:0} s.");
        _refusals.Print("Refusals");
        nodes.PrintLogs();
        return Target.Judge("refusals, and requests without an answer", _refusals.Count + _errors, 0, isLeast: false)
            & Target.Judge("dead nodes", nodes.Dead.Length, 0, isLeast: false)
            & Target.Judge("MiB of heap above the start, worst node", HeapKept(), NearMiB, isLeast: false)
            & Target.Judge("MiB of disk above the start, worst node", DiskKept(), NearMiB, isLeast: false);

        double HeapKept() => last?.Zip(first, static (now, then) => now.Heap - then.Heap).Max() ?? double.NaN;

        double DiskKept() => last?.Zip(first, static (now, then) => now.Disk - then.Disk).Max() ?? double.NaN;
    }

    private async Task WriteAsync()
    {
        var (workload, printing) = (Workload.NewKeys(Operation.Put), Task.CompletedTask);
        try
        {
            while (_sent < keys.Count && _refusals.Count + _errors < MostFailures)
            {
                var load = isRedis
                    ? new SocketLoad(nodes.RedisDoors, () => new ExpiringRedisWire(keys, _refusals), workload)
                    : new SocketLoad(nodes.Doors, () => new ExpiringHttpWire(keys, _refusals), workload);
                var requests = (int)((keys.Count - _sent + keys.Pipeline - 1) / keys.Pipeline);
                var report = await load.RunAsync(PeerRow.Many, Interval, requests).WaitAsync(token);
                await printing;
                _sent = Math.Min(keys.Count, _sent + ((report.Answers + report.Errors) * keys.Pipeline));
                _errors += report.Errors;
                // The load goes on meanwhile. A pause would let the nodes catch up.
                printing = PrintAsync(report);
            }
        }
        catch (SocketException exception)
        {
            _errors++;
            Console.WriteLine($"A node takes no connections: {exception.Message}");
        }
        await printing;
    }

    /// <summary>Under load no collection is forced, because a node decides by its collections whether it is full.</summary>
    private async Task<NodeSample[]?> PrintAsync(LoadReport? load)
    {
        var head = $"| {_clock.Elapsed.TotalSeconds,4:0} | {_sent,9:N0} | {load?.Rate * keys.Pipeline,6:N0} "
            + $"| {load?.P99.TotalMilliseconds,4:0} | {_refusals.Count} | {_errors} |";
        var all = await nodes.TrySampleAsync(collects: load is null, token);
        Console.WriteLine(all is null ? head
            : $"{head} {NodeSample.Cell(all, static node => node.Heap)} | {NodeSample.Cell(all, static node => node.Resident)} "
            + $"| {NodeSample.Cell(all, static node => node.Records)} | {NodeSample.Cell(all, static node => node.Disk)} |");
        return all;
    }
}
