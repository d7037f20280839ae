using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Size;

/// <summary>Three nodes that each hold all of many keys: memory, latency during compaction, restart and refill.</summary>
internal sealed class SizeBenchmark(SizedNode[] nodes, int keys, CancellationToken cancellationToken)
{
    private const int Callers = 16;
    private const int LeastKeys = 100_000;

    private readonly int _overwrites = Math.Min(keys / 8, 100_000);
    private int _errors;
    private int _written;

    public static Task<int> RunAsync(string[] args)
    {
        var keys = 10_000_000;
        if (args.Length > 0 && !(args is ["--keys", var text] && int.TryParse(text, out keys) && keys >= LeastKeys))
        {
            Console.Error.WriteLine($"size takes --keys N, with N of at least {LeastKeys}.");
            return Task.FromResult(2);
        }

        return PeersBenchmark.RunAsync(async (data, cancellationToken) =>
        {
            var (ports, heap) = (ServerProcess.FreePorts(3 * SizedNode.Count), 300_000_000 + (220L * keys));
            Console.WriteLine($"size: three nodes, n=3, {keys:N0} keys of 20 characters, 100-byte values, heap limit {heap / 1e6:N0} MB\n");
            await using SizedNode first = Node(0), second = Node(1), third = Node(2);
            return await new SizeBenchmark([first, second, third], keys, cancellationToken).MeasureAsync();

            SizedNode Node(int index) => new(data, index, ports, heap, cancellationToken);
        });
    }

    private static void Row(string what, string figure) => Console.WriteLine($"| {what} | {figure} |");

    private async Task<int> MeasureAsync()
    {
        Console.WriteLine("| of one node | measured |\n|---|---|");
        var node = nodes[^1];
        await StartAllAsync();
        using var made = await node.Http.PutAsJsonAsync($"/v1/buckets/{StoreFill.Bucket}", new { conflict = "lww" }, cancellationToken);
        made.EnsureSuccessStatusCode();
        var empty = await node.LiveHeapAsync();
        Row("heap when empty", $"{empty / 1e6:N0} MB");
        await Task.WhenAll(nodes.Select(static each => each.StopAsync()));

        var clock = Stopwatch.StartNew();
        await Parallel.ForEachAsync(nodes, cancellationToken, (each, token) => new(StoreFill.RunAsync(each, keys, _overwrites, token)));
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive);
        Row("fill of all three through the storage engine", $"{clock.Elapsed.TotalSeconds:0} s");
        Row("disk, just before compaction", $"{SizedNode.BytesIn(node.Store) / 1e6:N0} MB");

        await StartAllAsync();
        await MemoryAsync("after a start");
        var hasCompacted = await CompactAsync();
        await MemoryAsync("after that load");

        await node.KillAsync();
        await TimeStartAsync("restart after a kill");
        await node.KillAsync();
        node.Store.Delete(recursive: true);
        await TimeStartAsync("refill from empty, without clients");
        await MemoryAsync("after the refill");

        var share = await node.MetricAsync("kv_store_live_bytes") / await nodes[0].MetricAsync("kv_store_live_bytes");
        Row("data after the refill, of another node's", $"{share:P2}");
        Row("failed requests", $"{_errors}");
        return hasCompacted && share > 0.999 && _errors == 0 ? 0 : 1;

        async Task MemoryAsync(string when)
        {
            var (resident, heap) = (node.Process.MemoryBytes, await node.LiveHeapAsync());
            Row($"memory {when}", $"{(heap - empty) / keys:0} bytes a key; heap {heap / 1e6:N0} MB, process {resident / 1e6:N0} MB");
        }

        async Task TimeStartAsync(string what)
        {
            var others = CpuOf(nodes[..^1]);
            clock.Restart();
            await node.StartAsync();
            var ready = clock.Elapsed.TotalSeconds;
            await node.AwaitRepairedAsync();
            var cpu = $"CPU {CpuOf([node]):0.0} s, and {CpuOf(nodes[..^1]) - others:0.0} s on the others";
            Row(what, $"ready in {ready:0.0} s, in sync in {clock.Elapsed.TotalSeconds:0.0} s; {cpu}");
        }

        static double CpuOf(SizedNode[] some) => some.Sum(static each => each.Process.ProcessorTime.TotalSeconds);
    }

    private async Task StartAllAsync()
    {
        await Task.WhenAll(nodes.Select(static node => node.StartAsync()));
        await Task.WhenAll(nodes.Select(static node => node.AwaitRepairedAsync()));
    }

    /// <summary>Reads and overwrites random keys until every node has compacted. False if one has not.</summary>
    private async Task<bool> CompactAsync()
    {
        var (latencies, before, during) = (new ConcurrentQueue<double>(), new List<double>(), new List<double>());
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => CallAsync(caller, latencies, stop.Token)));
        var (copied, last, quietSeconds) = (new double[nodes.Length], new List<double>(), 0);
        while (!load.IsCompleted && _written < 4 * _overwrites && (copied.Contains(0) || quietSeconds < 2))
        {
            await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            var now = await Task.WhenAll(nodes.Select(static node => node.MetricAsync("kv_store_compaction_written_bytes_total")));
            (quietSeconds, copied) = (now.SequenceEqual(copied) ? quietSeconds + 1 : 0, now);
            // The second before a copy counts too: compaction first searches the index. The first half of the load is a warm-up.
            if (copied.Sum() > 0 && quietSeconds < 2) during.AddRange(last);
            else if (_written > _overwrites / 2) before.AddRange(last);
            last.Clear();
            while (latencies.TryDequeue(out var latency)) last.Add(latency);
        }

        await stop.CancelAsync();
        await load;
        Row($"GET and PUT from {Callers} callers, without compaction", Summary(before));
        Row($"the same during compaction of {copied[^1] / 1e6:0} MB", Summary(during));
        return !copied.Contains(0);

        static string Summary(List<double> times) => times.Order().ToArray() is { Length: > 0 and var count } sorted
            ? $"p50 {sorted[count / 2]:0.0} ms, p99 {sorted[(int)(count * 0.99)]:0.0} ms, longest {sorted[^1]:0} ms of {count:N0}"
            : "no requests";
    }

    private async Task CallAsync(int caller, ConcurrentQueue<double> latencies, CancellationToken stop)
    {
        var (http, random) = (nodes[caller % nodes.Length].Http, new Random(caller));
        for (var writes = false; !stop.IsCancellationRequested; writes = !writes)
        {
            var (path, began) = ($"/v1/buckets/{StoreFill.Bucket}/keys/{StoreFill.KeyOf(random.Next(keys))}", Stopwatch.GetTimestamp());
            using var value = new ByteArrayContent(StoreFill.Value);
            using var answer = await (writes ? http.PutAsync(path, value, cancellationToken) : http.GetAsync(path, cancellationToken));
            latencies.Enqueue(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            if (writes) Interlocked.Increment(ref _written);
            if (!answer.IsSuccessStatusCode) Interlocked.Increment(ref _errors);
        }
    }
}
