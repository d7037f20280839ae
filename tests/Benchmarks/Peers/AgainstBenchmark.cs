using System.CommandLine;
using OrleansKv.Commands;
using OrleansKv.Commands.Processes;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// The working tree's tool beside other packages and etcd. One cluster of each serves all rows, so its code is optimized for mixed work.
/// </summary>
internal sealed class AgainstBenchmark(AgainstRow[] rows, int rounds, int seconds, int warmUpSeconds, bool countsMessages)
{
    private readonly List<Peer> _peers = [];
    private readonly List<AgainstSide> _sides = [];

    public static async Task<int> RunAsync(string[] args)
    {
        var packages = new Argument<FileInfo[]>("PACKAGE")
        {
            Description = "The tool's .nupkg. ./kv takes commits too.",
            Arity = ArgumentArity.OneOrMore,
        }.AcceptExistingOnly();
        var names = Choice(
            "--rows", "The kinds of work.", [.. AgainstRow.All.Select(static row => row.Name)],
            [.. AgainstRow.All.Where(static row => !row.IsOptional).Select(static row => row.Name)]);
        var etcd = Choice("--etcd", "How etcd is called.", ["http", "grpc", "none"], ["http", "grpc"]);
        var rounds = Symbols.Number("--rounds", "How many warm rounds each row has.", 3, 1, 99);
        var seconds = Symbols.Number("--seconds", "How long one side runs one row in a round.", 4, 1, 60);
        var warmUp = Symbols.Number("--warm-up", "Seconds of load on each cluster before the warm rounds.", 60, 1, 3_600);
        var noMessages = new Option<bool>("--no-messages") { Description = "Leaves Orleans' meter off, which costs some CPU." };
        var command = new RootCommand("The working tree beside other commits.")
        {
            packages, names, rounds, seconds, warmUp, etcd, noMessages,
        };
        command.SetAction((parsed, _) =>
        {
            var benchmark = new AgainstBenchmark(
                Array.FindAll(AgainstRow.All, row => parsed.GetRequiredValue(names).Contains(row.Name)),
                parsed.GetValue(rounds), parsed.GetValue(seconds), parsed.GetValue(warmUp), !parsed.GetValue(noMessages));
            return PeersBenchmark.RunAsync(
                (data, token) => benchmark.CompareAsync(parsed.GetRequiredValue(packages), parsed.GetRequiredValue(etcd), data, token));
        });
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    internal static Option<string[]> Choice(string name, string description, string[] all, string[] usual) =>
        new Option<string[]>(name) { Description = description, AllowMultipleArgumentsPerToken = true, DefaultValueFactory = _ => usual }
            .AcceptOnlyFromAmong(all);

    private async Task<int> CompareAsync(FileInfo[] others, string[] etcdProtocols, DirectoryInfo data, CancellationToken token)
    {
        try
        {
            Console.WriteLine($"against: three processes each on {Environment.ProcessorCount} cores, {Workload.ValueBytes}-byte values");
            var directory = data.CreateSubdirectory("current");
            var (package, tool) = await PeersBenchmark.UnpackAsync(directory, token);
            await StartKvAsync("current", package, tool, directory, token);
            foreach (var other in others)
            {
                directory = data.CreateSubdirectory($"{_sides.Count}");
                tool = await PeersBenchmark.UnpackAsync(other.FullName, directory, token);
                var name = $"{_sides.Count}: {Path.GetFileNameWithoutExtension(other.Name)}";
                await StartKvAsync(name, other.FullName, tool, directory, token);
            }

            AgainstSide[] tools = [.. _sides];
            if (!etcdProtocols.Contains("none")) await StartEtcdAsync(etcdProtocols, data, token);
            var first = (int)Math.Ceiling((double)warmUpSeconds / (rows.Length * seconds));
            // Earlier commits miss deadlines while their code is compiled, which says nothing of the working tree.
            foreach (var other in tools[1..])
                other.OnErrors = (row, count) => Console.WriteLine($"{other.Name}, {row.Name}: {count} requests failed.");
            await MeasureAsync($"The first {first * rows.Length * seconds} s under load", tools, first, token);
            foreach (var other in tools) other.OnErrors = null;
            await MeasureAsync("Warm", [.. _sides], rounds, token);
            return 0;
        }
        catch (Exception failure) when (failure is InvalidOperationException or HttpRequestException or InvalidDataException)
        {
            await Console.Error.WriteLineAsync($"The run failed. {failure.Message}");
            return 1;
        }
        finally
        {
            foreach (var peer in _peers) await peer.DisposeAsync();
        }
    }

    private async Task StartKvAsync(string name, string package, string tool, DirectoryInfo data, CancellationToken token)
    {
        Console.WriteLine($"{name} is {package}");
        _peers.Add(new KvNodes(data, tool) { Adjust = Adjust, AlsoSpeaksResp = rows.Any(static row => row.SpeaksResp) });
        await _peers[^1].StartAsync(token);
        await AddAsync(new AgainstSide(name, _peers[^1]) { CountsMessages = countsMessages }, token);

        void Adjust(Dictionary<string, string> settings)
        {
            // Release c601a0c has no seeds, but all releases find each other through a directory.
            settings.Remove("Kv__Clustering__Seeds");
            settings["Kv__Clustering__Directory"] = Path.Combine(data.FullName, "members");
            if (countsMessages) AgainstSide.CountMessages(settings);
        }
    }

    private async Task StartEtcdAsync(string[] protocols, DirectoryInfo data, CancellationToken token)
    {
        Console.WriteLine((await Programs.RunAsync(Programs.Piped("etcd", "--version"), token)).Said.Split('\n')[0]);
        _peers.Add(new EtcdPeer(data));
        await _peers[^1].StartAsync(token);
        foreach (var protocol in protocols)
            await AddAsync(new AgainstSide($"etcd, {protocol}", _peers[^1]) { SpeaksGrpc = protocol == "grpc" }, token);
    }

    private async Task AddAsync(AgainstSide side, CancellationToken token)
    {
        foreach (var row in rows) await side.PrepareAsync(row, mayLack: row.IsOptional && _sides.Count > 0, token);
        _sides.Add(side);
    }

    private async Task MeasureAsync(string title, AgainstSide[] sides, int count, CancellationToken token)
    {
        Console.WriteLine($"\n{title}: medians of {count} rounds of {seconds} s\n");
        var results = rows.SelectMany(row => sides.Where(side => side.Has(row)), static (row, side) => (row, side))
            .ToDictionary(static cell => cell, static _ => new List<AgainstRound>());
        for (var round = 0; round < count; round++)
        {
            // A cluster still compiles and collects after its turn. That must not always slow the same side.
            AgainstSide[] order = [.. sides[(round % sides.Length)..], .. sides[..(round % sides.Length)]];
            if (sides.Length > 2 && round % 2 == 1) order.AsSpan(1).Reverse();
            foreach (var row in rows)
                foreach (var side in order.Where(side => side.Has(row)))
                    results[(row, side)].Add(await side.MeasureAsync(row, round, TimeSpan.FromSeconds(seconds), token));
        }

        Console.WriteLine("| row | side | ops/s | range | current to this | CPU µs | user µs | bytes | messages | syncs |");
        Console.WriteLine("|---|---|---:|---:|---:|---:|---:|---:|---:|---:|");
        foreach (var ((row, side), measured) in results) Print(row, side, measured, side == sides[0] ? null : results[(row, sides[0])]);
    }

    private static void Print(AgainstRow row, AgainstSide side, List<AgainstRound> measured, List<AgainstRound>? current)
    {
        var rate = Median(measured, static round => round.Rate);
        var ratio = current is null ? null : Median(current, static round => round.Rate) / rate;
        Console.WriteLine(
            $"| {row.Name} | {side.Name} | {rate:0} "
            + $"| {measured.Min(static round => round.Rate):0} to {measured.Max(static round => round.Rate):0} | {ratio:0.00} "
            + $"| {Median(measured, static round => round.Microseconds):0} | {Median(measured, static round => round.UserMicroseconds):0} "
            + $"| {Median(measured, static round => round.Bytes):0} "
            + $"| {Median(measured, static round => round.Messages):0.00} | {Median(measured, static round => round.Syncs):0.000} |");
    }

    internal static double? Median(List<AgainstRound> measured, Func<AgainstRound, double?> of)
    {
        var sorted = measured.Select(of).OfType<double>().Order().ToList();
        return sorted.Count == 0 ? null : (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
    }
}
