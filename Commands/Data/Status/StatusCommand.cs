using System.Text.Json.Nodes;
using OrleansKv.Client.Api;
using OrleansKv.Commands.Data.Replication;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;
using OrleansKv.Time;
using Spectre.Console;
using static System.FormattableString;

namespace OrleansKv.Commands.Data.Status;

/// <summary><c>kv status</c>: the cluster on one screen.</summary>
internal static class StatusCommand
{
    private static readonly string[] JsonPaths = ["v1/cluster", "v1/cluster/nodes", "v1/cluster/plans"];

    public static Command Create(DataConsole console)
    {
        var json = DataCommand.Json();
        var watch = Watching.Option();
        var wait = new Option<bool>("--wait-healthy") { Description = "First waits until it is safe to stop a node." };
        var timeout = Symbols.Number("--timeout", "Seconds after which --wait-healthy gives up, with exit code 6.", 3_600, 1, 2_592_000);
        const string summary = "Shows nodes, load, hints, repair and plans.";
        return DataCommand.Create("status", summary, [watch, wait, timeout, json], console, async (parsed, cluster, cancellationToken) =>
        {
            if (parsed.GetValue(wait) && parsed.GetValue(watch))
                throw new CommandException("--wait-healthy and --watch exclude each other.", ExitCode.WrongCommandLine);
            if (parsed.GetValue(wait)) await HealthWait.RunAsync(cluster.Http, console, parsed.GetValue(timeout), cancellationToken);
            else if (parsed.GetResult(timeout) is { Implicit: false })
                throw new CommandException("--timeout needs --wait-healthy.", ExitCode.WrongCommandLine);
            await Watching.RunAsync(parsed.GetValue(watch), cluster, console, LookAsync, cancellationToken);
            return ExitCode.Done;

            Task LookAsync() => parsed.GetValue(json)
                ? WriteJsonAsync(cluster.Http, console, cancellationToken)
                : ShowAsync(cluster.Http, console, isWatched: parsed.GetValue(watch), cancellationToken);
        });
    }

    private static async Task ShowAsync(HttpClient http, DataConsole console, bool isWatched, CancellationToken cancellationToken)
    {
        var (answers, found) = await AskAsync(http, [.. JsonPaths, "v1/cluster/ring"], cancellationToken);
        var state = await answers["v1/cluster"].ReadAsync(StatusJson.Default.ClusterState);
        var nodes = await answers["v1/cluster/nodes"].ReadAsync(StatusJson.Default.NodeStates);
        var ring = await answers["v1/cluster/ring"].ReadAsync(StatusJson.Default.RingShares);
        var plans = await answers["v1/cluster/plans"].ReadAsync(PlanJson.Default.PlanList);
        var links = found?.Deserialize(ApiJson.Default.ReplicationView);
        await console.ShowAsync(
            screen =>
            {
                if (isWatched && console.IsOutputTerminal) screen.Clear(home: true);
                StatusText.Write(screen, state, nodes.Nodes, ring, plans);
                if (links is not null) ReplicationText.WriteStatus(screen, links);
                if (isWatched && !console.IsOutputTerminal) screen.WriteLine();
            },
            cancellationToken);
    }

    private static async Task WriteJsonAsync(HttpClient http, DataConsole console, CancellationToken cancellationToken)
    {
        Dictionary<string, Task<string>> answers;
        JsonNode? links;
        try
        {
            (answers, links) = await AskAsync(http, JsonPaths, cancellationToken);
        }
        catch (HttpRequestException failure) when (ExpiredCertificateException.In(failure) is { } expired)
        {
            // Nothing else can be learned through this front door.
            var trouble = new JsonObject { ["cause"] = expired.Trouble.Cause, ["detail"] = expired.Trouble.Detail };
            var node = new JsonObject { ["node"] = expired.Owner, ["troubles"] = new JsonArray(trouble) };
            await console.WriteJsonAsync(json => new JsonObject { ["nodes"] = new JsonArray(node) }.WriteTo(json), cancellationToken);
            throw;
        }

        var cluster = JsonNode.Parse(await answers["v1/cluster"])!;
        foreach (var part in new[] { "nodes", "plans" })
            cluster[part] = JsonNode.Parse(await answers[$"v1/cluster/{part}"])![part]!.DeepClone();
        cluster["replication"] = links;
        await console.WriteJsonAsync(json => cluster.WriteTo(json), cancellationToken);
    }

