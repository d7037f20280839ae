using System.CommandLine;
using System.Diagnostics;
using OrleansKv.Commands;
using StackExchange.Redis;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>What the order of a Redis connection's commands costs: in free order, in strict order, and in another tool.</summary>
internal static class OrderBenchmark
{
    private const int Keys = 20_000, Rounds = 3;

    private static readonly byte[] Value = new byte[100];
    private static readonly TimeSpan Life = TimeSpan.FromHours(1), WarmUp = TimeSpan.FromSeconds(15);

    /// <summary>Each caller repeats its step, which returns how many commands it has run.</summary>
    private static readonly (string Name, int Callers, Func<IDatabase, Task<int>> Step)[] Rows =
    [
        ("pipelines of 500 SET", 1, static async redis =>
            (await Task.WhenAll(Enumerable.Range(0, 500).Select(_ => redis.StringSetAsync(AnyKey(), Value)))).Length),
        ("64 callers: 80 % GET, 20 % SET", 64, static redis => UseCacheAsync(redis, deletes: 0)),
        ("64 callers: 75 % GET, 20 % SET, 5 % DEL", 64, static redis => UseCacheAsync(redis, deletes: 5)),
    ];

    public static async Task<int> RunAsync(string[] args)
    {
        var seconds = Symbols.Number("--seconds", "How long a row is measured in each of three rounds.", 5, 1, 600);
        var before = Symbols.Value<FileInfo>("--before", "FILE", "A package or kv.dll whose rates are the measure.").AcceptExistingOnly();
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var command = new RootCommand("What the order in a Redis pipeline costs.") { seconds, before, tool };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync((data, token) => CompareAsync(
            parsed.GetValue(before), parsed.GetValue(tool), TimeSpan.FromSeconds(parsed.GetValue(seconds)), data,
            token)));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private static RedisKey AnyKey() => $"key-{Random.Shared.Next(Keys)}";

    private static async Task<int> UseCacheAsync(IDatabase redis, int deletes)
    {
        var pick = Random.Shared.Next(100);
        await (pick < 20 ? redis.StringSetAsync(AnyKey(), Value, Life)
            : pick < 20 + deletes ? redis.KeyDeleteAsync(AnyKey()) : (Task)redis.StringGetAsync(AnyKey()));
        return 1;
    }

    private static async Task<int> CompareAsync(
        FileInfo? other, FileInfo? built, TimeSpan time, DirectoryInfo data, CancellationToken token)
    {
        var (before, tool) = await PeersBenchmark.ToolsAsync(other, built, data, token);
        await using var earlier = before is null ? null : new Side("before", before, data);
        await using Side free = new("free", tool, data), strict = new("strict", tool, data);
        Side[] sides = earlier is null ? [free, strict] : [earlier, free, strict];
        foreach (var side in sides) await side.StartAsync(token);
        Console.WriteLine($"order: one connection to one of three nodes on {Environment.ProcessorCount} cores. Commands a second, as the "
            + $"median of {Rounds} rounds, and as a part of the first column.\n");
        Console.WriteLine($"| | {string.Join(" | ", sides.Select(static side => side.Name))} |");
        foreach (var (name, callers, step) in Rows)
        {
            var rates = Array.ConvertAll(sides, static _ => new List<double>());
            foreach (var side in sides) await side.MeasureAsync(callers, step, WarmUp);
            for (var round = 0; round < Rounds; round++)
                foreach (var (side, own) in sides.Zip(rates)) own.Add(await side.MeasureAsync(callers, step, time));
            var medians = Array.ConvertAll(rates, static own => own.Order().ElementAt(Rounds / 2));
            Console.WriteLine($"| {name} | {string.Join(" | ", medians.Select(rate => $"{rate:N0} ({rate / medians[0]:0.00})"))} |");
        }

        return 0;
    }

    private sealed class Side(string name, string tool, DirectoryInfo data) : IAsyncDisposable
    {
        private readonly KvNodes _nodes = new(data.CreateSubdirectory(name), tool)
        {
            SpeaksResp = true,
            Adjust = settings => settings["Kv__Redis__StrictOrder"] = $"{name == "strict"}",
        };

        private ConnectionMultiplexer? _redis;

        public string Name => name;

        public async Task StartAsync(CancellationToken token)
        {
            await _nodes.StartAsync(token);
            _redis = await ConnectionMultiplexer.ConnectAsync($"{_nodes.RedisDoors[0]},connectTimeout=60000,syncTimeout=60000");
            foreach (var some in Enumerable.Range(0, Keys).Chunk(500))
                await Task.WhenAll(some.Select(key => _redis.GetDatabase().StringSetAsync($"key-{key}", Value)));
        }

        public async Task<double> MeasureAsync(int callers, Func<IDatabase, Task<int>> step, TimeSpan time)
        {
            var (clock, redis) = (Stopwatch.StartNew(), _redis!.GetDatabase());
            var counts = await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
            {
                var count = 0;
                while (clock.Elapsed < time) count += await step(redis);
                return count;
            }));
            return counts.Sum() / clock.Elapsed.TotalSeconds;
        }

        public async ValueTask DisposeAsync()
        {
            if (_redis is not null) await _redis.DisposeAsync();
            await _nodes.DisposeAsync();
        }
    }
}
