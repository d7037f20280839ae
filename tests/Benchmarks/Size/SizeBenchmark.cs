using System.CommandLine;
using System.Diagnostics;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Size;

/// <summary>Nodes with many keys: their memory at growing sizes, or their reads beside those of another package.</summary>
internal static class SizeBenchmark
{
    private const int LeastKeys = 10_000, MostKeys = 1_000_000_000, WarmUpRounds = 2, Rounds = 3;

    public static async Task<int> RunAsync(string[] args)
    {
        var keys = new Option<int[]>("--keys")
        {
            Description = "The sizes to measure. When left out: 5 and 50 million, or 10 million with --against.",
            AllowMultipleArgumentsPerToken = true,
        };
        keys.Validators.Add(static result =>
        {
            if (result.Tokens.Any(static text => !int.TryParse(text.Value, out var count) || count is < LeastKeys or > MostKeys))
                result.AddError($"--keys must be {LeastKeys} to {MostKeys}.");
        });
        var nodes = Symbols.Number("--nodes", "How many nodes. Each holds all keys.", 1, 1, 3);
        var bytes = Symbols.Number("--value-bytes", "The size of a value.", 100, 1, 700);
        var seconds = Symbols.Number("--seconds", "How long a phase or a round runs.", 10, 1, 3_600);
        var heap = Symbols.Number("--heap-mib", "Each node's heap limit; 0 for none.", 0, 0, 1 << 20);
        var against = new Option<FileInfo>("--against") { Description = "Only compares reads with this .nupkg." }.AcceptExistingOnly();
        var command = new RootCommand("Nodes with many keys.") { keys, nodes, bytes, seconds, heap, against };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync((data, token) =>
        {
            var (other, time) = (parsed.GetValue(against), TimeSpan.FromSeconds(parsed.GetValue(seconds)));
            int[] sizes = parsed.GetValue(keys) is [_, ..] given ? [.. given.Distinct().Order()]
                : other is null ? [5_000_000, 50_000_000] : [10_000_000];
            var settings = new SizeSettings(parsed.GetValue(nodes), parsed.GetValue(bytes), time, parsed.GetValue(heap));
            return MeasureAsync(settings, sizes, other, data, token);
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private static async Task<int> MeasureAsync(
        SizeSettings settings, int[] sizes, FileInfo? against, DirectoryInfo data, CancellationToken token)
    {
        Console.WriteLine(
            $"size: {settings.Nodes} node(s) with all keys on {Environment.ProcessorCount} cores, keys of 20 characters, "
            + $"{settings.ValueBytes}-byte values, heap limit {(settings.HeapMiB > 0 ? $"{settings.HeapMiB} MiB" : "none")}\n");
        var directory = data.CreateSubdirectory("current");
        await using var current = new SizedCluster(directory, (await PeersBenchmark.UnpackAsync(directory, token)).Tool, settings, token);
        await current.StartAsync();
        if (against is null) return await new SizePhases(current, settings, token).RunAsync(sizes) ? 0 : 1;

        directory = data.CreateSubdirectory("other");
        var tool = await PeersBenchmark.UnpackAsync(against.FullName, directory, token);
        await using var other = new SizedCluster(directory, tool, settings, token);
        await other.StartAsync();
        var isWell = true;
        foreach (var (held, keys) in sizes.Prepend(0).Zip(sizes))
        {
            foreach (var side in new[] { current, other })
            {
                var (load, clock) = (new BulkLoad(side.Nodes, settings.ValueBytes, token), Stopwatch.StartNew());
                await load.RunAsync(Enumerable.Range(held, keys - held), CancellationToken.None);
                var rate = load.Written / clock.Elapsed.TotalSeconds;
                Console.WriteLine($"{side.Data.Name}: filled to {keys:N0} keys at {rate:N0} a second{load.Retries}");
            }

            isWell &= await CompareReadsAsync(current, other, keys);
        }

        return isWell ? 0 : 1;
    }

    private static async Task<bool> CompareReadsAsync(SizedCluster current, SizedCluster other, int keys)
    {
        Console.WriteLine("\n| round | side | reads/s | p99 ms | CPU µs | RSS MB | failed |\n|---|---|---:|---:|---:|---:|---:|");
        var (rates, errors) = (new Dictionary<SizedCluster, List<double>> { [current] = [], [other] = [] }, 0L);
        for (var round = 1 - WarmUpRounds; round <= Rounds; round++)
        {
            foreach (var side in round % 2 == 0 ? new[] { current, other } : [other, current])
            {
                var (busy, read) = (side.ProcessorTime, await side.ReadAsync(keys));
                Console.WriteLine(
                    $"| {(round > 0 ? round : "warm-up")} | {side.Data.Name} | {read.Rate:N0} | {read.P99.TotalMilliseconds:0.0} "
                    + $"| {(side.ProcessorTime - busy).TotalMicroseconds / read.Answers:0} "
                    + $"| {side.Nodes.Max(static node => node.Process.MemoryBytes) / 1e6:N0} | {read.Errors} |");
                errors += read.Errors;
                if (round > 0) rates[side].Add(read.Rate);
            }
        }

        Console.WriteLine();
        var ratio = rates[current].Order().ElementAt(Rounds / 2) / rates[other].Order().ElementAt(Rounds / 2);
        return Target.Judge($"median of uniform reads over {keys:N0} keys, current to other", ratio, 0.6, isLeast: true) && errors == 0;
    }
}
