using OrleansKv.Benchmarks;
using OrleansKv.Benchmarks.Changes;
using OrleansKv.Benchmarks.Collections;
using OrleansKv.Benchmarks.Http;
using OrleansKv.Benchmarks.Neighbors;
using OrleansKv.Benchmarks.Partitions;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Benchmarks.Providers;
using OrleansKv.Benchmarks.Ring;
using OrleansKv.Benchmarks.Sick;
using OrleansKv.Benchmarks.Size;
using OrleansKv.Benchmarks.Soak;
using OrleansKv.Benchmarks.Store;

Dictionary<string, Func<string[], Task<int>>> benchmarks = new()
{
    ["engine"] = EngineBenchmark.RunAsync,
    ["http"] = args => AloneAsync(args, HttpBenchmark.RunAsync),
    ["https"] = args => AloneAsync(args, HttpsBenchmark.RunAsync),
    ["bulk"] = args => AloneAsync(args, BulkBenchmark.RunAsync),
    ["backup"] = BackupBenchmark.RunAsync,
    ["points"] = PointsBenchmark.RunAsync,
    ["cache"] = args => AloneAsync(args, CacheBenchmark.RunAsync),
    ["client"] = ClientBenchmark.RunAsync,
    ["peers"] = PeersBenchmark.RunAsync,
    ["against"] = AgainstBenchmark.RunAsync,
    ["scale"] = ScaleBenchmark.RunAsync,
    ["changes"] = args => AloneAsync(args, ChangesBenchmark.RunAsync),
    ["start"] = StartBenchmark.RunAsync,
    ["heal"] = HealBenchmark.RunAsync,
    ["growth"] = args => AloneAsync(args, GrowthBenchmark.RunAsync),
    ["background"] = args => AloneAsync(args, BackgroundBenchmark.RunAsync),
    ["idle"] = args => AloneAsync(args, IdleBenchmark.RunAsync),
    ["size"] = SizeBenchmark.RunAsync,
    ["store"] = StoreBenchmark.RunAsync,
    ["types"] = args => AloneAsync(args, TypesBenchmark.RunAsync),
    ["ring"] = args => AloneAsync(args, RingTable.RunAsync),
    ["expiry"] = ExpiryBenchmark.RunAsync,
    ["soak"] = SoakBenchmark.RunAsync,
    ["sick"] = SickBenchmark.RunAsync,
    ["neighbors"] = NeighborsBenchmark.RunAsync,
    ["several"] = SeveralBenchmark.RunAsync,
    ["partitions"] = PartitionsBenchmark.RunAsync,
    ["collections"] = CollectionsBenchmark.RunAsync,
    ["providers"] = ProvidersBenchmark.RunAsync,
    ["order"] = OrderBenchmark.RunAsync,
};

if (args.Length > 0 && benchmarks.TryGetValue(args[0], out var benchmark)) return await benchmark(args[1..]);
if (args.Length > 0)
{
    Console.Error.WriteLine($"There is no benchmark '{args[0]}': {string.Join(", ", benchmarks.Keys)}.");
    return 2;
}

// Without a name: what a change is judged by.
var worst = 0;
foreach (var name in new[] { "engine", "http" })
{
    worst = Math.Max(worst, await benchmarks[name]([]));
    Console.WriteLine();
}
return worst;

// What one asks for with --help must not run for a quarter of an hour.
static Task<int> AloneAsync(string[] args, Func<Task<int>> run)
{
    if (args.Length == 0) return run();
    Console.Error.WriteLine($"This benchmark takes nothing more than its name, not '{args[0]}'.");
    return Task.FromResult(2);
}