    /// <summary>
    /// Asks for the first path, and then for all the rest at once, so that the waits for a node that stutters or hangs do not add up. The
    /// first goes alone: a new process that had to compile all its answers at the same time would seem not to answer.
    /// </summary>
    private static async Task<(Dictionary<string, Task<string>> Answers, JsonNode? Links)> AskAsync(
        HttpClient http, string[] paths, CancellationToken cancellationToken)
    {
        List<Task<string>> answers = [GetAsync(http, paths[0], cancellationToken)];
        await answers[0];
        answers.AddRange(paths.Skip(1).Select(path => GetAsync(http, path, cancellationToken)));
        var links = FindLinksAsync(http, cancellationToken);
        await Task.WhenAll(answers.Append<Task>(links)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            // In order, so that the same trouble always gives the same message.
            foreach (var answer in answers) await answer;
        }
        catch (CommandException failure)
        {
            // The first answer may have the cause.
            var cluster = await answers[0].ReadAsync(StatusJson.Default.ClusterState);
            var causes = TroubleText.SentencesOf(cluster, cluster.Nodes ?? []).Select(static each => $"\n{TerminalText.OneLine(each)}.");
            throw new CommandException(failure.Message + string.Concat(causes), failure.ExitCode);
        }

        return (paths.Zip(answers).ToDictionary(), await links);
    }

    /// <summary>Null if the cluster does not tell. The rest of the status is shown all the same.</summary>
    private static async Task<JsonNode?> FindLinksAsync(HttpClient http, CancellationToken cancellationToken)
    {
        using var response = await http.GetAsync(new Uri(ReplicateCommand.Links, UriKind.Relative), cancellationToken);
        return response.IsSuccessStatusCode ? JsonNode.Parse(await response.Content.ReadAsStringAsync(cancellationToken)) : null;
    }

    private static Task<string> GetAsync(HttpClient http, string path, CancellationToken cancellationToken) => http.CallAsync(
        new(HttpMethod.Get, path), cancellationToken, status => ($"{http.BaseAddress}{path} answers {status}: is it an OrleansKv cluster?",
            status is 401 or 403 ? ExitCode.Failed : ExitCode.Unavailable));
}

/// <summary>A cluster's state for people, on one screen.</summary>
internal static class StatusText
{
    private const string Unknown = "-";

    /// <summary>More nodes than this do not fit on a screen: then only those are listed that need a look.</summary>
    private const int MostNodes = 20;

    private const int MostRefusals = 10;

    public static void Write(IAnsiConsole screen, ClusterState cluster, ImmutableArray<NodeState> nodes, RingShares ring, PlanList plans)
    {
        var summary = cluster.Summary;
        // Behind a plus there is the commit, which is longer than the line.
        screen.WriteLine(TerminalText.OneLine($"{cluster.Name}, release {cluster.Version.Split('+')[0]}, as {cluster.AnsweredBy} sees it"));
        screen.WriteLine(Invariant($"nodes: {ConditionText.Up(summary)}, {summary.Suspected} suspected, {summary.Down} down"));
        screen.WriteLine();
        var isLarge = nodes.Length > MostNodes;
        var shown = isLarge ? [.. nodes.Where(IsOfNote).Take(MostNodes)] : nodes;
        if (shown.Length > 0) screen.Write(TableOf(shown, ring));
        const string ofNote = "those that are not up, are in trouble, sick or drained, or keep hints";
        if (isLarge) screen.WriteLine(Invariant($"{shown.Length} of {nodes.Length} nodes are shown: {ofNote}"));
        if (shown.Length > 0 || isLarge) screen.WriteLine();

        foreach (var each in TroubleText.SentencesOf(cluster, nodes)) screen.WriteLine(TerminalText.OneLine($"trouble: {each}"));
        foreach (var line in nodes.Where(static node => node.Condition is not null).Take(MostNodes).SelectMany(ConditionText.LinesOf))
            screen.WriteLine(TerminalText.OneLine(line));
        foreach (var line in OverloadText.LinesOf(cluster, nodes).Take(MostNodes)) screen.WriteLine(TerminalText.OneLine(line));
        screen.WriteLine(
            summary.Hints == 0 ? "hints:   none"
            : Invariant($"hints:   {summary.Hints} writes, {PlanText.Bytes(summary.HintBytes)}, are kept for nodes that were away"));
        var oldest = summary.OldestExchangeSeconds is { } age ? Invariant($", all compared within {age:0} s") : "";
        var paused = nodes.Any(static node => node.AntiEntropy?.Paused == true) ? ", paused" : "";
        screen.WriteLine(Invariant($"repair:  {summary.RangesOutOfDate} of {cluster.KeyRanges} key ranges may differ{oldest}{paused}"));
        if (nodes.Any(static node => node.Transfer is not null))
        {
            var isKnown = nodes.All(static node => node.Role == "spare" || node.Transfer is not null);
            screen.WriteLine($"copies:  {TransferText.Backlog(nodes) ?? (isKnown ? "none is known to be missing" : "unknown")}");
            screen.WriteLine($"pace:    {TransferText.Pace(nodes)}");
        }

        if (ScrubText.Summary(nodes) is { } scrub) screen.WriteLine(TerminalText.OneLine($"scrub:   {scrub}"));
        screen.WriteLine(Invariant($"deletes: {summary.Tombstones} deleted keys wait to be forgotten"));
        foreach (var line in RefusalsOf(nodes)) screen.WriteLine(TerminalText.OneLine(line));
        foreach (var line in CatalogText.LinesOf(cluster)) screen.WriteLine(TerminalText.OneLine(line));
        var wrong = nodes.Where(static node => Math.Abs(node.ClockOffsetSeconds ?? 0) >= ClusterClock.WrongFrom.TotalSeconds);
        foreach (var node in wrong.Take(MostNodes))
            screen.WriteLine(TerminalText.OneLine($"clock:   {node.Node} is {OffsetOf(node.ClockOffsetSeconds!.Value)} the cluster time"));
        var open = plans.Plans.Where(
            static plan => plan.Status is "staged" or "committed" || (plan.Status == "cancelled" && plan.Moving.Length > 0)).ToList();
        screen.WriteLine(open.Count == 0 && cluster.Raising is null ? "plans:   nothing is under way" : "plans:");
        foreach (var (bucket, n) in cluster.Raising ?? [])
            screen.WriteLine(TerminalText.OneLine(Invariant($"  {bucket} is rising to n={n}, which needs all nodes")));
        foreach (var plan in open)
            screen.WriteLine(TerminalText.OneLine(
                $"  {plan.Id} {plan.Status}: {string.Join("; ", plan.Changes)}{(plan.Status == "staged" ? "" : PlanText.Progress(plan))}"));
        foreach (var line in FewerCopiesText.LinesOf(cluster.FewerCopies)) screen.WriteLine(TerminalText.OneLine(line));
        if (!summary.Unanswered.IsEmpty)
            screen.WriteLine(TerminalText.OneLine(
                $"These nodes did not answer, and are missing in the numbers: {string.Join(", ", summary.Unanswered)}"));
    }

