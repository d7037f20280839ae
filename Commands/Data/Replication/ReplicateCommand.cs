using System.Text.Json.Nodes;
using OrleansKv.Client.Api;
using OrleansKv.Commands.Data.Access;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;
using OrleansKv.Replication;
using OrleansKv.Security;
using Spectre.Console;

namespace OrleansKv.Commands.Data.Replication;

/// <summary><c>kv replicate</c>: manages links to other clusters.</summary>
internal static class ReplicateCommand
{
    internal const string Links = "v1/replication/links";
    private const string KeyVariable = "KV_TO_KEY";
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a comparison may keep failing before a command stops waiting for it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public static Command Create(DataConsole console) => new("replicate", "Copies buckets to another cluster, and keeps them up to date.")
    {
        Define("add", "Starts sending buckets to another cluster.", console),
        List(console),
        Define("update", "Changes a link's URLs, key or buckets, and keeps its progress.", console),
        Change("pause", "Stops sending, and keeps the link's progress.", HttpMethod.Post, name => $"{Links}/{name}/pause", console),
        Resume(console),
        Change("remove", "Removes a link. Both clusters keep their data.", HttpMethod.Delete, name => $"{Links}/{name}", console),
        Wait(console),
        VerifyCommand.Create(console),
        Change(
            "promote", "Makes read-only copies writable. Run it at the target.", HttpMethod.Post,
            name => $"v1/replication/copies/{name}/promote", console, "A read-only bucket, or the link that writes such buckets."),
    };

    public static Argument<string> Name(string? description = null) => new("NAME") { Description = description ?? "The link's name." };

    public static string PathOf(string name) => $"{Links}/{Escape(name)}";

    public static async Task<(ReplicationView View, LinkView Link)> FindAsync(Cluster cluster, string name, CancellationToken token)
    {
        var view = await SendAsync(cluster, HttpMethod.Get, Links, null, token).ReadAsync(ApiJson.Default.ReplicationView);
        return (view, view.Links.FirstOrDefault(each => each.Name == name)
            ?? throw new CommandException("There is no link of this name.", ExitCode.NotFound));
    }

    public static Task OverwriteAsync(Cluster cluster, string name, CancellationToken token) =>
        SendAsync(cluster, HttpMethod.Put, PathOf(name), new() { ["overwrite"] = true }, token);

    private static Option<bool> Overwrite() =>
        new("--overwrite") { Description = "Discards what only the target has in linearizable buckets, this once." };

    private static Command Resume(DataConsole console)
    {
        var (name, overwrite) = (Name(), Overwrite());
        return DataCommand.Create("resume", "Goes on after a pause.", [name, overwrite], console, async (parsed, cluster, token) =>
        {
            if (parsed.GetValue(overwrite)) await OverwriteAsync(cluster, parsed.GetValue(name)!, token);
            var view = await SendAsync(cluster, HttpMethod.Post, $"{PathOf(parsed.GetValue(name)!)}/resume", null, token)
                .ReadAsync(ApiJson.Default.ReplicationView);
            await WarnAsync(view, console);
            await AwaitComparisonAsync(cluster, parsed.GetValue(name)!, view, console, token);
            return ExitCode.Done;
        });
    }

    /// <summary>A request compares only the start of a large linearizable copy. This waits for the rest.</summary>
    private static async Task AwaitComparisonAsync(
        Cluster cluster, string name, ReplicationView view, DataConsole console, CancellationToken token)
    {
        if (view.Links.FirstOrDefault(each => each.Name == name) is not { } link) return;
        var comparedAt = new Dictionary<string, DateTimeOffset>();
        while (true)
        {
            foreach (var bucket in link.Buckets.Where(static each => each.State == LinkStates.Comparing))
                comparedAt[bucket.Bucket] = view.Now;
            if (!link.Buckets.Any(each => IsOpen(each) && view.Now - comparedAt[each.Bucket] < Patience)) break;
            await Task.Delay(Poll, token);
            (view, link) = await FindAsync(cluster, name, token);
        }

        if (link.Buckets.FirstOrDefault(static each => each.State == LinkStates.Differs) is { } stopped)
            throw new CommandException($"The link is stored, but has stopped. {ReplicationText.LineOf(link, stopped)}");
        foreach (var bucket in link.Buckets.Where(IsOpen))
            await console.SayAsync($"kv: not compared yet; 'kv replicate wait' tells the result. {ReplicationText.LineOf(link, bucket)}");

        bool IsOpen(LinkBucketView each) =>
            comparedAt.ContainsKey(each.Bucket) && each.State is LinkStates.Comparing or LinkStates.Retrying;
    }

    private static async Task WarnAsync(ReplicationView view, DataConsole console)
    {
        foreach (var warning in view.Warnings) await console.SayAsync($"kv: {TerminalText.OneLine(warning)}");
    }

