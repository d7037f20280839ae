using System.CommandLine;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Sick;

/// <summary>Gives one node each ailment in turn, and compares the latency at the others with that when the node is dead.</summary>
/// <param name="logs">Where the servers' logs are kept, if anywhere.</param>
internal sealed class SickBenchmark(TrialPlan[] plans, int rounds, DirectoryInfo? logs)
{
    /// <summary>The most requests a second of each kind in a warm-up.</summary>
    private const int WarmUpRate = 200;

    public static async Task<int> RunAsync(string[] args)
    {
        string[] all = [.. Ailment.All.Select(static ailment => ailment.Name)];
        var names = new Argument<string[]>("AILMENT")
        {
            Description = "All when left out. Ratios need dead.\n"
                + string.Join('\n', Ailment.All.Select(static ailment => $"{ailment.Name}: {ailment.Meaning}")),
            HelpName = "AILMENT",
        }.AcceptOnlyFromAmong(all);
        var sizes = AgainstBenchmark.Choice("--nodes", "The sizes of the clusters.", ["3", "5"], ["3", "5"]);
        var etcd = AgainstBenchmark.Choice("--etcd", "Which member of etcd is hit.", ["leader", "follower", "none"], ["leader"]);
        var seconds = Symbols.Number("--seconds", "How long latencies are counted, from 5 s after the trouble began.", 20, 1, 600);
        var rounds = Symbols.Number("--rounds", "How often each ailment is tried.", 1, 1, 99);
        var rate = Symbols.Number("--rate", "Requests a second of each kind.", 20, 1, 250);
        var toSick = new Option<bool>("--to-sick") { Description = "Sends the load to the sick node, and judges no latency." };
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var logs = Symbols.Value<DirectoryInfo>("--logs", "DIR", "Keeps the servers' logs there.");
        var command = new RootCommand("One sick node beside a dead one.")
        {
            names, sizes, seconds, rounds, rate, etcd, toSick, tool, logs,
        };
        command.SetAction((parsed, _) =>
        {
            var chosen = parsed.GetValue(names) is { Length: > 0 } some ? some : all;
            var plans = Ailment.All.Where(ailment => chosen.Contains(ailment.Name)).Select(ailment => new TrialPlan(
                ailment, parsed.GetValue(rate), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(toSick)));
            var benchmark = new SickBenchmark([.. plans], parsed.GetValue(rounds), parsed.GetValue(logs));
            return PeersBenchmark.RunAsync((data, token) => benchmark.CompareAsync(
                [.. parsed.GetRequiredValue(sizes).Distinct().Select(int.Parse)], [.. parsed.GetRequiredValue(etcd).Except(["none"])],
                parsed.GetValue(tool)?.FullName, data, token));
        });
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private async Task<int> CompareAsync(int[] sizes, string[] etcdMembers, string? built, DirectoryInfo data, CancellationToken token)
    {
        if (!Environment.IsPrivilegedProcess)
        {
            Console.Error.WriteLine("This benchmark makes network namespaces, which takes root's rights.");
            return 1;
        }

        var (source, tool) = built is null ? await PeersBenchmark.UnpackAsync(data, token) : (built, built);
        var library = SlowDisk.Compile(data.FullName);
        Console.WriteLine($"sick: {Path.GetFileName(source)} on {Environment.ProcessorCount} cores, {plans[0].Rate} requests a second "
            + $"of each kind to the {(plans[0].LoadsSick ? "sick node" : "healthy nodes")}, "
            + $"counted for {plans[0].Counted.TotalSeconds:0} s from {Trial.Onset.TotalSeconds:0} s on; rounds: {rounds}\n");

        var isWell = true;
        var etcdPlans = Array.FindAll(plans, static plan => !plan.Ailment.IsOfDisk);
        foreach (var size in sizes)
        {
            var table = await MeasureAsync(
                $"OrleansKv, {size} nodes", plans, data.CreateSubdirectory($"kv-{size}"),
                at => new KvHosts(size, at, tool, library), token);
            isWell &= table.Judge();
            Console.WriteLine();
            foreach (var member in etcdPlans.Length > 0 ? etcdMembers : [])
            {
                await MeasureAsync(
                    $"etcd, {member} of {size}", etcdPlans, data.CreateSubdirectory($"etcd-{size}-{member}"),
                    at => new EtcdHosts(size, at, hitsLeader: member == "leader"), token);
            }
        }

        return isWell ? 0 : 1;
    }

    private async Task<SickTable> MeasureAsync(
        string title, TrialPlan[] chosen, DirectoryInfo data, Func<DirectoryInfo, Hosts> newHosts, CancellationToken token)
    {
        SickTable? table = null;
        // A node gets its roles back later after each relapse. So each round has a new cluster.
        foreach (var round in Enumerable.Range(1, rounds))
        {
            var directory = data.CreateSubdirectory($"{data.Name}-round-{round}");
            try
            {
                await using var hosts = newHosts(directory);
                await hosts.StartAsync(token);
                table ??= new SickTable(title, [.. hosts.Kinds.Select(static kind => kind.Name)]);
                SickTable.PrintErrors("warm-up", await ScheduledLoad.WarmUpAsync(hosts.Kinds, hosts.All, WarmUpRate, hosts.WarmUp, token));
                foreach (var plan in chosen)
                {
                    var trial = new Trial(hosts, plan);
                    await trial.RunAsync(token);
                    table.Add(trial);
                }
            }
            finally
            {
                if (logs is not null) KeepLogs(directory, Directory.CreateDirectory(Path.Combine(logs.FullName, directory.Name)));
            }
        }

        table!.Print();
        return table;
    }

    private static void KeepLogs(DirectoryInfo from, DirectoryInfo to)
    {
        foreach (var log in from.GetFiles("*.log")) log.CopyTo(Path.Combine(to.FullName, log.Name), overwrite: true);
    }
}
