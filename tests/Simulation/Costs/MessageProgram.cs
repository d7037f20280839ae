using System.CommandLine;
using System.Globalization;
using OrleansKv.Simulation.Runs;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Costs;

/// <summary><c>kv sim cost messages</c>: prints the messages between nodes by kind of work and call, with a column for each size.</summary>
internal sealed class MessageProgram(TextWriter output, TextWriter error)
{
    private const int MinNodes = 3;

    /// <summary>Returns 0, or 2 when the command line is wrong.</summary>
    public async Task<int> RunAsync(IReadOnlyList<string> args)
    {
        var sizes = new Option<int[]>("--sizes")
        {
            Description = $"The cluster sizes, each {MinNodes} to {HashRing.MaxMembers}.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = static _ => [3, 12, 48, 200],
        };
        Scale.ScaleArguments.Bound(sizes, MinNodes, HashRing.MaxMembers);
        var command = new RootCommand("Counts the messages of whole nodes with data. See docs/internals/simulation.md.") { sizes };
        command.SetAction((parsed, _) => PrintAsync(parsed.GetRequiredValue(sizes)));
        var line = command.Parse(args);
        foreach (var wrong in line.Errors) await error.WriteLineAsync(wrong.Message);
        return line.Errors.Count > 0 ? 2
            : await line.InvokeAsync(new InvocationConfiguration { Output = output, Error = error, EnableDefaultExceptionHandler = false });
    }

    private async Task<int> PrintAsync(int[] sizes)
    {
        var columns = new List<Dictionary<(string Work, string Call), double>>();
        foreach (var nodes in sizes)
        {
            await error.WriteLineAsync($"{nodes} nodes, {MessageMeasurement.KeyRangesFor(nodes)} key ranges");
            columns.Add(await WorldThread.Start(() => new MessageMeasurement(nodes).Take()));
        }

        await output.WriteLineAsync($"| work | call |{string.Concat(sizes.Select(static nodes => $" {nodes} nodes |"))}");
        await output.WriteLineAsync($"|---|---|{string.Concat(sizes.Select(static _ => "---:|"))}");
        foreach (var work in columns.SelectMany(static column => column.Keys).Distinct().GroupBy(static row => row.Work))
        {
            foreach (var row in work.OrderByDescending(columns[^1].GetValueOrDefault))
            {
                var cells = columns.Select(column => column.GetValueOrDefault(row).ToString("0.00", CultureInfo.InvariantCulture));
                await output.WriteLineAsync($"| {row.Work} | {row.Call} | {string.Join(" | ", cells)} |");
            }
        }

        return 0;
    }
}