    private static Command Define(string verb, string description, DataConsole console)
    {
        var (name, overwrite, json, isNew) = (Name(), Overwrite(), DataCommand.Json(), verb == "add");
        var to = Several("--to", "URL", "The target's front doors, with commas between them. Name several, or a load balancer.");
        var buckets = Several("--buckets", "BUCKETS", "The buckets, with commas between them.");
        var keyFile = Symbols.Value<FileInfo?>(
            "--to-key-file", "FILE", $"A file with an access key of the target; when left out that of the variable {KeyVariable}.");
        var ca =
            Symbols.Value<string?>("--to-ca", "FILE", "The authority of the target's certificate; when left out those that nodes trust.");
        var allowHttp = new Option<bool>("--allow-http") { Description = "Allows unencrypted HTTP to other machines." };
        var revive = new Option<bool>("--allow-revive") { Description = "Links clusters that parted long ago. Deleted values may return." };
        Symbol[] symbols = [name, to, buckets, keyFile, ca, allowHttp, revive, overwrite, json];
        return DataCommand.Create(verb, description, symbols, console, async (parsed, cluster, cancellationToken) =>
        {
            var link = new JsonObject { ["allowHttp"] = parsed.GetValue(allowHttp) };
            if (isNew) link["name"] = parsed.GetValue(name);
            if (parsed.GetValue(to) is [_, ..] urls) link["to"] = Split(urls);
            if (parsed.GetValue(buckets) is [_, ..] names) link["buckets"] = Split(names);
            if (ToolKey.Read(parsed.GetValue(keyFile), keyFile.Name, KeyVariable) is { } key) link["key"] = key;
            if (parsed.GetValue(ca) is { } file) link["ca"] = ReadAuthority(file, ca.Name);
            if (parsed.GetValue(overwrite)) link["overwrite"] = true;
            if (parsed.GetValue(revive)) link["allowRevive"] = true;
            var (method, path) = isNew ? (HttpMethod.Post, Links) : (HttpMethod.Put, PathOf(parsed.GetValue(name)!));
            var body = await SendAsync(cluster, method, path, link, cancellationToken);
            await ShowAsync(body, parsed.GetValue(json), console, cancellationToken);
            var view = JsonSerializer.Deserialize(body, ApiJson.Default.ReplicationView)!;
            await AwaitComparisonAsync(cluster, parsed.GetValue(name)!, view, console, cancellationToken);
            return ExitCode.Done;
        });

        Option<string[]> Several(string option, string label, string text) =>
            new(option) { Description = text, HelpName = label, Required = isNew, AllowMultipleArgumentsPerToken = true };
    }

    private static JsonArray Split(string[] lists) =>
        new([.. lists.SelectMany(static list => list.Split(',', StringSplitOptions.TrimEntries)).Select(static each => (JsonNode)each)]);

    private static string Escape(string name) => name.Trim('.').Length > 0
        ? Uri.EscapeDataString(name)
        : throw new CommandException("NAME is not a link's name.", ExitCode.WrongCommandLine);

    /// <summary>Only the certificates: the file may hold the authority's private key too.</summary>
    private static string ReadAuthority(string file, string option)
    {
        try
        {
            return AuthorityFile.Read(file, option).ExportCertificatePems();
        }
        catch (ArgumentException exception)
        {
            throw new CommandException(exception.Message, ExitCode.WrongCommandLine);
        }
    }

    private static Command List(DataConsole console)
    {
        var json = DataCommand.Json();
        return DataCommand.Create("list", "Shows the links with their lag, and the read-only copies.", [json], console,
            async (parsed, cluster, token) =>
                await ShowAsync(await SendAsync(cluster, HttpMethod.Get, Links, null, token), parsed.GetValue(json), console, token));
    }

    private static Command Change(
        string verb, string description, HttpMethod method, Func<string, string> pathOf, DataConsole console, string? nameIs = null)
    {
        var name = Name(nameIs);
        return DataCommand.Create(verb, description, [name], console, async (parsed, cluster, cancellationToken) =>
        {
            await SendAsync(cluster, method, pathOf(Escape(parsed.GetValue(name)!)), null, cancellationToken);
            return ExitCode.Done;
        });
    }

