using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Data.Status;

namespace OrleansKv.Commands.Plans;

/// <summary><c>plan</c>, which the tool has as <c>kv node</c>: makes, shows, commits and cancels plans of changes of the ring, over the cluster's API.</summary>
internal static class PlanCommand
{
    public static Command Create(TextWriter output, DataConsole console)
    {
        var command = new Command("plan", "Changes the ring of a running cluster.");
        AddSteps(command, "show", output, console);
        return command;
    }

    /// <summary>Gives a command all steps of a change, and returns the options that name the front door.</summary>
    /// <remarks><paramref name="show"/>: the name of the step that shows a plan.</remarks>
    public static DoorOptions AddSteps(Command command, string show, TextWriter output, DataConsole console)
    {
        var door = DoorOptions.OfMachine(command);
        var node = new Argument<string>("NAME") { Description = "The node." };
        var weight = new Option<int?>("--weight") { Description = "Its weight; the one that it was started with when left out." };
        var zone = new Option<string?>("--zone") { Description = "Its zone; the one that it was started with when left out." };
        var by = new Option<string>("--by") { Description = "The new node.", Required = true };
        var newWeight = new Argument<int>("W") { Description = "Its new weight." };
        var size = new Argument<int>("SIZE") { Description = "The number of members." };
        var now = new Option<bool>("--now") { Description = "Carries the change out at once, and returns when that is done." };
        var yes = new Option<bool>("--yes") { Description = "Gives up dead nodes without asking, even if that may lose writes." };
        var id = Symbols.Optional("ID", "The plan; the newest that fits when left out.");

        AddChange("join", "Plans to add a node.", [node, weight, zone], parsed => new NodeChange("join", parsed.GetValue(node)!) { Weight = parsed.GetValue(weight), Zone = parsed.GetValue(zone) });
        AddChange("leave", "Plans to decommission a running node.", [node], parsed => new NodeChange("leave", parsed.GetValue(node)!));
        AddChange("remove", "Plans to remove a dead node for good.", [node, yes],
            parsed => new NodeChange("remove", parsed.GetValue(node)!));
        AddChange("replace", "Plans to replace a node.", [node, by, yes],
            parsed => new NodeChange("replace", parsed.GetValue(node)!) { By = parsed.GetValue(by) });
        AddChange("weight", "Plans to change a node's share of the data.", [node, newWeight], parsed => new NodeChange("weight", parsed.GetValue(node)!) { Weight = parsed.GetValue(newWeight) });
        Add("resize", "Lets the nodes with the highest numbers leave, or running ones join, until there are SIZE members. Waits for that.",
            [size], (parsed, session, token) => session.ResizeAsync(parsed.GetValue(size), token));
        Add(show, "Shows a plan.", [id], (parsed, session, cancellation) => session.ShowAsync(parsed.GetValue(id), cancellation));
        Add("commit", "Begins to carry a plan out.", [id, yes],
            (parsed, session, cancellation) => session.CommitAsync(parsed.GetValue(id), cancellation));
        Add("cancel", "Discards a plan, or undoes an unfinished one.", [id], (parsed, session, cancellation) => session.CancelAsync(parsed.GetValue(id), cancellation));
        Add("status", "Shows the progress of plans.", [], (_, session, cancellation) => session.StatusAsync(cancellation));
        return door;

        void AddChange(string name, string description, Symbol[] symbols, Func<ParseResult, NodeChange> read) => Add(name, description, [.. symbols, now], (parsed, session, cancellation) =>
            parsed.GetValue(now) ? session.CarryOutAsync(read(parsed), cancellation) : session.StageAsync(read(parsed), cancellation));

        void Add(string name, string description, Symbol[] symbols, Func<ParseResult, PlanSession, CancellationToken, Task> run)
        {
            var step = Symbols.Command(name, description, symbols);
            step.SetAction((parsed, token) =>
            {
                var at = door.Read(parsed);
                return at.UseAsync(
                    http => run(parsed, new PlanSession(new PlanClient(http), at, output) { Consent = ConsentAsync }, token), token);

                async Task<bool> ConsentAsync(string action) => parsed.GetValue(yes) || await console.ConfirmAsync(action, token);
            });
            command.Subcommands.Add(step);
        }
    }
}

