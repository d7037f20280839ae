using System.CommandLine;
using System.Numerics;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>One large cluster beside clusters of three with as many nodes in all. Those share nothing, so they scale perfectly.</summary>
internal sealed class ScaleBenchmark(ScaleBenchmark.Route[] routes, AgainstRow[] workloads, TimeSpan roundTime, bool countsMessages)
{
    private const int Size = 12;

    private static readonly Route[] Routes = [new("any-node", 32), new("any-node-128", 128), new("first-replica", 32, true)];
    private static readonly string[] Workloads = ["overwrite", "read", "write-linearizable"];

    private readonly List<Peer> _clusters = [];
    private long _errors;

    public static async Task<int> RunAsync(string[] args)
    {
        var names = Array.ConvertAll(Routes, static route => route.Name);
        var rows = AgainstBenchmark.Choice("--rows", "Where requests go, and over how many connections.", names, names);
        var workloads = AgainstBenchmark.Choice("--workloads", "The kinds of work.", Workloads, Workloads);
        var rounds = Symbols.Number("--rounds", "How many rounds count.", 3, 1, 99);
        var seconds = Symbols.Number("--seconds", "How long one side runs one row and workload in a round.", 5, 1, 60);
        var warmUp = Symbols.Number("--warm-up", "Seconds of load on each side before those rounds.", 240, 0, 3_600);
        var keyRanges = Symbols.Number("--key-ranges", "The key ranges of the large cluster.", 128, 8, 65_536)
            .Refusing(static text => int.TryParse(text, out var number) && !BitOperations.IsPow2(number), "a power of two");
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var noMessages = new Option<bool>("--no-messages") { Description = "Leaves Orleans' meter off, which costs some CPU." };
        var command = new RootCommand($"One cluster of {Size} nodes beside clusters of {Peer.Nodes}.")
        {
            rows, workloads, rounds, seconds, warmUp, keyRanges, tool, noMessages,
        };
        command.SetAction((parsed, _) =>
        {
            var benchmark = new ScaleBenchmark(
                Array.FindAll(Routes, route => parsed.GetRequiredValue(rows).Contains(route.Name)),
                Array.FindAll(AgainstRow.All, row => parsed.GetRequiredValue(workloads).Contains(row.Name)),
                TimeSpan.FromSeconds(parsed.GetValue(seconds)), !parsed.GetValue(noMessages));
            return PeersBenchmark.RunAsync((data, token) => benchmark.CompareAsync(
                parsed.GetValue(tool)?.FullName, parsed.GetValue(keyRanges), parsed.GetValue(warmUp), parsed.GetValue(rounds), data,
                token));
        });
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private async Task<int> CompareAsync(
        string? tool, int keyRanges, int warmUpSeconds, int rounds, DirectoryInfo data, CancellationToken token)
    {
        try
        {
            tool ??= (await PeersBenchmark.UnpackAsync(data, token)).Tool;
            Console.WriteLine($"scale: {Size} processes a side on {Environment.ProcessorCount} cores, {Workload.ValueBytes}-byte values, "
                + $"{keyRanges} key ranges in the large cluster");
            AgainstSide[] sides =
                [await StartAsync(Size, keyRanges, tool, data, token), await StartAsync(Peer.Nodes, null, tool, data, token)];
            var warmUp = (int)Math.Ceiling(warmUpSeconds / (routes.Length * workloads.Length * roundTime.TotalSeconds));
            for (var round = 0; round < warmUp; round++)
            {
                var rates = (await RunRoundAsync(sides, round, token)).ToLookup(static cell => cell.Side, static cell => cell.Round.Rate);
                var means = sides.Select(side => $"{side.Name}: {rates[side].Average():0} ops/s");
                Console.WriteLine($"warm-up {round + 1} of {warmUp}: {string.Join(", ", means)}");
            }

            _errors = 0;
            var cells = new List<Cell>();
            for (var round = 0; round < rounds; round++) cells.AddRange(await RunRoundAsync(sides, warmUp + round, token));
            Console.WriteLine($"\nMedians of {rounds} rounds of {roundTime.TotalSeconds:0} s\n");
            Print(cells, sides);
            return _errors == 0 ? 0 : 1;
        }
        catch (Exception failure) when (failure is InvalidOperationException or HttpRequestException or InvalidDataException)
        {
            await Console.Error.WriteLineAsync($"The run failed. {failure.Message}");
            return 1;
        }
        finally
        {
            foreach (var cluster in _clusters) await cluster.DisposeAsync();
        }
    }

    private async Task<AgainstSide> StartAsync(int nodes, int? keyRanges, string tool, DirectoryInfo data, CancellationToken token)
    {
        var (name, first) = ($"{Size / nodes} of {nodes}", _clusters.Count);
        for (var i = 0; i < Size / nodes; i++)
        {
            // One after the other, or two could take the same free ports.
            _clusters.Add(new KvNodes(data.CreateSubdirectory($"{_clusters.Count}"), tool, nodes) { Adjust = Adjust });
            await _clusters[^1].StartAsync(token);
        }

        var side = new AgainstSide(name, [.. _clusters[first..]]) { CountsMessages = countsMessages, OnErrors = Report };
        foreach (var workload in workloads) await side.PrepareAsync(workload, mayLack: false, token);
        return side;

        void Adjust(Dictionary<string, string> settings)
        {
            if (keyRanges is not null) settings["Kv__Ring__KeyRanges"] = $"{keyRanges}";
            if (countsMessages) AgainstSide.CountMessages(settings);
        }

        void Report(AgainstRow row, long errors)
        {
            _errors += errors;
            Console.WriteLine($"{name}, {row.Name} over {row.Connections} connections: {errors} requests failed.");
        }
    }

    private async Task<List<Cell>> RunRoundAsync(AgainstSide[] sides, int round, CancellationToken token)
    {
        var cells = new List<Cell>();
        foreach (var (route, workload) in routes.SelectMany(_ => workloads, static (route, workload) => (route, workload)))
        {
            var row = workload with { Connections = route.Connections * Size, GoesToFirstReplica = route.GoesToFirstReplica };
            // A cluster still compiles and collects after its turn. That must not always slow the same side.
            foreach (var side in round % 2 == 0 ? sides : Enumerable.Reverse(sides))
                cells.Add(new Cell($"{route.Name} | {row.Name}", side, await side.MeasureAsync(row, round, roundTime, token)));
        }

        return cells;
    }

    private static void Print(List<Cell> cells, AgainstSide[] sides)
    {
        Console.WriteLine(
            "| row | workload | clusters | ops/s | range | of perfect | CPU µs | bytes allocated | messages | bytes sent | syncs |");
        Console.WriteLine("|---|---|---|---:|---:|---:|---:|---:|---:|---:|---:|");
        foreach (var row in cells.GroupBy(static cell => cell.Row))
        {
            var bySide = row.ToLookup(static cell => cell.Side, static cell => cell.Round);
            foreach (var side in sides)
            {
                var (rate, rates) = (Median(side, static round => round.Rate), bySide[side].Select(static round => round.Rate).ToList());
                var share = side == sides[0] ? rate / Median(sides[1], static round => round.Rate) : null;
                Console.WriteLine(
                    $"| {row.Key} | {side.Name} | {rate:0} | {rates.Min():0} to {rates.Max():0} | {share:0.00} "
                    + $"| {Median(side, static round => round.Microseconds):0} | {Median(side, static round => round.Bytes):0} "
                    + $"| {Median(side, static round => round.Messages):0.00} | {Median(side, static round => round.SentBytes):0} "
                    + $"| {Median(side, static round => round.Syncs):0.000} |");
            }

            double? Median(AgainstSide side, Func<AgainstRound, double?> of) => AgainstBenchmark.Median([.. bySide[side]], of);
        }
    }

    /// <summary>How the load reaches the nodes. The connections are those to each node.</summary>
    internal sealed record Route(string Name, int Connections, bool GoesToFirstReplica = false);

    private sealed record Cell(string Row, AgainstSide Side, AgainstRound Round);
}
