using System.CommandLine;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Silo;

namespace OrleansKv.Benchmarks.Sick;

/// <summary>Gives one node each ailment in turn, and compares the latency at the others with that when the node is dead.</summary>
/// <param name="logs">Where the servers' logs are kept, if anywhere.</param>
internal sealed class SickBenchmark(TrialPlan[] plans, int rounds, DirectoryInfo? logs)
{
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
        var handback = AgainstBenchmark.Choice(
            "--handback", "After these, the load goes on until the node has its roles back.", [.. all, "none"], ["disk-hangs"]);
        handback.HelpName = "AILMENT|none";
        var seconds = Symbols.Number("--seconds", "How long latencies are counted, from 5 s after the trouble began.", 10, 1, 600);
        var rounds = Symbols.Number("--rounds", "How often each ailment is tried.", 1, 1, 99);
        var rate = Symbols.Number("--rate", "Requests a second of each kind.", 50, 1, 250);
        var toSick = new Option<bool>("--to-sick") { Description = "Sends the load to the sick node, and judges no latency." };
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var logs = Symbols.Value<DirectoryInfo>("--logs", "DIR", "Keeps the servers' logs there.");
        var command = new RootCommand("One sick node beside a dead one.")
        {
            names, sizes, seconds, rounds, rate, etcd, handback, toSick, tool, logs,
        };
        command.SetAction((parsed, _) =>
        {
            var chosen = parsed.GetValue(names) is { Length: > 0 } some ? some : all;
            var plans = Ailment.All.Where(ailment => chosen.Contains(ailment.Name)).Select(ailment => new TrialPlan(
                ailment, parsed.GetValue(rate), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(toSick),
                parsed.GetRequiredValue(handback).Contains(ailment.Name)));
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
        try
        {
            await using var hosts = newHosts(data);
            await hosts.StartAsync(token);
            var table = new SickTable(title, [.. hosts.Kinds.Select(static kind => kind.Name)]);
            Host[] marked = [];
            foreach (var plan in Enumerable.Repeat(chosen, rounds).SelectMany(static round => round))
            {
                // A node that was sick gets its roles back later each time. A restart makes it forget.
                foreach (var host in marked) await hosts.RestartAsync(host, token);
                var trial = new Trial(hosts, plan);
                await trial.RunAsync(token);
                table.Add(trial);
                // Its ailment may have been noticed after the last look.
                var wasSick = hosts is KvHosts && !plan.Ailment.IsControl && plan.Ailment != Ailment.Dead;
                marked = Array.FindAll(hosts.All, host => trial.FalseAlarms.Contains(host.Name) || (wasSick && host == trial.Sick));
            }

            table.Print();
            return table;
        }
        finally
        {
            if (logs is not null) KeepLogs(data, Directory.CreateDirectory(Path.Combine(logs.FullName, data.Name)));
        }
    }

    private static void KeepLogs(DirectoryInfo from, DirectoryInfo to)
    {
        foreach (var log in from.GetFiles("*.log")) log.CopyTo(Path.Combine(to.FullName, log.Name), overwrite: true);
    }
}
