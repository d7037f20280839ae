namespace OrleansKv.Commands.Data.Files;

/// <summary>The code block of a file that was pasted from Markdown. The default stands for a file without an opening fence.</summary>
/// <param name="Fence">The backticks or tildes that open it.</param>
/// <param name="Start">Where its content starts in the file's sample.</param>
/// <param name="LinesAbove">The number of lines before its content.</param>
/// <param name="Indent">The spaces before the fence. Each line of the content has them too.</param>
internal readonly partial record struct CodeBlock(string? Fence, int Start, int LinesAbove, int Indent)
{
    /// <summary>Finds the opening fence. A fence below data closes a block, or stands in a quoted cell.</summary>
    public static CodeBlock Find(TextInput input, Func<string, bool> hasRows)
    {
        if (FenceLine().Match(input.Sample) is not { Success: true } line) return default;
        var (above, start) = (input.Sample[..line.Index], line.Index + line.Length);
        var opens = string.IsNullOrWhiteSpace(above)
            || ((line.Groups["info"].Success || line.NextMatch().Success || !input.IsWhole)
                && above.AsSpan().Count('"') % 2 == 0 && !hasRows(above));
        // The length of invalid text in bytes is not known, so it cannot be skipped.
        if (!opens || input.Sample[..start].Contains(TextInput.Invalid)) return default;
        var fence = line.Groups["fence"];
        // Lines of tildes may frame a title.
        if (line.Value.Trim().EndsWith('~') && line.NextMatch() is { Success: true } next && !hasRows(input.Sample[start..next.Index]))
            return default;
        return new(fence.Value, start, above.ReplaceLineEndings("\n").AsSpan().Count('\n') + 1, fence.Index - line.Index);
    }

    /// <summary>Whether a line ends the data. Tildes before a word are more likely a key than a fence.</summary>
    public static bool IsFence(ReadOnlySpan<char> line) => ClosingFence().IsMatch(line.Trim());

    /// <summary>The same for a line in UTF-8.</summary>
    public static bool IsFence(ReadOnlySpan<byte> line) => MayStartFence(line) && IsFence(Encoding.UTF8.GetString(line));

    /// <summary>Whether the next visible character is one of a fence.</summary>
    public static bool MayStartFence(ReadOnlySpan<byte> text) => text.TrimStart(" \t\r\n"u8) is [(byte)'`' or (byte)'~', ..];

    /// <summary>A sample of the content, without the closing fence and what follows it.</summary>
    public string ContentOf(string sample) =>
        Fence is not null && FenceLine().Match(sample) is { Success: true } end ? sample[..end.Index] : sample;

    [GeneratedRegex(@"(?<![^\r\n])(?>[ \t]*)(?<fence>(?>`{3,}|~{3,}))(?>[ \t]*)(?<info>[\w{.][^`~,;|\t\r\n]*)?(\r\n?|\n|\z)")]
    private static partial Regex FenceLine();

    [GeneratedRegex(@"^(`{3,}\w*|~{3,})\z")]
    private static partial Regex ClosingFence();
}

/// <summary>What follows the data in Markdown. Prose is left out with a warning. More rows are a problem, or they would be lost.</summary>
/// <param name="end">The line that ended the data.</param>
/// <param name="isRow">Whether a line looks like data.</param>
internal sealed class TrailingText(long end, Func<string, bool> isRow)
{
    private long _lines;
    private string? _row;

    /// <summary>Takes one or more lines.</summary>
    public void Add(string text)
    {
        foreach (var line in text.Split(['\r', '\n']))
        {
            if (string.IsNullOrWhiteSpace(line) || CodeBlock.IsFence(line)) continue;
            _lines++;
            if (_row is null && isRow(line)) _row = line;
        }
    }

    /// <summary>Tells what was left out.</summary>
    /// <exception cref="CommandException">Some of it looks like data.</exception>
    public void Finish(Action<string>? warn)
    {
        var text = $"The Markdown block ends at line {end}. The {_lines:N0} line(s) of text after it were not imported";
        if (_row is not null)
            throw new CommandException(
                $"{text}, but '{FieldText.Short(_row)}' looks like data. Give each block its own file, or quote a fence that is data.");
        if (_lines > 0) warn?.Invoke($"{text}.");
    }
}

/// <summary>Reads the rows of a Markdown table.</summary>
internal static partial class MarkdownTable
{
    /// <summary>Whether these cells are the row of dashes below the header.</summary>
    public static bool IsRule(string[] cells) => cells.Length > 1 && Rule().IsMatch(string.Join('|', cells).Trim());

    /// <summary>The cells of a row, without their padding.</summary>
    public static string[] CellsOf(string row) => Array.ConvertAll(Bar().Split(row), static cell => cell.Trim().Replace(@"\|", "|"));

    [GeneratedRegex(@"^(\|( *:?-+:? *\|)+|[-:]{3,}( *\| *[-:]{3,})+)\z")]
    private static partial Regex Rule();

    [GeneratedRegex(@"(?<!\\)\|")]
    private static partial Regex Bar();
}
