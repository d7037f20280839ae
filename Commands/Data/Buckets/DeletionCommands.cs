using OrleansKv.Client;
using OrleansKv.Client.Api;
using OrleansKv.Client.Http;
using OrleansKv.Client.Requests;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data.Replication;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Replication;

namespace OrleansKv.Commands.Data.Buckets;

/// <summary><c>kv empty</c>, <c>delete-prefix</c> and <c>drop</c> are apart, so that a missing argument never widens a deletion.</summary>
internal static class DeletionCommands
{
    public static IEnumerable<Command> Create(DataConsole console) =>
    [
        Start("empty", "Deletes all keys of a bucket. Its properties stay.", KvDeletionScope.Keys, console),
        Start("delete-prefix", "Deletes the keys that begin with a prefix.", KvDeletionScope.Prefix, console),
        Start("drop", "Deletes a bucket's keys and its properties.", KvDeletionScope.Bucket, console),
        List(console),
    ];

    private static Command Start(string name, string description, KvDeletionScope scope, DataConsole console)
    {
        var (bucket, json) = (DataCommand.Bucket(), DataCommand.Json());
        var prefix = new Argument<string>("PREFIX") { Description = "What the keys begin with. It must not be empty." };
        var yes = new Option<bool>("--yes") { Description = "Deletes without asking." };
        var noWait = new Option<bool>("--no-wait") { Description = "Ends once the keys read as deleted, before they are removed." };
        Symbol[] names = scope == KvDeletionScope.Prefix ? [bucket, prefix] : [bucket];
        return DataCommand.Create(name, description, [.. names, yes, noWait, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var (target, start) = (parsed.GetValue(bucket)!, scope == KvDeletionScope.Prefix ? parsed.GetValue(prefix) : null);
            RequestCheck.Bucket(target);
            if (start is "")
                throw new CommandException($"PREFIX is empty. '{TypedCommand.Name} empty' deletes all keys.", ExitCode.WrongCommandLine);
            if (!parsed.GetValue(yes))
            {
                var others = await NameOtherClustersAsync(cluster, target, cancellationToken);
                if (!await console.ConfirmAsync($"delete {Subject(target, scope, start)} at {cluster.Url}{others}", cancellationToken))
                    throw new CommandException("Nothing was deleted.");
            }

            var deletion = await cluster.Client.StartDeletionAsync(target, scope, start, cancellationToken);
            if (!parsed.GetValue(noWait))
            {
                await using var client = cluster.CreateWaitingClient();
                var line = new ProgressLine(console.Error, console.IsErrorTerminal);
                deletion = await client.FollowAsync(
                    target, deletion, state => line.Show(() => $"Removing copies: {state.Percent}%"), cancellationToken);
                line.Say($"Removing copies: {deletion.Percent}%");
            }
            await WriteAsync(target, deletion, parsed.GetValue(json), console, cancellationToken);
            return ExitCode.Done;
        });
    }

    private static Command List(DataConsole console)
    {
        var (bucket, json) = (DataCommand.Bucket(), DataCommand.Json());
        return DataCommand.Create(
            "deletions", "Shows a bucket's recent deletions.", [bucket, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var name = parsed.GetValue(bucket)!;
            var deletions = await cluster.Client.ListDeletionsAsync(name, cancellationToken);
            if (deletions.IsEmpty) await console.SayAsync("The bucket has no recent deletions.");
            foreach (var deletion in deletions) await WriteAsync(name, deletion, parsed.GetValue(json), console, cancellationToken);
            return ExitCode.Done;
        });
    }

    /// <summary>Links pass a deletion on, a paused one later.</summary>
    private static async Task<string> NameOtherClustersAsync(Cluster cluster, string bucket, CancellationToken cancellationToken)
    {
        try
        {
            var view = await ReplicateCommand.SendAsync(cluster, HttpMethod.Get, ReplicateCommand.Links, null, cancellationToken)
                .ReadAsync(ApiJson.Default.ReplicationView);
            return TerminalText.OneLine(string.Concat(view.Links
                .Where(link => link.Buckets.Any(each => each.Bucket == bucket && each.State != LinkStates.Fenced))
                .Select(static link => $", and also in the linked cluster '{link.Name}' at {link.To[0]}")));
        }
        catch (Exception exception) when (exception is CommandException or HttpRequestException)
        {
            // Only the cluster's administrators may list its links.
            return ", and in any cluster that a link sends it to";
        }
    }

    private static Task WriteAsync(string bucket, KvDeletion deletion, bool isJson, DataConsole console, CancellationToken token)
    {
        if (isJson) return console.WriteJsonAsync(json => JsonSerializer.Serialize(json, deletion, DeletionJson.Default.KvDeletion), token);
        var state = deletion.State switch
        {
            KvDeletionState.Done => "All nodes have removed their copies.",
            KvDeletionState.Waiting => $"These nodes remove their copies when they return: {string.Join(", ", deletion.PendingNodes)}.",
            _ => $"The nodes are removing their copies: {deletion.Percent}%.",
        };
        return console.WriteLineAsync($"Deleted {Subject(bucket, deletion.Scope, deletion.Prefix)} at {deletion.Cutoff:u}. {state}", token);
    }

    private static string Subject(string bucket, KvDeletionScope scope, string? prefix) => scope switch
    {
        KvDeletionScope.Prefix => $"the keys of '{bucket}' that begin with '{TerminalText.OneLine(prefix!)}'",
        KvDeletionScope.Keys => $"all keys of '{bucket}'",
        _ => $"the bucket '{bucket}' with all its keys",
    };
}
