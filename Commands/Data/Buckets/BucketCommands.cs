using System.Text.Json.Nodes;
using OrleansKv.Client;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;
using OrleansKv.Coordination;
using Spectre.Console;
using BucketDocument = OrleansKv.Client.Api.Buckets.BucketDocument;

namespace OrleansKv.Commands.Data.Buckets;

/// <summary><c>kv bucket</c>: shows a bucket's properties, or changes some.</summary>
internal static class BucketCommand
{
    private const string None = "none";

    private static readonly TimeSpan RaisePoll = TimeSpan.FromMilliseconds(500);

    public static Command Create(DataConsole console)
    {
        var (bucket, json) = (DataCommand.Bucket(), DataCommand.Json());
        var changes = new Argument<string[]>("PROPERTY=VALUE")
        {
            Description = "What to change: n, r, w, conflict, type, consistency, ttl, changes, quota, evict or partitionBy. All others "
                + "stay. Set consistency=linearizable and partitionBy before the first write.",
            Arity = ArgumentArity.ZeroOrMore,
            HelpName = "PROPERTY=VALUE",
        };
        changes.CompletionSources.Add([.. Enum.GetValues<Consistency>().Select(static each => $"consistency={EnumText.Of(each)}")]);
        changes.CompletionSources.Add("changes=true", "changes=false");
        var dead = Symbols.Value<string?>(
            "--dead", "NODES", "Nodes known to be dead, such as node-4,node-5. A change of n, type or consistency goes on without them.");
        var yes = new Option<bool>("--yes") { Description = "Sets conflict=lww even if that discards siblings." };
        return DataCommand.Create(
            "bucket", "Shows a bucket's properties, or changes some.", [bucket, changes, dead, yes, json], console,
            async (parsed, cluster, cancellationToken) =>
        {
            var name = parsed.GetValue(bucket)!;
            var deadNodes = parsed.GetValue(dead);
            if (deadNodes is not null && (deadNodes.Length == 0 || parsed.GetValue(changes) is not { Length: > 0 }))
                throw new CommandException("--dead needs node names and a property to change.", ExitCode.WrongCommandLine);
            var properties = parsed.GetValue(changes) is { Length: > 0 } wanted
                ? await ChangeAsync(cluster.Client, name, ChangeOf(wanted, deadNodes, parsed.GetValue(yes)), console, cancellationToken)
                : await cluster.Client.GetBucketAsync(name, cancellationToken);
            var document = BucketDocument.Of(properties);
            if (parsed.GetValue(json))
                await console.WriteJsonAsync(
                    writer => JsonSerializer.Serialize(writer, document, ApiJson.Default.BucketDocument), cancellationToken);
            else await console.ShowAsync(screen => screen.Write(TableOf(properties)), cancellationToken);
            return ExitCode.Done;
        });
    }

    /// <summary>Reads changes as they are typed: <c>n=3</c>.</summary>
    /// <exception cref="CommandException">One is not well-formed, or not known.</exception>
    public static BucketChange ChangeOf(IEnumerable<string> changes, string? deadNodes = null, bool discardsSiblings = false)
    {
        var document = new JsonObject();
        foreach (var change in changes)
        {
            if (change.Split('=', 2) is not [var name, var value] || name.Trim().Length == 0)
                throw new CommandException($"'{change}' is no property: write it as in conflict=lww or ttl=1h.", ExitCode.WrongCommandLine);
            if (!document.TryAdd(
                name.Trim(), value.Trim().Equals(None, StringComparison.OrdinalIgnoreCase) ? null : JsonValue.Create(value)))
                throw new CommandException($"'{name.Trim()}' is given twice.", ExitCode.WrongCommandLine);
        }

        return BucketReader.TryRead(JsonSerializer.SerializeToUtf8Bytes(document), out var read, out var problem)
            ? read with { Values = read.Values with { DeadNodes = deadNodes, DiscardSiblings = discardsSiblings } }
            : throw new CommandException(problem, ExitCode.WrongCommandLine);
    }

    private static async Task<BucketProperties> ChangeAsync(
        KvClient client, string bucket, BucketChange change, DataConsole console, CancellationToken cancellationToken)
    {
        var implied = BucketFields.None;
        var inForce = await client.PatchBucketAsync(bucket, PatchOf, cancellationToken);
        if (implied != BucketFields.None)
            await console.SayAsync($"kv: This also reset: {string.Join(", ", BucketChange.NamesOf(implied))}.");
        if (change.Given.HasFlag(BucketFields.N) && inForce.RaisingTo is { } n)
        {
            if (n != change.Values.N) throw new CommandException($"The bucket's n is rising to {n}, which cannot be cancelled.");
            await console.SayAsync($"kv: The keys are being copied to {n} replicas. That needs all nodes, and goes on if you stop this.");
            return await AwaitRaiseAsync(client, bucket, console, cancellationToken);
        }

        if (change.Given.HasFlag(BucketFields.N) && inForce.N != change.Values.N)
            await console.SayAsync($"kv: The bucket keeps n={inForce.N}, which is a replica on each node of this cluster too.");
        return inForce;

        BucketChange PatchOf(BucketProperties found)
        {
            implied = change.ResetBetween(found, change.ApplyTo(found, found));
            return change;
        }
    }

    private static async Task<BucketProperties> AwaitRaiseAsync(
        KvClient client, string bucket, DataConsole console, CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(RaisePoll, cancellationToken);
            if (await client.GetBucketAsync(bucket, cancellationToken) is { RaisingTo: null } done) return done;
        }
    }

    private static Table TableOf(BucketProperties properties)
    {
        var table = DataConsole.TableOf("property", "value", "what it is");
        table.AddRow("n", $"{properties.N}", $"replicas of each key{(properties.RaisingTo is { } n ? $"; rising to {n}" : "")}");
        table.AddRow("r", $"{properties.R}", "replicas that a read waits for");
        table.AddRow("w", $"{properties.W}", "replicas that a write waits for");
        table.AddRow("conflict", EnumText.Of(properties.Conflict), "concurrent writes: siblings (all), lww (the last) or merge");
        if (properties.Type is { } type)
            table.AddRow("type", EnumText.Of(type), "what the values are, which merge by themselves");
        table.AddRow("consistency", EnumText.Of(properties.Consistency), properties.Consistency == Consistency.Linearizable
            ? "each key behaves like a single copy"
            : "strong: reads see the last write, or fail");
        table.AddRow("ttl", properties.Ttl is { } ttl ? TtlText.Of(ttl) : None, "how long values live whose put does not say");
        if (properties.Changes) table.AddRow("changes", "true", "it has a change feed");
        var atQuota = properties.Evicts ? "keys are evicted" : "writes are refused";
        if (properties.QuotaBytes is { } quota)
            table.AddRow("quota", PlanText.Bytes(quota), $"{atQuota} from this size on");
        if (properties.Evicts) table.AddRow("evict", "true", "the keys that expire soonest go first");
        if (properties.PartitionBy is { } separator)
            table.AddRow("partitionBy", Markup.Escape(separator), "keys with the same part before this are kept together, in order");
        return table;
    }
}
