using System.CommandLine;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Objects;

/// <summary><c>kv touch</c>: renews how long a value lives.</summary>
internal static class TouchCommand
{
    /// <summary>Makes the command.</summary>
    public static Command Create(DataConsole console)
    {
        var (bucket, key, json) = (DataCommand.Bucket(), DataCommand.Key(), DataCommand.Json());
        var ttl = PutCommand.TtlOption("How long the value is to live from now on, such as 90s or 30d; none: for ever.");
        ttl.Required = true;
        const string description = "Renews how long a value lives, in a bucket with conflict=lww.";
        return DataCommand.Create(
            "touch", description, [bucket, key, ttl, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var (from, name) = (parsed.GetValue(bucket)!, parsed.GetValue(key)!);
            var touched = await cluster.Client.TouchAsync(from, name, parsed.GetValue(ttl)!.Value, null, cancellationToken)
                ?? throw new CommandException($"{from}/{TerminalText.OneLine(name)} has no value.", ExitCode.NotFound);
            if (parsed.GetValue(json))
                await console.WriteJsonAsync(ObjectJson.Of(from, name, touched), cancellationToken);
            return ExitCode.Done;
        });
    }
}
