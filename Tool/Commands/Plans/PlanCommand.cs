using System.CommandLine;
using System.Text.Json;
using OrleansKv.Silo.Data;

namespace OrleansKv.Silo.Plans;

/// <summary><c>plan</c>, which the tool has as <c>kv node</c>: makes, shows, commits and cancels plans of changes of the ring, over the cluster's API.</summary>
internal static class PlanCommand
{
    /// <summary>Makes the command; what it says goes to <paramref name="output"/> and <paramref name="error"/>.</summary>
    public static Command Create(TextWriter output, TextWriter error)
    {
        var command = new Command("plan", "Changes the ring of a running cluster.");
        AddSteps(command, "show", output, error);
        return command;
    }

    /// <summary>Gives a command all steps of a change, and returns the options that name the front door.</summary>
    /// <param name="command">The command.</param>
    /// <param name="show">The name of the step that shows a plan.</param>
    /// <param name="output">Where plans are written.</param>
    /// <param name="error">Where failures are.</param>
    public static DoorOptions AddSteps(Command command, string show, TextWriter output, TextWriter error)
    {
        var door = DoorOptions.OfMachine(command);
        var node = new Argument<string>("NAME") { Description = "The node that the change is about." };
        var weight = new Option<int?>("--weight") { Description = "Its weight; the one that it was started with when left out." };
        var zone = new Option<string?>("--zone") { Description = "Its zone; the one that it was started with when left out." };
        var by = new Option<string>("--by") { Description = "The node that comes in its place.", Required = true };
        var newWeight = new Argument<int>("W") { Description = "Its new weight." };
        var now = new Option<bool>("--now") { Description = "Carries the change out at once, and returns when that is done." };
        var id = new Argument<string?>("ID") { Description = "The plan; the newest that fits when left out.", Arity = ArgumentArity.ZeroOrOne };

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
            var step = new Command(name, description);
            foreach (var symbol in symbols)
            {
                if (symbol is Argument argument) step.Add(argument);
                if (symbol is Option option) step.Add(option);
            }

            step.SetAction(
                (parsed, cancellation) =>
                RunAsync(door.Read(parsed), (session, token) => run(parsed, session, token), output, error, cancellation));
            command.Subcommands.Add(step);
        }
    }

    private static async Task<int> RunAsync(
        Door door, Func<PlanSession, CancellationToken, Task> run, TextWriter output, TextWriter error, CancellationToken cancellationToken)
    {
        using var http = door.Connect();
        try
        {
            await run(new PlanSession(new PlanClient(http), door, output), cancellationToken);
            return 0;
        }
        catch (PlanFailedException exception)
        {
            await error.WriteLineAsync($"kv: {exception.Message}");
        }
        catch (HttpRequestException exception) when (exception.HttpRequestError == HttpRequestError.ConnectionError)
        {
            await error.WriteLineAsync($"kv: nothing listens on {door.Place}.");
        }
        catch (Exception exception) when (exception is HttpRequestException or JsonException or OperationCanceledException)
        {
            await error.WriteLineAsync($"kv: no answer from {door.Place}: {Failures.ReasonOf(exception)}");
        }

        return 1;
    }
}