/// <summary>One step of an operator, and what is said of it.</summary>
internal sealed class PlanSession(PlanClient client, Door door, TextWriter output)
{
    private const string Staged = "staged";
    private const string Committed = "committed";
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);
    private const int LooksToSay = 5;
    private const int LooksForNewNodes = 10;

    /// <summary>Asks whether to do what may lose writes. Without it, the cluster refuses such a plan.</summary>
    public Func<string, Task<bool>>? Consent { get; init; }

    /// <summary>Makes a plan with a change and those of the newest staged plan, whose place it takes; one that was made for an earlier ring is left alone, it cannot be committed any more.</summary>
    /// <exception cref="CommandException">It was refused: what was staged before is still there.</exception>
    public async Task StageAsync(NodeChange change, CancellationToken cancellationToken)
    {
        var plans = (await client.ListAsync(cancellationToken)).Plans;
        var ringSince = plans.Where(static plan => plan.CommittedAt is not null).Max(static plan => plan.Status == "cancelled" ? plan.EndedAt : plan.CommittedAt) ?? DateTimeOffset.MinValue;
        var open = plans.LastOrDefault(plan => plan.Status == Staged && plan.CreatedAt > ringSince);
        var plan = await client.StageAsync(new NewPlan(open is null ? [change] : open.Changes.Add(change)), cancellationToken);
        if (open is not null) await client.CancelAsync(open.Id, cancellationToken);
        await PlanText.WriteAsync(plan, output);
        await output.WriteLineAsync($"  '{Command("commit")}' carries it out, '{Command("cancel")}' throws it away.");
    }

    /// <summary>
    /// Makes a plan of one change, carries it out, and says how far it is until it is done. Goes on with a plan that does so already: whoever asked for it may have gone away.
    /// </summary>
    /// <exception cref="CommandException">It was refused, or somebody cancelled it.</exception>
    public async Task CarryOutAsync(NodeChange change, CancellationToken cancellationToken)
    {
        var plan = (await client.ListAsync(cancellationToken)).Plans
            .LastOrDefault(plan => plan.Status == Committed && plan.Changes.Any(known => known.Node == change.Node));
        if (plan?.Changes.Contains(change) != true)
            plan = await client.BeginAsync(new NewPlan([change]), cancellationToken, staged => CommitAsync(staged, cancellationToken));
        await FollowAsync(plan, $"{change}", cancellationToken);
    }

    /// <summary>Lets nodes leave or join until there are so many members. First waits for gossip about new nodes.</summary>
    /// <exception cref="CommandException">It was refused, or somebody cancelled it.</exception>
    public async Task ResizeAsync(int size, CancellationToken token)
    {
        for (var look = 0; look < LooksForNewNodes && Resizing.LacksNodes(size, await client.ListNodesAsync(token)); look++)
            await Task.Delay(LookInterval, token);
        await ResizeAsync(nodes => Resizing.To(size, nodes), token);
    }

    /// <summary>Makes one plan of the changes that a rule chooses, and waits until no plan is under way. Safe to repeat.</summary>
    /// <exception cref="CommandException">It was refused, or somebody cancelled it.</exception>
    public async Task ResizeAsync(Func<ImmutableArray<NodeState>, ImmutableArray<NodeChange>> choose, CancellationToken cancellationToken)
    {
        var changes = choose(await client.ListNodesAsync(cancellationToken));
        if (!changes.IsEmpty) await client.BeginAsync(new NewPlan(changes), cancellationToken);
        while ((await client.ListAsync(cancellationToken)).Plans.LastOrDefault(static plan => plan.Status == Committed) is { } plan)
            await FollowAsync(plan, string.Join("; ", plan.Changes), cancellationToken);

        var nodes = await client.ListNodesAsync(cancellationToken);
        var members = nodes.Where(static node => node.Role != "spare").ToList();
        if (!choose(nodes).IsEmpty) throw new CommandException($"Another plan has changed the ring: it has {members.Count} nodes now.");
        await output.WriteLineAsync($"members: {members.Count}, zones: {members.DistinctBy(static node => node.Zone).Count()}");
        if (nodes.Except(members).Where(static node => node.Status == "up").Select(static node => node.Node).ToList() is [_, ..] spares)
            await output.WriteLineAsync($"These hold no data, and may stop: {string.Join(", ", spares)}");
    }

    /// <summary>Says how far a committed plan is until it is done.</summary>
    /// <exception cref="CommandException">Somebody cancelled it.</exception>
    public async Task FollowAsync(Plan plan, string change, CancellationToken cancellationToken)
    {
        await output.WriteLineAsync($"{plan.Id}: {change}. It goes on if this command is ended: '{Command("status")}' shows how far it is.");
        for (var look = 0; plan.Status == Committed; plan = await client.GetAsync(plan.Id, cancellationToken))
        {
            // At first the nodes have not said yet how far they are, and seem to be away.
            if (look % LooksToSay == 0) await output.WriteLineAsync(PlanText.Progress(plan) + (look > 0 ? PlanText.Obstacle(plan) : ""));
            look++;
            await Task.Delay(LookInterval, cancellationToken);
        }

        if (plan.Status != "done") throw new CommandException($"{plan.Id} is {plan.Status}.");
        await output.WriteLineAsync(FormattableString.Invariant($"{change}: done after {(plan.EndedAt - plan.CommittedAt)?.TotalSeconds:0} s"));
    }

    /// <summary>Shows a plan, or the newest one.</summary>
    /// <exception cref="CommandException">There is none.</exception>
    public async Task ShowAsync(string? id, CancellationToken cancellationToken) =>
        await PlanText.WriteAsync(await client.GetAsync(id ?? await NewestAsync([], "There is no plan.", cancellationToken), cancellationToken), output);

    /// <summary>Commits a plan, or the newest staged one.</summary>
    /// <exception cref="CommandException">It was refused.</exception>
    public async Task CommitAsync(string? id, CancellationToken cancellationToken)
    {
        id ??= await NewestAsync([Staged], "There is no staged plan.", cancellationToken);
        var plan = await CommitAsync(await client.GetAsync(id, cancellationToken), cancellationToken);
        await output.WriteLineAsync($"{plan.Id} is {plan.Status}: '{Command("status")}' shows how far it is.");
    }

    /// <summary>Cancels a plan, or the newest one that is not over.</summary>
    /// <exception cref="CommandException">It was refused.</exception>
    public async Task CancelAsync(string? id, CancellationToken cancellationToken)
    {
        var plan = await client.CancelAsync(id ?? await NewestAsync([Staged, Committed], "There is no plan that is staged or under way.", cancellationToken), cancellationToken);
        await output.WriteLineAsync(plan.Moving.Length == 0
            ? $"{plan.Id} is {plan.Status}."
            : $"{plan.Id} is {plan.Status}; {plan.Moving.Length} key ranges move back: '{Command("status")}' shows how far they are.");
    }

    /// <summary>Shows what is under way.</summary>
    public async Task StatusAsync(CancellationToken cancellationToken) => await PlanText.WriteStatusAsync(await client.ListAsync(cancellationToken), output);

    private async Task<Plan> CommitAsync(Plan plan, CancellationToken token)
    {
        if (plan.Risk is not { } risk || Consent is null) return await client.CommitAsync(plan.Id, token);
        foreach (var line in RiskText.LinesOf(risk)) await output.WriteLineAsync(line);
        return await Consent($"give up {RiskText.Names(risk.Dead)}, which may lose acknowledged writes")
            ? await client.CommitAsync(plan.Id, risk, token)
            : throw new CommandException("Nothing was changed.");
    }

    private string Command(string step) => $"{TypedCommand.Plans} {step}{door.Arguments}";

    private async Task<string> NewestAsync(string[] statuses, string otherwise, CancellationToken cancellationToken) =>
        (await client.ListAsync(cancellationToken)).Plans.LastOrDefault(plan => statuses.Length == 0 || statuses.Contains(plan.Status))?.Id ?? throw new CommandException(otherwise);
}
