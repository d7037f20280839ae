using System.CommandLine;
using System.Diagnostics;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Soak;

/// <summary>Three nodes under a steady load, two of which restart in turn. The first never does, because a restart hides a leak.</summary>
internal sealed class SoakBenchmark(SampledNodes nodes, SoakLoad load, int minutes, CancellationToken token)
{
    /// <summary>A killed node takes the requests under way with it.</summary>
    private const int FailuresPerRestart = 10;

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<SoakSample> _samples = [];
    private int _restarts;

    public static async Task<int> RunAsync(string[] args)
    {
        var length = Symbols.Number("--minutes", $"How long it runs. Growth is judged from {SoakVerdict.LeastMinutes}.", 60, 1, 43_200);
        var command = new RootCommand("A steady load with restarts, under which nothing may grow.") { length };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, token) =>
        {
            var minutes = parsed.GetValue(length);
            Console.WriteLine($"soak: {minutes} min, three nodes with default settings on {Environment.ProcessorCount} cores"
                + (minutes < SoakVerdict.LeastMinutes ? "; too short to judge growth\n" : "\n"));
            await using var nodes = new SampledNodes(data, (await PeersBenchmark.UnpackAsync(data, token)).Tool);
            await nodes.StartAsync(token);
            await using var load = await SoakLoad.StartAsync(nodes, token);
            var soak = new SoakBenchmark(nodes, load, minutes, token);
            return soak.Judge(await soak.SoakAsync()) ? 0 : 1;
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    /// <summary>False if a node has died or has not come back.</summary>
    private async Task<bool> SoakAsync()
    {
        Console.WriteLine("| minute | live keys | requests/s | p99 ms | errors | machine's load | heap MiB | RSS MiB | records MiB "
            + "| journal MiB | disk MiB | handles |\n|---:|---:|---:|---:|---:|---:|---|---|---|---|---|---|");
        var (ticks, since) = (minutes * SoakVerdict.SamplesPerMinute, TimeSpan.Zero);
        // A short soak has both kinds of restart too.
        var restartEvery = Math.Min(SoakVerdict.WindowMinutes * SoakVerdict.SamplesPerMinute / 2, ticks / 3);
        for (var tick = 1; tick <= ticks; tick++)
        {
            var minute = (double)tick / SoakVerdict.SamplesPerMinute;
            if (TimeSpan.FromMinutes(minute) - _clock.Elapsed is { Ticks: > 0 } wait)
            {
                await Task.Delay(wait, token);
                await SampleAsync(minute, _clock.Elapsed - since);
                since = _clock.Elapsed;
            }
            if (nodes.Dead is not []) return false;
            if (tick % restartEvery == 0 && tick < ticks && !await RestartAsync(kills: tick / restartEvery % 2 == 0)) return false;
        }
        return true;
    }

    private async Task SampleAsync(double minute, TimeSpan interval)
    {
        var (report, live) = (LoadReport.Of(interval, load.TakeLatencies(), 0, 0), load.CountLiveKeys());
        var all = await nodes.TrySampleAsync(collects: true, token);
        // These requests have waited for the collections that the sample forced.
        load.TakeLatencies();
        if (all is null) return;
        _samples.Add(new(minute, live, load.FeedKeys, report.P99.TotalMilliseconds, all));
        var machine = (await File.ReadAllTextAsync("/proc/loadavg", token)).Split(' ')[0];
        Console.WriteLine($"| {minute,4:0.0} | {live} | {report.Rate:0} | {_samples[^1].P99,5:0.0} | {load.Errors.Count} | {machine} "
            + $"| {NodeSample.Cell(all, static node => node.Heap, 1)} | {NodeSample.Cell(all, static node => node.Resident)} "
            + $"| {NodeSample.Cell(all, static node => node.Records, 2)} | {NodeSample.Cell(all, static node => node.Journal, 1)} "
            + $"| {NodeSample.Cell(all, static node => node.Disk)} | {NodeSample.Cell(all, static node => node.Handles)} |");
    }

    private async Task<bool> RestartAsync(bool kills)
    {
        var (node, began) = (kills ? 2 : 1, _clock.Elapsed);
        _restarts++;
        try
        {
            if (kills) nodes.Servers[node].Kill();
            else await nodes.Servers[node].StopAsync().WaitAsync(token);
            // The new process needs the old one's ports and directory.
            while (Directory.Exists($"/proc/{nodes.Servers[node].Id}")) await Task.Delay(50, token);
            await nodes.RestartAsync(node, token);
            Console.WriteLine($"{SampledNodes.NameOf(node)} was {(kills ? "killed" : "stopped")}, "
                + $"and ready again after {(_clock.Elapsed - began).TotalSeconds:0.0} s.");
            return true;
        }
        catch (Exception exception) when (!token.IsCancellationRequested)
        {
            Console.WriteLine($"{SampledNodes.NameOf(node)} did not restart: {exception.Message}");
            return false;
        }
    }

    private bool Judge(bool isComplete)
    {
        Console.WriteLine($"\n{load.Requests:N0} requests. The watcher heard {load.HeardExpiries:N0} expiries.");
        load.Errors.Print("Failed requests");
        load.Wrong.Print("Wrong answers");
        nodes.PrintLogs();
        var trends = isComplete ? SoakVerdict.Judge(_samples, minutes) : [];
        if (trends.Count > 0) Console.WriteLine("\n| figure | after the warm-up | at the end | allowed | |\n|---|---:|---:|---:|---|");
        foreach (var trend in trends)
            Console.WriteLine($"| {trend.Name} | {trend.Early:0.##} | {trend.Late:0.##} | {trend.Least:0.##} to {trend.Most:0.##} "
                + $"| {(trend.IsFlat ? "met" : "MISSED")} |");
        Console.WriteLine();
        var isFlat = trends.TrueForAll(static trend => trend.IsFlat);
        var isRight = Target.Judge("failed requests", load.Errors.Count, FailuresPerRestart * _restarts, isLeast: false)
            & Target.Judge("wrong answers", load.Wrong.Count, 0, isLeast: false)
            & Target.Judge("nodes that were called sick", nodes.Alarms, 0, isLeast: false)
            & Target.Judge("expiries that the watcher missed", load.UnheardExpiries, 0, isLeast: false);
        Console.WriteLine(!isComplete ? "MISSED: the soak ended early, because a node is down."
            : trends.Count == 0 ? $"Too short to judge growth: that takes --minutes {SoakVerdict.LeastMinutes} or more."
            : isFlat ? "met: the soak is flat." : "MISSED: the soak is not flat.");
        return isComplete && isFlat && isRight;
    }
}
