using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Coordination;
using OrleansKv.Silo.Data.Screen;
using Spectre.Console;
using BucketDocument = OrleansKv.Client.Api.Buckets.BucketDocument;

namespace OrleansKv.Silo.Data.Buckets;

/// <summary><c>kv bucket</c>: shows a bucket's properties, or changes some.</summary>
internal static class BucketCommand
{
    private const string None = "none";

    /// <summary>Makes the command.</summary>
    public static Command Create(DataConsole console)
    {
        var (bucket, json) = (DataCommand.Bucket(), DataCommand.Json());
        var changes = new Argument<string[]>("PROPERTY=VALUE")
        {
            Description = "What to change: n, r, w, conflict, type, consistency or ttl. All others stay.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        return DataCommand.Create(
            "bucket", "Shows a bucket's properties, or changes some.", [bucket, changes, json], console,
            async (parsed, cluster, cancellationToken) =>
        {
            var name = parsed.GetValue(bucket)!;
            var properties = await cluster.Client.GetBucketAsync(name, cancellationToken);
            if (parsed.GetValue(changes) is { Length: > 0 } wanted)
                properties = await cluster.Client.PutBucketAsync(name, Change(properties, wanted), cancellationToken);
            var document = BucketDocument.Of(properties);
            if (parsed.GetValue(json))
                await console.WriteJsonAsync(
                    writer => JsonSerializer.Serialize(writer, document, ApiJson.Default.BucketDocument), cancellationToken);
            else await console.ShowAsync(screen => screen.Write(TableOf(properties)), cancellationToken);
            return ExitCode.Done;
        });
    }

    /// <summary>The properties with changes as they are typed: <c>n=3</c>.</summary>
    /// <exception cref="CommandException">One is not well-formed, or not known.</exception>
    public static BucketProperties Change(BucketProperties properties, IEnumerable<string> changes)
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

        return BucketReader.TryRead(JsonSerializer.SerializeToUtf8Bytes(document), properties, out var changed, out var problem)
            ? changed : throw new CommandException(problem, ExitCode.WrongCommandLine);
    }

    private static Table TableOf(BucketProperties properties)
    {
        var table = DataConsole.TableOf("property", "value", "what it is");
        table.AddRow("n", $"{properties.N}", "replicas of each key");
        table.AddRow("r", $"{properties.R}", "replicas that a read waits for");
        table.AddRow("w", $"{properties.W}", "replicas that a write waits for");
        table.AddRow("conflict", EnumText.Of(properties.Conflict), "concurrent writes: siblings (all), lww (the last) or merge");
        if (properties.Type is { } type)
            table.AddRow("type", EnumText.Of(type), "what the values are, which merge by themselves");
        table.AddRow("consistency", EnumText.Of(properties.Consistency), "strong: reads see the last write, or fail");
        table.AddRow("ttl", properties.Ttl is { } ttl ? TtlText.Of(ttl) : None, "how long values live whose put does not say");
        return table;
    }
}
