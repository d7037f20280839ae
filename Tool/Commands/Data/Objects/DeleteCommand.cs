using System.CommandLine;
using OrleansKv.Client;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Objects;

/// <summary><c>kv delete</c>: deletes what a key has.</summary>
internal static class DeleteCommand
{
    /// <summary>Makes the command.</summary>
    public static Command Create(DataConsole console)
    {
        var (bucket, key, context, json) = (DataCommand.Bucket(), DataCommand.Key(), PutCommand.ContextOption(), DataCommand.Json());
        const string description = "Deletes a key's value, or all of its values; nothing when it has none.";
        return DataCommand.Create(
            "delete", description, [bucket, key, context, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var (from, name) = (parsed.GetValue(bucket)!, parsed.GetValue(key)!);
            var options = new KvDeleteOptions { Context = parsed.GetValue(context) };
            var deleted = await cluster.Client.DeleteAsync(from, name, options, cancellationToken);
            if (parsed.GetValue(json))
                await console.WriteJsonAsync(ObjectJson.Of(from, name, deleted), cancellationToken);
            return ExitCode.Done;
        });
    }
}