    private static Command Wait(DataConsole console)
    {
        var name = Name();
        var timeout = Symbols.Value<string?>("--timeout", "TIME", "How long to wait, such as 10m; for ever when left out.")
            .Refusing(static text => !TtlText.TryParse(text, out _), TtlText.Rule);
        const string description = "Waits until the target has every write that was acknowledged before now.";
        return DataCommand.Create("wait", description, [name, timeout], console, async (parsed, cluster, cancellationToken) =>
        {
            var limit = TtlText.TryParse(parsed.GetValue(timeout), out var time) ? time : TimeSpan.MaxValue;
            var told = new HashSet<string>();
            for (DateTimeOffset? began = null; ; await Task.Delay(Poll, cancellationToken))
            {
                var (view, link) = await FindAsync(cluster, parsed.GetValue(name)!, cancellationToken);
                began ??= view.Now;
                if (link.Buckets.FirstOrDefault(IsStuck) is { } stuck) throw new CommandException(ReplicationText.LineOf(link, stuck));
                var behind = link.Buckets.FirstOrDefault(each => !(each.CompleteAt > began) || each.State != LinkStates.Following);
                if (behind is null)
                {
                    await WarnAsync(view, console);
                    return ExitCode.Done;
                }

                var line = ReplicationText.LineOf(link, behind);
                if (view.Now - began > limit)
                    throw new CommandException($"Not caught up in time; that needs all nodes of the source. {line}", ExitCode.Unavailable);
                if (behind.Error is not null && told.Add(behind.Bucket)) await console.SayAsync($"kv: {line}");
            }
        });

        static bool IsStuck(LinkBucketView bucket) =>
            bucket.Rejected > 0 || bucket.State is LinkStates.Paused or LinkStates.Fenced or LinkStates.Expired or LinkStates.Differs;
    }

    public static async Task<string> SendAsync(Cluster cluster, HttpMethod method, string path, JsonObject? body, CancellationToken token)
    {
        using var content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        return await cluster.Http.CallAsync(new(method, path) { Content = content }, token, static status =>
            ($"The cluster answers {status}: does its release know replication?",
                status == 404 ? ExitCode.NotFound : Failures.ExitCodeOf(status)));
    }

    private static async Task<int> ShowAsync(string body, bool asJson, DataConsole console, CancellationToken cancellationToken)
    {
        var view = JsonSerializer.Deserialize(body, ApiJson.Default.ReplicationView)!;
        await WarnAsync(view, console);
        if (asJson) await console.WriteJsonAsync(body, cancellationToken);
        else if (view.Links.IsEmpty && view.ReadOnly.IsEmpty) await console.SayAsync("kv: this cluster sends to no other.");
        else await console.ShowAsync(screen => ReplicationText.WriteList(screen, view), cancellationToken);
        return ExitCode.Done;
    }
}

/// <summary>Links for people.</summary>
internal static class ReplicationText
{
    public static string LineOf(LinkView link, LinkBucketView bucket) => TerminalText.OneLine(
        $"{link.Name}/{bucket.Bucket}: {bucket.State}, lag {LagOf(bucket)}"
            + (bucket.Rejected > 0 ? $", {bucket.Rejected} records rejected" : "") + (bucket.Error is null ? "" : $". {bucket.Error}"));

    /// <summary>Each link's worst bucket.</summary>
    public static void WriteStatus(IAnsiConsole screen, ReplicationView view)
    {
        if (view.Links.IsEmpty && view.ReadOnly.IsEmpty) return;
        screen.WriteLine("replication:");
        foreach (var link in view.Links)
            if (link.Buckets.MaxBy(static each => (HasTrouble(each), each.State != LinkStates.Following, each.LagSeconds)) is { } worst)
                screen.WriteLine($"  {LineOf(link, worst)}");
        WriteCopies(screen, view, "  ");
    }

    public static void WriteList(IAnsiConsole screen, ReplicationView view)
    {
        var table = DataConsole.TableOf("link", "bucket", "state", "lag", "sent", "node");
        var rows = view.Links.SelectMany(static link => link.Buckets, static (link, bucket) => (Link: link, Bucket: bucket)).ToList();
        foreach (var (link, bucket) in rows)
        {
            string[] cells = [link.Name, bucket.Bucket, bucket.State, LagOf(bucket), $"{bucket.Sent}", bucket.Node ?? "-"];
            table.AddRow(cells.Select(static cell => new Text(TerminalText.OneLine(cell))));
        }

        if (rows.Count > 0) screen.Write(table);
        foreach (var link in view.Links) screen.WriteLine(TerminalText.OneLine($"{link.Name} sends to {string.Join(", ", link.To)}"));
        foreach (var (link, bucket) in rows.Where(static row => HasTrouble(row.Bucket))) screen.WriteLine(LineOf(link, bucket));
        WriteCopies(screen, view, "");
    }

    private static bool HasTrouble(LinkBucketView bucket) => bucket.Error is not null || bucket.Rejected > 0;

    private static void WriteCopies(IAnsiConsole screen, ReplicationView view, string indent)
    {
        foreach (var link in view.ReadOnly.GroupBy(static copy => copy.Link, static copy => copy.Bucket))
            screen.WriteLine(indent + TerminalText.OneLine($"read-only copies from link {link.Key}: {string.Join(", ", link)}"));
    }

    private static string LagOf(LinkBucketView bucket) => string.Create(CultureInfo.InvariantCulture, $"{bucket.LagSeconds:0.0} s");
}
