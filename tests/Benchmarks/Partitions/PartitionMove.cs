using System.Diagnostics;
using OrleansKv.Benchmarks.Size;

namespace OrleansKv.Benchmarks.Partitions;

/// <summary>One partition on three nodes: what it costs to repair a few differences, and to move it to a fourth node.</summary>
internal static class PartitionMove
{
    private const int ValueBytes = 100;
    private const string Keys = "kv_antientropy_keys_total", Bytes = "kv_antientropy_moved_bytes_total";

    public static async Task<bool> RunAsync(DirectoryInfo data, string tool, int keys, CancellationToken token)
    {
        await using var cluster = new SizedCluster(data, tool, new(Nodes: 3, ValueBytes, default, HeapMiB: 0), token);
        await cluster.StartAsync();
        var (first, last, random) = (cluster.Nodes[0], cluster.Nodes[^1], new Random(1));
        // All keys of the load begin with "user-".
        await first.SendAsync(HttpMethod.Put, $"buckets/{BulkLoad.Bucket}", new { conflict = "lww", partitionBy = "-" });
        Console.WriteLine($"partitions: {keys:N0} keys in one partition\n\n| phase | s | peak MB | work |\n|---|---:|---:|---|");
        var (clock, nodes, peak) = (Stopwatch.StartNew(), cluster.Nodes.ToList(), 0.0);
        await new BulkLoad(cluster.Nodes, ValueBytes, token).RunAsync(Enumerable.Range(0, keys), CancellationToken.None);
        Row("fill", $"{await first.MetricAsync("kv_store_live_bytes") / 1e6:N0} MB on each node");
        foreach (var differences in (int[])[10, 100, 1_000])
        {
            await last.KillAsync();
            // Strict writes leave no hints.
            await new BulkLoad(cluster.Nodes[..^1], ValueBytes, token) { Query = "w=2&sloppy=false" }
                .RunAsync(Enumerable.Range(0, differences).Select(_ => random.Next(keys)).Distinct().ToList(), CancellationToken.None);
            var (repaired, sent) = (await SumAsync(cluster.Nodes[..^1], Keys), await SumAsync(cluster.Nodes[..^1], Bytes));
            clock.Restart();
            await last.StartAsync();
            await UntilAsync(async () => await SumAsync(nodes, Keys) - repaired >= 0.99 * differences);
            Row($"restart and repair of {differences:N0} keys", $"{(await SumAsync(nodes, Bytes) - sent) / 1e6:N1} MB exchanged");
        }

        nodes.Add(cluster.AddSpare());
        await nodes[^1].StartAsync();
        var change = new { change = "replace", node = last.Name, by = nodes[^1].Name };
        var plan = $"cluster/plans/{(await first.SendAsync(HttpMethod.Post, "cluster/plans", new { changes = new[] { change } }))["id"]}";
        clock.Restart();
        await first.SendAsync(HttpMethod.Post, $"{plan}/commit");
        await UntilAsync(async () => (string?)(await first.SendAsync(HttpMethod.Get, plan))["status"] == "done");
        Row("move to a new node", $"{await nodes[^1].MetricAsync("kv_store_live_bytes") / 1e6:N0} MB there");
        Console.WriteLine();
        return Target.Judge("peak MB of a node", peak, 1_000, isLeast: false);

        void Row(string phase, string work)
        {
            var highest = nodes.Max(static node => node.TakePeakBytes()) / 1e6;
            Console.WriteLine($"| {phase} | {clock.Elapsed.TotalSeconds:0} | {highest:N0} | {work} |");
            peak = Math.Max(peak, highest);
        }

        async Task UntilAsync(Func<Task<bool>> holds)
        {
            using var looks = new PeriodicTimer(TimeSpan.FromSeconds(1));
            while (!await holds()) await looks.WaitForNextTickAsync(token);
        }
    }

    private static async Task<double> SumAsync(IEnumerable<SizedNode> nodes, string metric) =>
        (await Task.WhenAll(nodes.Select(node => node.MetricAsync(metric)))).Sum();
}
