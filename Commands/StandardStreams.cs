using System.CommandLine.Parsing;

namespace OrleansKv.Commands;

/// <summary>The file name <c>-</c> means standard input or output. A file of that name is <c>./-</c>.</summary>
internal static class StandardStreams
{
    public const string Dash = LimitedInput.Dash;

    /// <summary>The file's full path; null if it was left out, or is <c>-</c>.</summary>
    public static string? PathOf(FileInfo? file) => file?.ToString() is null or Dash ? null : file.FullName;

    /// <summary>Why a command line's use of <c>-</c> cannot work; null if it can.</summary>
    public static string? FindMisuse(ParseResult parsed)
    {
        var given = new List<(string Name, string Value)>();
        for (var command = parsed.CommandResult; command is not null; command = command.Parent as CommandResult)
            given.AddRange(command.Children.SelectMany(static child => child.Tokens.Select(token => (NameOf(child), token.Value))));
        var dashes = given.Where(static each => each.Value == Dash).Select(static each => each.Name).ToList();
        if (dashes.Find(static name => name is "DIR" or "--data") is { } directory)
            return $"{directory} must be a directory, and - is standard input or output. For a directory of that name, write ./-";

        // The second reader would get nothing, and a put would store that.
        var readers = dashes.FindAll(static name => name is "--key-file" or "--to-key-file" or "--ca" or "--to-ca");
        var readsData = parsed.CommandResult.Command.Name switch
        {
            "put" => dashes.Contains("--file") || !given.Exists(static each => each.Name is "VALUE" or "--file" or "--choose"),
            "update" when parsed.CommandResult.Parent == parsed.RootCommandResult =>
                !given.Exists(static each => each is ("OPERATION", not Dash)),
            "txn" => !given.Exists(static each => each is ("OPERATION" or "--file", not Dash)),
            _ => dashes.Contains("FILE"),
        };
        if (readsData) readers.Add("the data");
        return readers is [var first, var second, ..] ? $"{first} and {second} cannot both come from standard input." : null;
    }

    private static string NameOf(SymbolResult result) =>
        (result as OptionResult)?.Option.Name ?? (result as ArgumentResult)?.Argument.Name ?? "";
}
