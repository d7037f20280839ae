using System.CommandLine;
using System.Diagnostics;
using OrleansKv.Commands;
using StackExchange.Redis;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>Work on several keys, and for many listeners, beside another tool.</summary>
internal static class SeveralBenchmark
{
    private const int Rounds = 3, Pipeline = 1_000;

    /// <summary>Each makes a side's load, which runs for a time and returns its rate.</summary>
    private static readonly (string Name, Func<KvNodes, Task<Func<TimeSpan, Task<double>>>> PrepareAsync)[] Rows =
    [
        ("mget", static nodes => OverRespAsync(nodes, Workload.Uniform(Operation.ReadMany))),
        ("mset", static nodes => OverRespAsync(nodes, Workload.Uniform(Operation.WriteMany, SetRow.Keys) with { Existing = 0 })),
        ("transfer", static nodes => PrepareAsync(Transfers.ReadThenWrite(), each => new(nodes.Doors, nodes.NewWire, each))),
        ("publish", PublishAsync),
    ];

    public static async Task<int> RunAsync(string[] args)
    {
        string[] names = [.. Rows.Select(static row => row.Name), .. WatcherLoad.Rows];
        var rows = AgainstBenchmark.Choice("--rows", "The kinds of work.", names, names);
        var seconds = Symbols.Number("--seconds", "How long a row is measured in each of three rounds.", 5, 1, 600);
        var warmUp = Symbols.Number("--warm-up", "Seconds of each row's load on each side before its rounds.", 30, 1, 3_600);
        var before = Symbols.Value<FileInfo>("--before", "FILE", "A package or kv.dll whose rates are the measure.").AcceptExistingOnly();
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var command = new RootCommand("Several keys, and many listeners.") { rows, seconds, warmUp, before, tool };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, token) =>
        {
            var (earlier, current) = await PeersBenchmark.ToolsAsync(parsed.GetValue(before), parsed.GetValue(tool), data, token);
            await using var old = earlier is null ? null : NodesOf("before", earlier, data);
            await using var own = NodesOf("current", current, data);
            var (time, first) = (TimeSpan.FromSeconds(parsed.GetValue(seconds)), TimeSpan.FromSeconds(parsed.GetValue(warmUp)));
            await CompareAsync(old is null ? [own] : [old, own], parsed.GetRequiredValue(rows), time, first, token).WaitAsync(token);
            return 0;
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private static KvNodes NodesOf(string name, string tool, DirectoryInfo data) =>
        new(data.CreateSubdirectory(name), tool) { AlsoSpeaksResp = true };

    private static async Task CompareAsync(KvNodes[] sides, string[] rows, TimeSpan time, TimeSpan warmUp, CancellationToken token)
    {
        foreach (var side in sides)
        {
            await side.StartAsync(token);
            foreach (var bucket in (string[])[KvNodes.RedisBucket, KvNodes.Bucket])
                await side.ConfigureAsync(bucket, PeerRow.Linearizable, token);
        }

        Console.WriteLine($"several: three nodes on {Environment.ProcessorCount} cores, medians of {Rounds} interleaved rounds\n");
        if (!WatcherLoad.Rows.ToHashSet().IsSupersetOf(rows))
            Console.WriteLine("| row | side | operations/s | range | ratio | nodes' CPU µs |\n|---|---|---:|---:|---:|---:|");
        foreach (var (name, prepareAsync) in Rows.Where(row => rows.Contains(row.Name)))
        {
            var loads = new List<(KvNodes Side, Func<TimeSpan, Task<double>> RunAsync, List<(double Rate, double Cpu)> Rounds)>();
            foreach (var side in sides)
            {
                loads.Add((side, await prepareAsync(side), []));
                await loads[^1].RunAsync(warmUp);
            }

            for (var round = 0; round < Rounds; round++)
            {
                foreach (var (side, runAsync, measured) in loads)
                {
                    var (busy, clock, rate) = (side.ProcessorTime, Stopwatch.StartNew(), await runAsync(time));
                    measured.Add((rate, (side.ProcessorTime - busy).TotalMicroseconds / (rate * clock.Elapsed.TotalSeconds)));
                }
            }

            loads.ForEach(static load => load.Rounds.Sort());
            foreach (var (side, _, measured) in loads)
            {
                var (rate, cpu) = measured[Rounds / 2];
                Console.WriteLine($"| {name} | {NameOf(side)} | {rate:N0} | {measured[0].Rate:N0} to {measured[^1].Rate:N0} "
                    + $"| {rate / loads[0].Rounds[Rounds / 2].Rate:0.00} | {cpu:N0} |");
            }
        }

        if (rows.Intersect(WatcherLoad.Rows).Any()) Console.WriteLine($"\n{WatcherLoad.Head}");
        foreach (var row in rows.Intersect(WatcherLoad.Rows))
            foreach (var side in sides)
                Console.WriteLine($"| {row} | {NameOf(side)} {await WatcherLoad.RunAsync(side, row, warmUp, Rounds * time)}");

        string NameOf(KvNodes side) => side == sides[^1] ? "current" : "before";
    }

    private static Task<Func<TimeSpan, Task<double>>> OverRespAsync(KvNodes nodes, Workload workload) =>
        PrepareAsync(workload, each => new(nodes.RedisDoors, static () => new RedisWire(waits: false), each));

    private static async Task<Func<TimeSpan, Task<double>>> PrepareAsync(Workload workload, Func<Workload, SocketLoad> loadOf)
    {
        // Few at once, because new nodes miss deadlines while their code is compiled.
        var filled = await loadOf(Workload.NewKeys(workload.Fill)).RunAsync(Peer.Nodes, Timeout.InfiniteTimeSpan, workload.Existing);
        if (filled.Errors > 0) throw new InvalidOperationException($"{filled.Errors} of the first writes failed.");
        return async time =>
        {
            var report = await loadOf(workload).RunAsync(PeerRow.Many, time);
            if (report.Errors > 0) Console.WriteLine($"{report.Errors} requests failed.");
            return report.Rate;
        };
    }

    /// <summary>One connection publishes at the first node, for a subscriber at the second. A message counts when it has arrived.</summary>
    private static Task<Func<TimeSpan, Task<double>>> PublishAsync(KvNodes nodes) => Task.FromResult(async (TimeSpan time) =>
    {
        await using var publisher = await ConnectionMultiplexer.ConnectAsync($"{nodes.RedisDoors[0]},syncTimeout=60000");
        await using var subscriber = await ConnectionMultiplexer.ConnectAsync($"{nodes.RedisDoors[1]}");
        var (channel, message, count) = (RedisChannel.Literal("news"), new byte[100], 0);
        var arriving = await subscriber.GetSubscriber().SubscribeAsync(channel);
        var clock = Stopwatch.StartNew();
        for (; clock.Elapsed < time; count += Pipeline)
        {
            await Task.WhenAll(Enumerable.Range(0, Pipeline).Select(_ => publisher.GetSubscriber().PublishAsync(channel, message)));
            for (var i = 0; i < Pipeline; i++) await arriving.ReadAsync();
        }

        return count / clock.Elapsed.TotalSeconds;
    });
}
