using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using Orleans.TestingHost;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Hosting;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Benchmarks;

/// <summary>
/// Counters and sets beside plain puts, from 64 callers at once through an Orleans client, on three nodes in one process that sync their
/// logs. Rounds are interleaved, so that a machine that slows down slows all.
/// </summary>
internal static class TypesBenchmark
{
    private const int Callers = 64;
    private const int Rounds = 5;
    private const int LargeSet = 10_000;
    private const int ManyKeys = 10_000;
    private const double LeastOfPut = 0.7;
    private const double LeastOnOneKey = 1_000;
    private const double MostOfEmptySet = 3;

    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(6);
    private static readonly BucketProperties Merging = new(
        3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Merge, Consistency.Eventual);

    public static async Task<int> RunAsync()
    {
        var data = Directory.CreateTempSubdirectory("orleanskv-bench-");
        try
        {
            var builder = new InProcessTestClusterBuilder(3);
            var options = new KvNodeOptions
            {
                Members = [.. Enumerable.Range(0, 3).Select(static i => new RingMember($"Silo_{i}", 1, $"zone-{i}"))],
                // The large set grows with each add.
                DataTypes = new DataTypeOptions { MaxElements = 10_000_000 },
            };
            builder.Options.ConfigureFileLogging = false;
            builder.ConfigureSilo((node, silo) => silo.UseLogStore(Path.Combine(data.FullName, node.SiloName)).AddOrleansKv(options));
            await using var cluster = builder.Build();
            await cluster.DeployAsync();
            return await RunAsync(cluster.Client);
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private static async Task<int> RunAsync(IGrainFactory grains)
    {
        Console.WriteLine($"types: 3 nodes, n=3, r=2, w=2, {Callers} callers, {Rounds} interleaved rounds of {RoundTime.TotalSeconds:0} s");
        Console.WriteLine();
        foreach (var type in (DataType[])[DataType.Counter, DataType.Set])
        {
            var coordinator = grains.GetGrain<ICoordinatorGrain>(0);
            Check((await coordinator.PutBucketAsync($"{type}", Merging with { Type = type }, CancellationToken.None)).Error);
        }

        foreach (var some in Enumerable.Range(0, LargeSet).Chunk(1_000))
            await AddAsync(grains, 0, "large", [.. some.Select(static i => $"element-{i}")]);

        var next = 0;
        (string Name, int Beside, Func<int, Task> Call)[] loads =
        [
            ("put, different keys", 0, caller => PutAsync(grains, caller, $"{Interlocked.Increment(ref next)}")),
            ("increment, different keys", 0, caller => IncrementAsync(grains, caller, $"{Interlocked.Increment(ref next) % ManyKeys}")),
            ("increment, one key", 1, caller => IncrementAsync(grains, caller, "hot")),
            ("add to an empty set", 3, caller => AddAsync(grains, caller, $"{Interlocked.Increment(ref next)}", ["element"])),
            ($"add to a set of {LargeSet:N0} and more", 3,
                caller => AddAsync(grains, caller, "large", [$"{Interlocked.Increment(ref next)}"])),
        ];
        foreach (var load in loads) await MeasureAsync(load.Call, WarmUpTime / 2);
        var runs = loads.Select(static _ => new List<double>()).ToArray();
        for (var round = 0; round < Rounds; round++)
            for (var i = 0; i < loads.Length; i++)
                runs[i].Add(await MeasureAsync(loads[i].Call, RoundTime));

        Console.WriteLine("| medians | operations/s | beside | time per operation, ratio |");
        Console.WriteLine("|---|---:|---|---:|");
        var ratios = loads.Select((load, i) => Median(runs[i].Zip(runs[load.Beside], static (own, beside) => own / beside))).ToArray();
        for (var i = 0; i < loads.Length; i++)
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"| {loads[i].Name} | {1 / Median(runs[i]):0} | {loads[loads[i].Beside].Name} | {ratios[i]:0.00} |"));
        Console.WriteLine();
        var isMet = Target.Judge("increments on different keys, of the rate of puts", 1 / ratios[1], LeastOfPut, isLeast: true)
            & Target.Judge("increments a second on one key", 1 / Median(runs[2]), LeastOnOneKey, isLeast: true)
            & Target.Judge($"time of an add to a set of {LargeSet:N0}, of one to an empty set", ratios[4], MostOfEmptySet, isLeast: false);
        return isMet ? 0 : 1;
    }

    private static async Task PutAsync(IGrainFactory grains, int caller, string key)
    {
        var put = new PutRequest(new ObjectKey("plain", key), [.. "12345678"u8], null, null, null, null, null);
        Check((await grains.GetGrain<ICoordinatorGrain>(caller).PutAsync(put, CancellationToken.None)).Error);
    }

    private static Task IncrementAsync(IGrainFactory grains, int caller, string key) =>
        UpdateAsync(grains, caller, key, DataOperation.Increment(1));

    private static Task AddAsync(IGrainFactory grains, int caller, string key, ImmutableArray<string> elements) =>
        UpdateAsync(grains, caller, key, DataOperation.ChangeSet(elements, []));

    private static async Task UpdateAsync(IGrainFactory grains, int caller, string key, DataOperation operation)
    {
        var update = new DataUpdate(new ObjectKey($"{operation.Type}", key), operation);
        Check((await grains.GetGrain<IDataGrain>(caller).UpdateAsync(update, CancellationToken.None)).Error);
    }

    private static void Check(RequestError? error)
    {
        if (error is not null) throw new InvalidOperationException($"{error.Code}: {error.Detail}");
    }

    /// <summary>What one call takes, in seconds, with all callers at work.</summary>
    private static async Task<double> MeasureAsync(Func<int, Task> call, TimeSpan time)
    {
        var (calls, started) = (0, Stopwatch.GetTimestamp());
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => Task.Run(async () =>
        {
            while (Stopwatch.GetElapsedTime(started) < time)
            {
                await call(caller);
                Interlocked.Increment(ref calls);
            }
        })));
        return Stopwatch.GetElapsedTime(started).TotalSeconds / calls;
    }

    private static double Median(IEnumerable<double> values)
    {
        var sorted = values.Order().ToArray();
        return sorted[sorted.Length / 2];
    }
}
