using Microsoft.AspNetCore.Http;
using OrleansKv.Commands;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Plans;
using OrleansKv.Commands.Up;

namespace OrleansKv.Tool;

/// <summary><c>kv node</c>: ends, starts and disturbs nodes of a cluster that <c>kv up</c> runs, and changes the ring of any cluster.</summary>
internal static partial class NodeCommand
{
    private static readonly (string Name, string Description)[] Actions =
    [
        ("kill", "Ends a node as a crash would."),
        ("restart", "Starts a node again."),
        ("pause", "Pauses a node. Needs `up --faults`."),
        ("resume", "Ends a pause."),
        ("cut", "Cuts a node off from all others. Needs `up --faults`."),
        ("heal", "Ends a cut."),
        ("wipe", "Empties the disk of a node that was killed. Needs `up --faults`."),
        ("start", "Starts one more node, which `join` then makes a member."),
    ];

    public static Command Create(TextWriter output, DataConsole console)
    {
        var command = new Command(
            "node", "Adds, removes, replaces and drains nodes; see docs/operate/scaling.md. Also injects faults under `up`.");
        var door = PlanCommand.AddSteps(command, "plan", output, console);
        var name = new Argument<string>("NAME") { Description = "The node." };
        name.Validators.Add(static result =>
        {
            if (result.Tokens is [var token] && !NodeName().IsMatch(token.Value)) result.AddError($"A node's name has letters, digits, dots, hyphens and _; it is '{token.Value}'.");
        });
        command.Subcommands.Add(DrainCommand.Create(isDrained: true, name, door, output));
        command.Subcommands.Add(DrainCommand.Create(isDrained: false, name, door, output));
        var weight = new Option<int?>("--weight") { Description = "The weight with which it joins later." };
        var zone = new Option<string?>("--zone") { Description = "The zone with which it joins later." };
        foreach (var (action, description) in Actions)
        {
            var step = Symbols.Command(action, description, action == "start" ? [name, weight, zone] : [name]);
            step.SetAction((parsed, cancellationToken) =>
            {
                var query = QueryString.Empty;
                if (action == "start" && parsed.GetValue(weight) is { } heavy) query = query.Add("weight", heavy.ToString(CultureInfo.InvariantCulture));
                if (action == "start" && parsed.GetValue(zone) is { } place) query = query.Add("zone", place);
                return door.Read(parsed).UseAsync(async http =>
                {
                    // A node may need minutes to start on a busy machine.
                    http.Timeout = Timeout.InfiniteTimeSpan;
                    await http.CallAsync(NodeControl.Request(parsed.GetValue(name)!, $"{action}{query}"), cancellationToken);
                    await output.WriteLineAsync($"{parsed.GetValue(name)}: {action} done");
                }, cancellationToken);
            });
            command.Subcommands.Add(step);
        }

        return command;
    }

    [GeneratedRegex(@"^[A-Za-z0-9._-]+\z")]
    private static partial Regex NodeName();
}
