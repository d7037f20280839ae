using System.CommandLine;
using OrleansKv.Silo.Data;

namespace OrleansKv.Silo.Plans;

/// <summary><c>plan</c>, which the tool has as <c>kv node</c>: makes, shows, commits and cancels plans of changes of the ring, over the cluster's API.</summary>
internal static class PlanCommand
{
    /// <summary>Makes the command; what it says goes to <paramref name="output"/>.</summary>
    public static Command Create(TextWriter output)
    {
        var command = new Command("plan", "Changes the ring of a running cluster.");
        AddSteps(command, "show", output);
        return command;
    }

    /// <summary>Gives a command all steps of a change, and returns the options that name the front door.</summary>
    /// <param name="command">The command.</param>
    /// <param name="show">The name of the step that shows a plan.</param>
    /// <param name="output">Where plans are written.</param>
    public static DoorOptions AddSteps(Command command, string show, TextWriter output)
    {
        var door = DoorOptions.OfMachine(command);
        var node = new Argument<string>("NAME") { Description = "The node that the change is about." };
        var weight = new Option<int?>("--weight") { Description = "Its weight; the one that it was started with when left out." };
        var zone = new Option<string?>("--zone") { Description = "Its zone; the one that it was started with when left out." };
        var by = new Option<string>("--by") { Description = "The node that comes in its place.", Required = true };
        var newWeight = new Argument<int>("W") { Description = "Its new weight." };
        var now = new Option<bool>("--now") { Description = "Carries the change out at once, and returns when that is done." };
        var id = Symbols.Optional("ID", "The plan; the newest that fits when left out.");

        AddChange("join", "Plans that a node becomes a member.", [node, weight, zone], parsed => new NodeChange("join", parsed.GetValue(node)!) { Weight = parsed.GetValue(weight), Zone = parsed.GetValue(zone) });
        AddChange("leave", "Plans that a node hands over all that it holds, and is a member no more.", [node], parsed => new NodeChange("leave", parsed.GetValue(node)!));
        AddChange("remove", "Plans that a node which is dead for good is a member no more.", [node], parsed => new NodeChange("remove", parsed.GetValue(node)!));
        AddChange("replace", "Plans that another node takes a node's place.", [node, by], parsed => new NodeChange("replace", parsed.GetValue(node)!) { By = parsed.GetValue(by) });
        AddChange("weight", "Plans that a node's share of the data changes.", [node, newWeight], parsed => new NodeChange("weight", parsed.GetValue(node)!) { Weight = parsed.GetValue(newWeight) });
        Add(show, "Shows a plan.", [id], (parsed, session, cancellation) => session.ShowAsync(parsed.GetValue(id), cancellation));
        Add("commit", "Begins to carry a plan out.", [id], (parsed, session, cancellation) => session.CommitAsync(parsed.GetValue(id), cancellation));
        Add("cancel", "Throws a plan away, or undoes what was done of it.", [id], (parsed, session, cancellation) => session.CancelAsync(parsed.GetValue(id), cancellation));
        Add("status", "Shows how far the plans under way are.", [], (_, session, cancellation) => session.StatusAsync(cancellation));
        return door;

        void AddChange(string name, string description, Symbol[] symbols, Func<ParseResult, NodeChange> read) => Add(name, description, [.. symbols, now], (parsed, session, cancellation) =>
            parsed.GetValue(now) ? session.CarryOutAsync(read(parsed), cancellation) : session.StageAsync(read(parsed), cancellation));

        void Add(string name, string description, Symbol[] symbols, Func<ParseResult, PlanSession, CancellationToken, Task> run)
        {
            var step = Symbols.Command(name, description, symbols);
            step.SetAction((parsed, token) =>
            {
                var at = door.Read(parsed);
                return at.UseAsync(http => run(parsed, new PlanSession(new PlanClient(http), at, output), token), token);
            });
            command.Subcommands.Add(step);
        }
    }
}
