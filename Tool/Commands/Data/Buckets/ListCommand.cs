using System.CommandLine;
using System.Text;
using System.Text.Json;
using OrleansKv.Client;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Buckets;

/// <summary><c>kv ls</c>: lists buckets, or the keys of one.</summary>
internal static class ListCommand
{
    private const int BufferLength = 64 * 1024;

    /// <summary>Makes the command.</summary>
    public static Command Create(DataConsole console)
    {
        var bucket = Symbols.Optional("BUCKET", "The bucket whose keys are listed; all buckets when left out.");
        var prefix = Symbols.Value<string?>("--prefix", "TEXT", "Lists only keys that begin with this.");
        var json = new Option<bool>("--json") { Description = "Writes JSON lines." };
        var command = DataCommand.Create(
            "ls", "Lists buckets, or the keys of one.", [bucket, prefix, json], console, async (parsed, cluster, cancellationToken) =>
        {
            await using var client = cluster.CreateWaitingClient();
            var names = parsed.GetValue(bucket) is { } from
                ? client.ListKeysAsync(from, new KvListOptions { Prefix = parsed.GetValue(prefix) }, cancellationToken)
                : client.ListBucketsAsync(cancellationToken);
            var field = parsed.GetValue(bucket) is null ? "bucket" : "key";
            await using var lines = new StreamWriter(console.Output, new UTF8Encoding(false), BufferLength, leaveOpen: true)
            {
                NewLine = "\n",
            };
            await foreach (var name in names.WithCancellation(cancellationToken))
            {
                var text = parsed.GetValue(json) ? $$"""{"{{field}}":"{{JsonEncodedText.Encode(name, DataConsole.JsonOptions.Encoder)}}"}"""
                    : name;
                await lines.WriteLineAsync(
                    !console.IsOutputTerminal ? text : parsed.GetValue(json) ? TerminalText.Json(text) : TerminalText.OneLine(text));
            }

            return ExitCode.Done;
        });
        command.Validators.Add(result =>
        {
            if (result.GetResult(prefix) is not null && result.GetResult(bucket) is not { Tokens.Count: > 0 })
                result.AddError("--prefix is for the keys of a bucket: name it too.");
        });
        return command;
    }
}