    private static IEnumerable<string> RefusalsOf(ImmutableArray<NodeState> nodes)
    {
        var counts = nodes.SelectMany(static node => node.RefusedCommands ?? [])
            .AggregateBy(static each => (each.Command, each.Reason), 0L, static (sum, each) => sum + each.Count)
            .OrderByDescending(static each => each.Value).ToList();
        foreach (var ((command, reason), count) in counts.Take(MostRefusals))
            yield return Invariant($"redis:   {command} was refused {(count == 1 ? "once" : $"{count} times")}: {reason}");
        if (counts.Count > MostRefusals) yield return Invariant($"redis:   --json shows {counts.Count - MostRefusals} more");
    }

    private static Table TableOf(IReadOnlyList<NodeState> nodes, RingShares ring)
    {
        var all = Math.Max(1, ring.Members.Sum(static member => member.HomeReplicas));
        var table = DataConsole.TableOf("node", "zone", "status", "share", "requests", "data", "hints", "may differ");
        foreach (var column in table.Columns.Skip(3)) column.RightAligned();
        foreach (var node in nodes)
        {
            var share = ring.Members.FirstOrDefault(member => member.Node == node.Node)?.HomeReplicas;
            table.AddRow(
                new Text(TerminalText.OneLine(node.Node)),
                new Text(TerminalText.OneLine(node.Zone)),
                new Text(TerminalText.OneLine(StatusOf(node)), new Style(ColorOf(node))),
                new Text(share is { } ranges ? Invariant($"{100.0 * ranges / all:0} %") : Unknown),
                new Text(node.Load?.Running.ToString(CultureInfo.InvariantCulture) ?? Unknown),
                new Text(node.Load?.StoreBytes is { } bytes ? PlanText.Bytes(bytes) : Unknown),
                new Text(node.Hints?.Sum(static hints => hints.Count).ToString(CultureInfo.InvariantCulture) ?? Unknown),
                new Text(node.AntiEntropy?.RangesOutOfDate.ToString(CultureInfo.InvariantCulture) ?? Unknown));
        }

        return table;
    }

    private static string OffsetOf(double seconds) => Math.Abs(seconds) switch
    {
        < 120 and var size => Invariant($"{size:0.#} s"),
        < 7_200 and var size => Invariant($"{size / 60:0} min"),
        < 172_800 and var size => Invariant($"{size / 3_600:0} h"),
        var size => Invariant($"{size / 86_400:0} days"),
    } + (seconds > 0 ? " ahead of" : " behind");

    private static bool IsUp(NodeState node) => node is { Status: "up", Belief: null or { Status: "alive" } };

    private static Color? ColorOf(NodeState node) =>
        !IsUp(node) || node.Troubles is not null ? Color.Red : node.Condition is null ? null : Color.Yellow;

    private static bool IsOfNote(NodeState node) =>
        !IsUp(node) || node.Troubles is not null || node.Condition is not null || node.Hints?.Any(static hints => hints.Count > 0) == true;

    private static string StatusOf(NodeState node) =>
        (node.Status == "up" && !IsUp(node) ? node.Belief!.Status : node.Status) + (node.Role == "member" ? "" : $", {node.Role}")
        + ConditionText.Suffix(node) + TroubleText.Suffix(node);
}
