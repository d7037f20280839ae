using System.Globalization;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>What requests cost, and how much memory the nodes take, with few keys and with many; and the same after a restart.</summary>
internal static class GrowthBenchmark
{
    private const int Connections = 64;
    private const int ValueBytes = 100;
    private const double MostCost = 1.15;
    private const double MostMemory = 1.3;
    private static readonly int[] Sizes = [100_000, 1_000_000];
    private static readonly TimeSpan LoadTime = TimeSpan.FromSeconds(8);

    public static Task<int> RunAsync() => PeersBenchmark.RunAsync(RunAsync);

    private static async Task<int> RunAsync(DirectoryInfo data, CancellationToken cancellationToken)
    {
        Console.WriteLine($"growth: three nodes as processes, n=3, synced logs, {ValueBytes}-byte values, {Connections} connections");
        Console.WriteLine();
        Console.WriteLine("| keys | GET CPU µs | PUT CPU µs | memory MB | bytes a key and replica | start s | memory after it MB | errors |");
        Console.WriteLine("|---:|---:|---:|---:|---:|---:|---:|---:|");
        var (costs, memory, errors) = (new List<(double Get, double Put)>(), 0.0, 0L);
        var nodes = await KvNodes.StartAsync(data, cancellationToken);
        try
        {
            var empty = Memory(nodes);
            var written = 0;
            foreach (var size in Sizes)
            {
                var fill = await nodes.PutAsync("growth", written, ValueBytes, Connections, Timeout.InfiniteTimeSpan, size - written).WaitAsync(cancellationToken);
                written = size;
                var filled = Memory(nodes);
                await nodes.GetAsync("growth", size, Connections, LoadTime).WaitAsync(cancellationToken);
                var (get, getErrors) = await CostAsync(nodes, () => nodes.GetAsync("growth", size, Connections, LoadTime), cancellationToken);
                var (put, putErrors) = await CostAsync(nodes, () => nodes.PutAsync($"more-{size}", 0, ValueBytes, Connections, LoadTime), cancellationToken);
                // With the keys that the writes have added, which the restart has too.
                var before = Math.Max(filled, Memory(nodes));
                await nodes.StopAsync();
                await nodes.DisposeAsync();
                nodes = await KvNodes.StartAsync(data, cancellationToken);
                var after = await nodes.GetAsync("growth", size, Connections, LoadTime).WaitAsync(cancellationToken);
                var again = Memory(nodes);
                costs.Add((get, put));
                memory = Math.Max(memory, before / again);
                errors += fill.Errors + getErrors + putErrors + after.Errors;
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"| {size:N0} | {get:0} | {put:0} | {before:0} | {(filled - empty) * 1e6 / size / nodes.Servers.Count:0} "
                    + $"| {nodes.StartTime.TotalSeconds:0.0} | {again:0} | {errors} |"));
            }
        }
        finally
        {
            await nodes.DisposeAsync();
        }

        var cost = Math.Max(costs[^1].Get / costs[0].Get, costs[^1].Put / costs[0].Put);
        Console.WriteLine();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"CPU a request grows by {cost:0.00}; target: at most {MostCost:0.00}. Memory after filling is {memory:0.00} of that after a restart; target: at most {MostMemory:0.0}."));
        return cost <= MostCost && memory <= MostMemory && errors == 0 ? 0 : 1;
    }

    private static async Task<(double Microseconds, long Errors)> CostAsync(KvNodes nodes, Func<Task<LoadReport>> load, CancellationToken cancellationToken)
    {
        var before = ProcessorTime(nodes);
        var report = await load().WaitAsync(cancellationToken);
        return ((ProcessorTime(nodes) - before).TotalMicroseconds / Math.Max(1, report.Answers), report.Errors);
    }

    private static TimeSpan ProcessorTime(KvNodes nodes) => nodes.Servers.Aggregate(TimeSpan.Zero, static (sum, server) => sum + server.ProcessorTime);

    private static double Memory(KvNodes nodes) => nodes.Servers.Sum(static server => server.MemoryBytes) / 1e6;
}
