using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using OrleansKv.Client;
using OrleansKv.Silo.Data.Screen;
using Spectre.Console;

namespace OrleansKv.Silo.Data.Objects;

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
