using System.CommandLine;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Neighbors;

/// <summary>A modest application beside each greedy habit, and a cluster that is offered three times what it can do.</summary>
internal sealed class NeighborsBenchmark(string[] rows, string[] places, TimeSpan time)
{
    private const double MostP99 = 50, LeastRate = 0.8;

    /// <summary>By how many keys a request writes.</summary>
    private static readonly Dictionary<string, int> Overloads = new() { ["overload"] = 1, ["overload-bulk"] = 20 };

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(10), Onset = TimeSpan.FromSeconds(1), Rest = TimeSpan.FromSeconds(2);

    /// <summary>The greedy rates of the tool to compare with.</summary>
    private readonly Dictionary<(string, string), double> _before = [];
    private readonly List<string> _misses = [];

    public static async Task<int> RunAsync(string[] args)
    {
        string[] all = [.. Habit.All.Select(static habit => habit.Name), .. Overloads.Keys];
        var rows = new Argument<string[]>("ROW")
        {
            Description = string.Join('\n', ["All when left out.", .. Habit.All.Select(static habit => $"{habit.Name}: {habit.Meaning}")])
                + "\noverload, overload-bulk: three times the capacity in writes of 1 or 20 keys",
            HelpName = "ROW",
        }.AcceptOnlyFromAmong(all);
        var places = AgainstBenchmark.Choice("--nodes", "Which nodes the two applications use.", ["same", "other"], ["same", "other"]);
        var seconds = Symbols.Number("--seconds", "How long each row is measured.", 15, 3, 600);
        var before = Symbols.Value<FileInfo>("--before", "FILE", "A package or kv.dll whose rates are the measure.").AcceptExistingOnly();
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var command = new RootCommand("A modest application beside a greedy one.") { rows, places, seconds, before, tool };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync((data, token) => new NeighborsBenchmark(
                parsed.GetValue(rows) is { Length: > 0 } some ? some : all, parsed.GetRequiredValue(places),
                TimeSpan.FromSeconds(parsed.GetValue(seconds)))
            .CompareAsync(parsed.GetValue(before)?.FullName, parsed.GetValue(tool)?.FullName, data, token)));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private async Task<int> CompareAsync(string? before, string? tool, DirectoryInfo data, CancellationToken token)
    {
        Console.WriteLine($"neighbors: three nodes with default settings on {Environment.ProcessorCount} cores, {time.TotalSeconds:0} s a "
            + "row. The modest application sends 51 requests a second; its median / p99 are in ms.");
        if (before is not null)
        {
            var directory = data.CreateSubdirectory("before");
            var earlier = before.EndsWith(".dll", StringComparison.Ordinal)
                ? before
                : await PeersBenchmark.UnpackAsync(before, directory, token);
            await MeasureAsync(Path.GetFileName(before), earlier, directory, isJudged: false, token);
            directory.Delete(recursive: true);
        }

        tool ??= (await PeersBenchmark.UnpackAsync(data, token)).Tool;
        await MeasureAsync("this tool", tool, data, isJudged: true, token);
        Console.WriteLine(_misses.Count == 0 ? "\nAll aims are met." : $"\nMissed:\n{string.Join('\n', _misses)}");
        return _misses.Count == 0 ? 0 : 1;
    }

    private async Task MeasureAsync(string title, string tool, DirectoryInfo data, bool isJudged, CancellationToken token)
    {
        await using var cluster = new Neighborhood(data, tool);
        await cluster.StartAsync(token);
        var idle = await cluster.RunModestAsync(Neighborhood.AllNodes, time);
        Console.WriteLine($"\n{title}\n");
        Console.WriteLine("| the other application | nodes | overwrite | read | GET | errors | its rate | of before | its errors |");
        Console.WriteLine($"|---|---|---:|---:|---:|---:|---:|---:|---:|\n| is idle | | {idle} | {idle.Errors} | | | |");
        foreach (var habit in Habit.All.Where(habit => rows.Contains(habit.Name)))
        {
            await habit.RunAsync(cluster.Nodes, Neighborhood.AllNodes, WarmUp);
            foreach (var place in places) await MeasureAsync(cluster, habit, place, isJudged, token);
        }

        foreach (var (name, keys) in Overloads.Where(each => rows.Contains(each.Key)))
            await OverloadAsync(cluster, name, keys, idle, isJudged, token);
    }

