using System.CommandLine;
using System.Diagnostics;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;
using StackExchange.Redis;

namespace OrleansKv.Benchmarks.Collections;

/// <summary>One element of a large Redis collection beside one of a small one, and a queue that many elements have passed.</summary>
internal sealed class CollectionsBenchmark(IDatabase redis, int elements, TimeSpan time)
{
    private const int Rounds = 3, Small = 100, Backlog = 50_000, AtOnce = 1_000;

    public static async Task<int> RunAsync(string[] args)
    {
        var elements = Symbols.Number("--elements", "Of the large collections.", 1_000_000, Small, 100_000_000);
        var passed = Symbols.Number("--passed", "The elements that pass the old queue.", 10_000_000, 0, 1_000_000_000);
        var seconds = Symbols.Number("--seconds", "How long a row is measured in each of three rounds.", 2, 1, 600);
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var command = new RootCommand("Large Redis collections.") { elements, passed, seconds, tool };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, token) =>
        {
            var (_, current) = await PeersBenchmark.ToolsAsync(before: null, parsed.GetValue(tool), data, token);
            await using var kv = new KvNodes(data.CreateSubdirectory("kv"), current) { SpeaksResp = true };
            await kv.StartAsync(token);
            await using var redis = await ConnectionMultiplexer.ConnectAsync($"{kv.RedisDoors[0]},connectTimeout=60000,syncTimeout=60000");
            var time = TimeSpan.FromSeconds(parsed.GetValue(seconds));
            var rows = new CollectionsBenchmark(redis.GetDatabase(), parsed.GetValue(elements), time);
            return await rows.RunElementsAsync() & await rows.RunQueueAsync(parsed.GetValue(passed)) ? 0 : 1;
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private static RedisValue NameOf(int number) => $"player-{number:D9}";

    private static double Median(List<double> figures) => figures.Order().ElementAt(figures.Count / 2);

    private async Task<bool> RunElementsAsync()
    {
        var clock = Stopwatch.StartNew();
        foreach (var count in (int[])[Small, elements])
        {
            foreach (var some in Enumerable.Range(0, count).Chunk(10 * AtOnce))
            {
                await redis.HashSetAsync($"hash-{count}", [.. some.Select(static i => new HashEntry(NameOf(i), i))]);
                await redis.SortedSetAddAsync(
                    $"zset-{count}", [.. some.Select(static i => new SortedSetEntry(NameOf(i), Random.Shared.Next()))]);
            }
        }

        Console.WriteLine($"collections: a hash and a sorted set of {elements:N0}, filled in {clock.Elapsed.TotalSeconds:N0} s\n");
        Console.WriteLine($"| command | callers | with {Small}, per second | with {elements:N0} | cost |\n|---|---:|---:|---:|---:|");
        (string Name, Func<int, RedisValue, Task> Call)[] rows =
        [
            ("HGET", (count, name) => redis.HashGetAsync($"hash-{count}", name)),
            ("ZRANK", (count, name) => redis.SortedSetRankAsync($"zset-{count}", name)),
            ("HSET", (count, name) => redis.HashSetAsync($"hash-{count}", name, Random.Shared.Next())),
            ("ZADD", (count, name) => redis.SortedSetAddAsync($"zset-{count}", name, Random.Shared.Next())),
        ];
        var costs = new List<(string Row, double Cost)>();
        foreach (var (callers, (name, call)) in from callers in (int[])[1, 32] from row in rows select (callers, row))
        {
            var (small, large) = await CompareAsync(callers, () => CallAsync(Small), () => CallAsync(elements));
            Console.WriteLine($"| {name} | {callers} | {small:N0} | {large:N0} | {small / large:N1} |");
            costs.Add(($"{name} by {callers}", small / large));

            Task CallAsync(int count) => call(count, NameOf(Random.Shared.Next(count)));
        }

        Console.WriteLine();
        return costs.Count(static each => !Target.Judge($"the cost of {each.Row}", each.Cost, 3, isLeast: false)) == 0;
    }

    /// <summary>Both queues have the same backlog.</summary>
    private async Task<bool> RunQueueAsync(int passed)
    {
        foreach (var (queue, count) in ((string, int)[])[("old", Backlog + passed), ("new", Backlog)])
        {
            for (var pushed = 0; pushed < count; pushed += 10 * AtOnce)
            {
                await redis.ListRightPushAsync(queue, [.. Enumerable.Range(pushed, 10 * AtOnce).Select(NameOf)]);
                if (pushed >= Backlog) await redis.ListLeftPopAsync(queue, 10 * AtOnce);
            }
        }

        var (young, old) = await CompareAsync(callers: 1, () => PassAsync("new"), () => PassAsync("old"));
        Console.WriteLine($"\nqueue: {young:N0} pushes and pops a second on a new one, {old:N0} after {passed:N0} elements\n");
        return Target.Judge("the old queue's rate, to the new one's", old / young, 1, isLeast: true);

        async Task PassAsync(string queue)
        {
            await redis.ListRightPushAsync(queue, NameOf(Random.Shared.Next()));
            await redis.ListLeftPopAsync(queue);
        }
    }

    /// <summary>The medians of interleaved rounds, after one that warms up.</summary>
    private async Task<(double First, double Second)> CompareAsync(int callers, Func<Task> first, Func<Task> second)
    {
        List<double> firsts = [], seconds = [];
        for (var round = 0; round <= Rounds; round++)
        {
            firsts.Add(await RateAsync(callers, first));
            seconds.Add(await RateAsync(callers, second));
        }

        return (Median(firsts[1..]), Median(seconds[1..]));
    }

    private async Task<double> RateAsync(int callers, Func<Task> call)
    {
        var (clock, count) = (Stopwatch.StartNew(), 0);
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            for (; clock.Elapsed < time; Interlocked.Increment(ref count)) await call();
        }));
        return count / clock.Elapsed.TotalSeconds;
    }
}
