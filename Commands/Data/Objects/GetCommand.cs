using System.Security.Cryptography;
using OrleansKv.Client;
using OrleansKv.Commands.Data.Screen;
using Spectre.Console;

namespace OrleansKv.Commands.Data.Objects;

/// <summary><c>kv get</c>: reads a value.</summary>
internal static class GetCommand
{
    public static Command Create(DataConsole console)
    {
        var (bucket, key, json) = (DataCommand.Bucket(), DataCommand.Key(), DataCommand.Json());
        var file = Symbols.Value<FileInfo?>("--file", "FILE", "Writes the value to this file; - is standard output.");
        var sibling = Symbols.Value<string?>("--sibling", "ID", "Reads this one of several values.");
        var raw = new Option<bool>("--raw") { Description = "Writes the bytes as they are, also on a terminal." };
        var field = new Option<string[]>("--field")
        {
            Description = "Reads only this field of a map. Repeat it for nested maps.",
            HelpName = "NAME",
        };
        var contains = Symbols.Value<string?>("--contains", "ELEMENT", "Writes true or false: whether the set has this element.");
        var count = new Option<bool>("--count") { Description = "Writes how many elements the set has." };
        var limit = Symbols.Value<int?>("--limit", "COUNT", "Writes a page of at most so many of the set's elements or the map's fields.");
        var after = Symbols.Value<string?>("--after", "NAME", "Writes the page that follows this element or field.");
        var command = DataCommand.Create(
            "get", "Reads a value.", [bucket, key, file, sibling, field, contains, count, limit, after, raw, json], console,
            async (parsed, cluster, cancellationToken) =>
        {
            var (name, id) = (parsed.GetValue(key)!, parsed.GetValue(sibling));
            var part = new KvGetOptions
            {
                Field = parsed.GetValue(field),
                Element = parsed.GetValue(contains),
                IsCount = parsed.GetValue(count),
                Limit = parsed.GetValue(limit),
                After = parsed.GetValue(after),
            };
            var read = await cluster.Client.GetAsync(parsed.GetValue(bucket)!, name, part, cancellationToken);
            if (id is not null) read = read with { Siblings = [Siblings.Find(read.Siblings, id)] };
            if (parsed.GetValue(json))
            {
                await console.WriteJsonAsync(ObjectJson.Of(parsed.GetValue(bucket)!, name, read), cancellationToken);
                return read.HasSiblings ? ExitCode.Siblings : read.IsFound ? ExitCode.Done : ExitCode.NotFound;
            }

            var missing = part.IsPartial ? "such field" : "value";
            if (!read.IsFound)
                throw new CommandException($"{parsed.GetValue(bucket)}/{TerminalText.OneLine(name)} has no {missing}.", ExitCode.NotFound);
            if (read.HasSiblings)
            {
                await Siblings.ShowAsync(parsed.GetValue(bucket)!, name, read, console);
                return ExitCode.Siblings;
            }

            if (StandardStreams.PathOf(parsed.GetValue(file)) is { } target)
            {
                using var output = new OutputFile(target);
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
            if (result.GetResult(contains) is not null && result.GetResult(count) is not null)
                result.AddError("--contains and --count exclude each other.");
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

/// <summary>Shows the several values of a key, and finds the one that somebody has chosen.</summary>
internal static class Siblings
{
    private const int IdLength = 8;
    private const int PreviewLength = 36;

    /// <summary>
    /// A short name of a value: the beginning of its SHA-256. Unlike a number in a list it still means the same value when others have
    /// come.
    /// </summary>
    public static string IdOf(KvValue value) => Convert.ToHexStringLower(SHA256.HashData(value.Bytes.Span))[..IdLength];

    /// <summary>The value that an id names.</summary>
    /// <exception cref="CommandException">The key has none with this id.</exception>
    public static KvValue Find(ImmutableArray<KvValue> values, string id) =>
        values.FirstOrDefault(value => IdOf(value).Equals(id, StringComparison.OrdinalIgnoreCase))
        ?? throw new CommandException(
            $"The key has no value {id}{(values.IsEmpty ? "." : $"; it has {string.Join(", ", values.Select(IdOf))}.")}",
            ExitCode.NotFound);

    /// <summary>Shows the values, and how to make one of them.</summary>
    public static async Task ShowAsync(string bucket, string key, KvGetResult read, DataConsole console)
    {
        var name = $"{ShellText.Of(bucket)} {ShellText.Of(key)}";
        await console.SayAsync(
            $"kv: {bucket}/{TerminalText.OneLine(key)} has {read.Siblings.Length} values, of writers that did not know of each other:\n");
        await console.ShowAsideAsync(screen =>
        {
            var table = DataConsole.TableOf("id", "written", "bytes", "value");
            foreach (var value in read.Siblings)
            {
                table.AddRow(
                    new Text(IdOf(value)),
                    new Text(value.LastModified.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)),
                    new Text(value.Bytes.Length.ToString(CultureInfo.InvariantCulture)),
                    new Text(PreviewOf(value)));
            }

            screen.Write(table);
        });
        await console.SayAsync($"""

            Look at one:   {TypedCommand.Name} get {name} --sibling {IdOf(read.Siblings[0])}
            Keep one:      {TypedCommand.Name} put {name} --choose {IdOf(read.Siblings[0])} --context {read.Context}
            Or merge them: {TypedCommand.Name} put {name} --file MERGED --context {read.Context}
            """);
    }

    private static string PreviewOf(KvValue value)
    {
        // A cut character at the end of the piece is no reason to call the value binary.
        var whole = value.Bytes.Span;
        var text = ValueText.Of(
            whole.Length <= 4 * PreviewLength ? value.Bytes : value.Bytes[..ValueText.WholeCharacters(whole[..(4 * PreviewLength)])]);
        return text is null ? $"(binary, {value.ContentType})" : TerminalText.Cut(TerminalText.OneLine(text), PreviewLength);
    }
}
