using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Repair;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Scrub;

namespace OrleansKv.Commands.Data.Status;

/// <summary><c>kv scrub</c>: has the nodes verify their stores.</summary>
internal sealed class ScrubCommand(HttpClient http, DataConsole console)
{
    private const string Route = "v1/cluster/scrub";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(10);

    /// <summary>A node that restarts within this time is waited for. It goes on with its pass in any case.</summary>
    private static readonly TimeSpan LongestAbsence = TimeSpan.FromSeconds(30);

    public static Command Create(DataConsole console)
    {
        var wait = new Option<bool>("--wait") { Description = "Waits for the end, and reports what was damaged, repaired and lost." };
        var status = new Option<bool>("--status") { Description = "Starts nothing, and reports on the last passes." };
        var node = Symbols.Value<string>("--node", "NAME", "Only this node.");
        var json = DataCommand.Json();
        const string description = "Has the nodes verify their data on the disk, and repair damage from other replicas.";
        return DataCommand.Create("scrub", description, [wait, status, node, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var (command, name) = (new ScrubCommand(cluster.Http, console), parsed.GetValue(node));
            var (starts, waits) = (!parsed.GetValue(status), parsed.GetValue(wait));
            var nodes = await command.FirstCallAsync(starts, name, cancellationToken);
            if (waits) nodes = await command.WaitAsync(nodes, cancellationToken);
            if (parsed.GetValue(json))
            {
                var document = new ScrubDocument(nodes);
                await console.WriteJsonAsync(JsonSerializer.Serialize(document, ApiJson.Default.ScrubDocument), cancellationToken);
            }
            else
            {
                foreach (var line in ScrubText.LinesOf(nodes, withResults: waits || !starts))
                    await console.WriteLineAsync(TerminalText.OneLine(line), cancellationToken);
            }

            return ExitCodeOf(nodes, withResults: waits || !starts);
        });
    }

    private static int ExitCodeOf(ImmutableArray<NodeScrubAnswer> nodes, bool withResults)
    {
        var results = nodes.Select(static node => node.Scrub?.Last).OfType<ScrubResult>().Where(_ => withResults).ToList();
        if (results.Exists(static result => result.Lost > 0) || nodes.All(static node => node.Scrub is { Supported: false }))
            return ExitCode.Failed;
        return results.Exists(static result => result.Waiting > 0) || nodes.Any(static node => node.Scrub is null)
            ? ExitCode.Unavailable
            : ExitCode.Done;
    }

    /// <summary>The number of passes after which a node has done all that it has begun or queued.</summary>
    private static long GoalOf(ScrubStatus status) => status.Passes + (status.Percent is null ? 0 : 1) + (status.Queued ? 1 : 0);

    private async Task<ImmutableArray<NodeScrubAnswer>> FirstCallAsync(bool starts, string? name, CancellationToken cancellationToken)
    {
        var nodes = await CallAsync(HttpMethod.Get, Route, cancellationToken);
        if (name is not null && (nodes = nodes.RemoveAll(node => node.Node != name)).IsEmpty)
            throw new CommandException($"'{name}' is no member of the ring.", ExitCode.Failed);
        if (!starts) return nodes;
        return await CallAsync(HttpMethod.Post, name is null ? Route : $"{Route}?node={Uri.EscapeDataString(name)}", cancellationToken);
    }

    private async Task<ImmutableArray<NodeScrubAnswer>> WaitAsync(
        ImmutableArray<NodeScrubAnswer> asked, CancellationToken cancellationToken)
    {
        var latest = asked.ToDictionary(static node => node.Node);
        var open = asked.Where(static node => node.Scrub?.Percent is not null)
            .ToDictionary(static node => node.Node, static node => (Goal: GoalOf(node.Scrub!), SeenAt: Environment.TickCount64));
        for (var saidAt = Environment.TickCount64; open.Count > 0;)
        {
            await Task.Delay(Interval, cancellationToken);
            var (answers, failure) = await LookAsync(cancellationToken);
            foreach (var (name, (goal, seenAt)) in open.ToList())
            {
                var answer = latest[name] = answers.FirstOrDefault(node => node.Node == name) ?? new(name, failure, null);
                if (answer.Scrub is not null) open[name] = (goal, Environment.TickCount64);
                // A node that has come back with another store knows nothing of the request.
                if (answer.Scrub is { Percent: null } idle && idle.Passes < goal) latest[name] = new(name, "it has lost its pass", null);
                if (answer.Scrub is { } scrub ? scrub.Percent is null || scrub.Passes >= goal : Since(seenAt) > LongestAbsence)
                    open.Remove(name);
            }

            if (open.Count == 0 || Since(saidAt) < ProgressInterval) continue;
            saidAt = Environment.TickCount64;
            await console.SayAsync(string.Join("; ", ScrubText.LinesOf([.. open.Keys.Select(name => latest[name])], withResults: false)));
        }

        return [.. asked.Select(node => latest[node.Node])];

        static TimeSpan Since(long ticks) => TimeSpan.FromMilliseconds(Environment.TickCount64 - ticks);
    }

    private async Task<(ImmutableArray<NodeScrubAnswer> Nodes, string Failure)> LookAsync(CancellationToken cancellationToken)
    {
        try
        {
            return (await CallAsync(HttpMethod.Get, Route, cancellationToken), "it has left the ring");
        }
        catch (Exception exception) when (exception is HttpRequestException or CommandException { ExitCode: ExitCode.Unavailable }
            || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            // The node at this address may be one that restarts.
            return ([], $"the cluster does not answer: {Failures.ReasonOf(exception)}");
        }
    }

    private async Task<ImmutableArray<NodeScrubAnswer>> CallAsync(HttpMethod method, string path, CancellationToken cancellationToken) =>
        (await http.CallAsync(
            new(method, path), cancellationToken,
            static status => ($"The cluster answers {status}: does its release have a scrub?", Failures.ExitCodeOf(status)))
            .ReadAsync(ApiJson.Default.ScrubDocument)).Nodes;
}