    private async Task MeasureAsync(Neighborhood cluster, Habit habit, string place, bool isJudged, CancellationToken token)
    {
        var (own, others) = place == "same" ? (Neighborhood.AllNodes, Neighborhood.AllNodes) : ([0], [1, 2]);
        await Task.Delay(Rest, token);
        // The modest one is there before the greedy one, as it would be in production. The first second is not counted.
        await cluster.RunModestAsync(own, Onset);
        var (greedy, top) = (habit.RunAsync(cluster.Nodes, others, time + Onset), cluster.TopAsync(time / 2, token));
        var first = cluster.RunModestAsync(own, Onset);
        await Task.Delay(Onset, token);
        var modest = await cluster.RunModestAsync(own, time);
        await first;
        var (rate, errors) = await greedy;
        var ratio = isJudged && _before.TryGetValue((habit.Name, place), out var earlier) ? rate / earlier : (double?)null;
        Console.WriteLine($"| {habit.Name} | {place} | {modest} | {modest.Errors} | {rate:N0} | {ratio:0.00} | {errors} |");
        _before[(habit.Name, place)] = rate;
        if (!isJudged) return;
        var row = $"{habit.Name}, {place} nodes";
        Judge(modest is { Errors: 0, P99: < MostP99 }, $"{row}: p99 {modest.P99:0} ms and {modest.Errors} errors");
        Judge(!(ratio < LeastRate), $"{row}: {ratio:0.00} of the earlier rate");
        JudgeTop(await top, habit.Bucket, row);
    }

    private async Task OverloadAsync(Neighborhood cluster, string name, int keys, Modest idle, bool isJudged, CancellationToken token)
    {
        using var flood = new Flood(cluster.Nodes.Doors, keys);
        await flood.CapacityAsync(192, WarmUp);
        var (capacity, incarnations) = (await flood.CapacityAsync(192, time), await cluster.IncarnationsAsync(token));
        var (running, top) = (flood.RunAsync(3 * capacity, time), cluster.TopAsync(time / 2, token));
        await flood.Ended.Task;
        await Task.Delay(Rest, token);
        var (after, report) = (await cluster.RunModestAsync(Neighborhood.AllNodes, TimeSpan.FromSeconds(3)), await running);
        var isCalm = await cluster.IncarnationsAsync(token) == incarnations;
        Console.WriteLine($"\n{name}: capacity {capacity:N0}/s. Of {3 * capacity:N0}/s, {report.Rate:N0}/s succeed "
            + $"({report.Rate / capacity:0.00}); {report.Refused:N0} refused, {report.Failed:N0} failed, {report.Unsent:N0} not sent. "
            + $"{(isCalm ? "No" : "A")} node was suspected. 2 s later: {after}.");
        if (!isJudged) return;
        Judge(report.Rate >= LeastRate * capacity, $"{name}: {report.Rate / capacity:0.00} of the capacity");
        Judge(isCalm && report.Failed == 0, $"{name}: a node was suspected, or requests failed otherwise than by a refusal");
        Judge(after.Errors == 0 && after.P99 < Math.Max(MostP99, 2 * idle.P99), $"{name}: p99 {after.P99:0} ms after the load");
        JudgeTop(await top, Habit.Plain, name);
    }

    private void JudgeTop(string? line, string bucket, string row) =>
        Judge(line?.Contains($"'{bucket}'", StringComparison.Ordinal) == true, $"{row}: kv top says \"{line}\"");

    private void Judge(bool isMet, string otherwise)
    {
        if (!isMet) _misses.Add(otherwise);
    }
}
