using System.CommandLine;
using System.IO.Compression;
using System.Runtime.InteropServices;
using OrleansKv.Commands;
using OrleansKv.Commands.Processes;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// This store beside etcd and Redis, with three processes each. Every row has new clusters, so that it does not depend on the rows before.
/// Rounds are interleaved, so that a machine that slows down slows all.
/// </summary>
internal sealed class PeersBenchmark(int rounds, TimeSpan roundTime)
{
    /// <summary>.NET needs so long to optimize the code that a load runs. The other stores get one round.</summary>
    internal const int WarmUpRounds = 6;

    private long _errors;

    public static async Task<int> RunAsync(string[] args)
    {
        var names = new Argument<string[]>("ROW") { Description = "All when left out." };
        names.AcceptOnlyFromAmong([.. PeerRow.All.Select(static row => row.Name), MgetRow.Name, SetRow.Name]);
        var rounds = Symbols.Number("--rounds", "How many rounds each row has.", 3, 1, 99);
        var seconds = Symbols.Number("--seconds", "How long a round lasts.", 5, 1, 60);
        var command = new RootCommand("Three nodes beside etcd and Redis.") { names, rounds, seconds };
        command.SetAction((parsed, _) =>
        {
            var chosen = parsed.GetValue(names) ?? [];
            var benchmark = new PeersBenchmark(parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)));
            return RunAsync((data, token) => benchmark.CompareAsync(name => chosen is [] || chosen.Contains(name), data, token));
        });
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    /// <summary>Runs a benchmark with a directory of its own, and ends it when this process is told to end.</summary>
    internal static async Task<int> RunAsync(Func<DirectoryInfo, CancellationToken, Task<int>> benchmark)
    {
        using var stop = new CancellationTokenSource();
        Action<PosixSignalContext> onSignal = signal =>
        {
            signal.Cancel = true;
            stop.Cancel();
        };
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, onSignal);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, onSignal);
        var data = Directory.CreateTempSubdirectory("orleanskv-bench-");
        try
        {
            return await benchmark(data, stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return 130;
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    internal static async Task<(string Package, string Tool)> UnpackAsync(DirectoryInfo data, CancellationToken token)
    {
        var package = Environment.GetEnvironmentVariable("KV_PACKAGE")
            ?? throw new InvalidOperationException("KV_PACKAGE must name the tool's package. ./kv bench builds it.");
        return (package, await UnpackAsync(package, data, token));
    }

    /// <summary>The assemblies of the two tools of a comparison. The current one is the package's unless it is given.</summary>
    internal static async Task<(string? Before, string Current)> ToolsAsync(
        FileInfo? before, FileInfo? current, DirectoryInfo data, CancellationToken token)
    {
        current ??= new((await UnpackAsync(data, token)).Tool);
        if (before is null or { Extension: ".dll" }) return (before?.FullName, current.FullName);
        return (await UnpackAsync(before.FullName, data.CreateSubdirectory("package"), token), current.FullName);
    }

    internal static async Task<string> UnpackAsync(string package, DirectoryInfo data, CancellationToken token)
    {
        await ZipFile.ExtractToDirectoryAsync(package, Path.Combine(data.FullName, "tool"), token);
        return data.GetFiles("kv.dll", SearchOption.AllDirectories).SingleOrDefault()?.FullName
            ?? throw new InvalidOperationException($"{package} is not a package of the tool.");
    }

    private async Task<int> CompareAsync(Func<string, bool> isChosen, DirectoryInfo data, CancellationToken token)
    {
        var rows = Array.FindAll(PeerRow.All, row => isChosen(row.Name));
        var (package, tool) = await UnpackAsync(data, token);
        Console.WriteLine($"peers: three processes each on {Environment.ProcessorCount} cores, synced logs, "
            + $"{Workload.ValueBytes}-byte values, medians of {rounds} interleaved rounds of {roundTime.TotalSeconds:0} s");
        Console.WriteLine($"{Path.GetFileName(package)} on {RuntimeInformation.FrameworkDescription}");
        foreach (var program in new[] { "etcd", RedisPeer.Program })
            Console.WriteLine((await Programs.RunAsync(Programs.Piped(program, "--version"), token)).Said.Split('\n')[0]);
        Console.WriteLine();
        if (rows.Length > 0) PeersTable.PrintHead("etcd's");

        var ratios = new List<double>();
        foreach (var row in rows)
        {
            var directory = data.CreateSubdirectory(row.Name);
            ratios.Add(await MeasureAsync(row, tool, directory, token));
            directory.Delete(recursive: true);
        }

        Console.WriteLine();
        var isWell = _errors == 0;
        foreach (var (row, ratio) in rows.Zip(ratios))
            if (row.Target is { } target) isWell &= Target.Judge($"{row.Name}, of etcd's rate", ratio, target, isLeast: true);
        if (isChosen(MgetRow.Name)) isWell &= await MgetRow.RunAsync(rounds, roundTime, tool, data.CreateSubdirectory(MgetRow.Name), token);
        if (isChosen(SetRow.Name)) isWell &= await SetRow.RunAsync(rounds, roundTime, tool, data.CreateSubdirectory(SetRow.Name), token);
        return isWell ? 0 : 1;
    }

    /// <summary>Prints a row, and returns the ratio of this store's rate to etcd's.</summary>
    private async Task<double> MeasureAsync(PeerRow row, string tool, DirectoryInfo data, CancellationToken token)
    {
        await using var kv = new KvNodes(data, tool);
        await kv.StartAsync(token);
        await kv.ConfigureAsync(KvNodes.Bucket, row.Bucket, token);
        await using var etcd = new EtcdPeer(data);
        await etcd.StartAsync(token);
        await using var redis = new RedisPeer(data);
        if (row.HasRedis) await redis.StartAsync(token);
        Peer[] peers = row.HasRedis ? [kv, etcd, redis] : [kv, etcd];

        var workloads = peers.ToDictionary(static peer => peer, _ => row.NewWorkload());
        if (row.OwnWorkload is { } own) workloads[kv] = own.New();
        var results = peers.ToDictionary(static peer => peer, static _ => new List<PeerRound>());
        foreach (var peer in peers) await FillAsync(peer, workloads[peer]).WaitAsync(token);
        for (var round = 0; round < rounds; round++)
        {
            // A server that was killed starts cold again.
            foreach (var peer in round == 0 || row.Kills ? peers : [])
            {
                var load = new SocketLoad(peer.Doors, peer.NewWire, workloads[peer]);
                await load.RunAsync(PeerRow.Many, roundTime * (peer == kv ? WarmUpRounds : 1)).WaitAsync(token);
            }

            foreach (var peer in peers) results[peer].Add(await RunRoundAsync(row, peer, workloads[peer], round, token));
            foreach (var peer in row.Kills ? peers : []) await peer.RestartAsync(round % Peer.Nodes, token);
        }

        foreach (var peer in peers)
        {
            await workloads[peer].CheckAsync(peer).WaitAsync(token);
            var store = peer == kv && row.OwnWorkload?.Label is { } label ? $"{peer.Name}, {label}" : peer.Name;
            PeersTable.Print(row.Name, store, results[peer], row.Rate is null ? results[etcd] : null);
        }

        return PeersTable.Ratio(results[kv], results[etcd]);
    }

    internal static async Task FillAsync(Peer peer, Workload workload)
    {
        var (keys, load) = (workload.Existing, new SocketLoad(peer.Doors, peer.NewWire, Workload.NewKeys(workload.Fill)));
        var report = await load.RunAsync(2 * Peer.Nodes, Timeout.InfiniteTimeSpan, keys);
        if (report.Errors > 0) throw new InvalidOperationException($"{peer.Name} refused {report.Errors} of the first {keys} writes.");
    }

    private async Task<PeerRound> RunRoundAsync(PeerRow row, Peer peer, Workload workload, int round, CancellationToken token)
    {
        // A single caller gets another server in each round: etcd's leader is faster than its followers.
        var first = round % peer.Doors.Length;
        var load = new SocketLoad([.. peer.Doors[first..], .. peer.Doors[..first]], peer.NewWire, workload) { Rate = row.Rate };
        var (servers, own) = (peer.ProcessorTime, Environment.CpuUsage.TotalTime);
        // A p99.9 needs more samples than a fixed rate gives in one round's time.
        var running = load.RunAsync(row.Connections, row.Rate is null ? roundTime : 3 * roundTime);
        if (row.Kills)
        {
            await Task.Delay(roundTime, token);
            peer.Servers[round % Peer.Nodes].Kill();
        }

        var report = await running.WaitAsync(token);
        _errors += report.Errors;
        return new PeerRound(report, row.Kills ? null : peer.ProcessorTime - servers, Environment.CpuUsage.TotalTime - own);
    }
}
