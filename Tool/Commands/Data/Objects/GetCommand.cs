using System.CommandLine;
using OrleansKv.Client;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Objects;

/// <summary><c>kv get</c>: reads a value.</summary>
internal static class GetCommand
{
    /// <summary>Makes the command.</summary>
    public static Command Create(DataConsole console)
    {
        var (bucket, key, json) = (DataCommand.Bucket(), DataCommand.Key(), DataCommand.Json());
        var file = Symbols.Value<FileInfo?>("--file", "FILE", "Writes the value to this file.");
        var sibling = Symbols.Value<string?>("--sibling", "ID", "Reads this one of several values.");
        var raw = new Option<bool>("--raw") { Description = "Writes the bytes as they are, also on a terminal." };
        var command = DataCommand.Create(
            "get", "Reads a value.", [bucket, key, file, sibling, raw, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var (name, id) = (parsed.GetValue(key)!, parsed.GetValue(sibling));
            var read = await cluster.Client.GetAsync(parsed.GetValue(bucket)!, name, null, cancellationToken);
            if (id is not null) read = read with { Siblings = [Siblings.Find(read.Siblings, id)] };
            if (parsed.GetValue(json))
            {
                await console.WriteJsonAsync(ObjectJson.Of(parsed.GetValue(bucket)!, name, read), cancellationToken);
                return read.HasSiblings ? ExitCode.Siblings : read.IsFound ? ExitCode.Done : ExitCode.NotFound;
            }

            if (!read.IsFound)
                throw new CommandException($"{parsed.GetValue(bucket)}/{TerminalText.OneLine(name)} has no value.", ExitCode.NotFound);
            if (read.HasSiblings)
            {
                await Siblings.ShowAsync(parsed.GetValue(bucket)!, name, read, console);
                return ExitCode.Siblings;
            }

            if (parsed.GetValue(file) is { } target)
            {
                using var output = new OutputFile(target.FullName);
                await output.Stream.WriteAsync(read.Siblings[0].Bytes, cancellationToken);
                output.Commit();
                return ExitCode.Done;
            }

            await WriteAsync(read.Siblings[0], console, parsed.GetValue(raw), cancellationToken);
            return ExitCode.Done;
        });
        command.Validators.Add(result =>
        {
            if (result.GetResult(json) is not null && result.GetResult(file) is not null)
                result.AddError("--json and --file exclude each other: the file gets the value alone.");
        });
        return command;
    }

    private static async Task WriteAsync(KvValue value, DataConsole console, bool isRaw, CancellationToken cancellationToken)
    {
        if (!console.IsOutputTerminal || isRaw)
        {
            await console.Output.WriteAsync(value.Bytes, cancellationToken);
            await console.Output.FlushAsync(cancellationToken);
            return;
        }

        var text = ValueText.Of(value.Bytes) ?? throw new CommandException(
            $"The value is no text, but {value.Bytes.Length} bytes of {value.ContentType}: "
            + "write it to a file with --file, or to the terminal with --raw.");
        await console.WriteLineAsync(TerminalText.Lines(text).TrimEnd('\n'), cancellationToken);
    }
}
