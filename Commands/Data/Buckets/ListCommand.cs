using OrleansKv.Client;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Listing;

namespace OrleansKv.Commands.Data.Buckets;

/// <summary><c>kv ls</c>: lists buckets, or the keys of one.</summary>
internal static class ListCommand
{
    private const int BufferLength = 64 * 1024;

    public static Command Create(DataConsole console)
    {
        var bucket = Symbols.Optional("BUCKET", "The bucket whose keys are listed; all buckets when left out.");
        var prefix = Symbols.Value<string?>("--prefix", "TEXT", "Lists only keys that begin with this.");
        var from = Symbols.Value<string?>("--from", "KEY", "Begins with this key. The prefix must lie within one partition.");
        var to = Symbols.Value<string?>("--to", "KEY", "Ends before this key. The prefix must lie within one partition.");
        var reverse = new Option<bool>("--reverse") { Description = "Begins with the last key. The prefix must lie within one partition." };
        var limit = new Option<int?>("--limit") { Description = "Lists at most so many.", HelpName = "N" };
        var json = new Option<bool>("--json") { Description = "Writes JSON lines." };
        var usage = new Option<bool>("--usage")
        {
            Description = "Shows keys, size and quota of the bucket, or of each. On a terminal, the list of buckets has them anyway.",
        };
        var command = DataCommand.Create(
            "ls", "Lists buckets with their sizes, or the keys of one.", [bucket, prefix, from, to, reverse, limit, usage, json], console,
            async (parsed, cluster, cancellationToken) =>
        {
            await using var client = cluster.CreateWaitingClient();
            if (parsed.GetValue(usage))
            {
                await UsageList.ShowAsync(console, client, parsed.GetValue(bucket), parsed.GetValue(json), cancellationToken);
                return ExitCode.Done;
            }

            // Scripts read one name from each line.
            if (console.IsOutputTerminal && parsed.GetValue(bucket) is null && !parsed.GetValue(json) && parsed.GetValue(limit) is null
                && await UsageList.TryShowAsync(console, cluster.Client, cancellationToken))
                return ExitCode.Done;
            var options = new KvListOptions
            {
                Prefix = parsed.GetValue(prefix),
                From = parsed.GetValue(from),
                To = parsed.GetValue(to),
                Reverse = parsed.GetValue(reverse),
                PageSize = Math.Min(parsed.GetValue(limit) ?? ListLimits.DefaultPage, ListLimits.DefaultPage),
            };
            var names = parsed.GetValue(bucket) is { } listed
                ? client.ListKeysAsync(listed, options, cancellationToken)
                : client.ListBucketsAsync(cancellationToken);
            if (parsed.GetValue(limit) is { } most) names = names.Take(most);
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
            foreach (var option in new Option[] { prefix, from, to, reverse, limit })
            {
                if (result.GetResult(option) is not { Implicit: false }) continue;
                if (option != limit && result.GetResult(bucket) is not { Tokens.Count: > 0 })
                    result.AddError($"{option.Name} is for the keys of a bucket: name it too.");
                if (result.GetResult(usage) is { Implicit: false })
                    result.AddError($"--usage counts whole buckets, so it takes no {option.Name}.");
            }

            if (result.GetResult(limit) is { Tokens: [var number] } && int.TryParse(number.Value, out var most) && most < 1)
                result.AddError("--limit must be at least 1.");
        });
        return command;
    }
}
