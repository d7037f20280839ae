using CsvHelper;
using CsvHelper.Configuration;

namespace OrleansKv.Commands.Data.Files;

/// <summary>
/// Where the data of a CSV file is: what separates its columns, which row has their names, and which column has the keys.
/// </summary>
/// <param name="Separator">What separates columns.</param>
/// <param name="HeaderRow">The row with the names, as the parser counts rows: there may be a title above it.</param>
/// <param name="Columns">The names.</param>
/// <param name="KeyColumn">The index of the column with the keys.</param>
/// <param name="IsSpaced">Whether there is a space behind each separator, which is no part of the values.</param>
internal sealed record CsvLayout(string Separator, int HeaderRow, ImmutableArray<string> Columns, int KeyColumn, bool IsSpaced)
{
    /// <summary>The header is looked for in so many rows.</summary>
    private const int MostRows = 30;

    private static readonly string[] Separators = [",", ";", "\t", "|"];

    /// <summary>Names of columns that have the keys, the surest first.</summary>
    public static readonly string[] UsualKeys = [CsvFields.Key, "id"];

    /// <summary>Whether the file starts exactly as an export does. Then each row must have all columns and a line end.</summary>
    public bool IsAsExported { get; private init; }

    /// <summary>Whether it is a table of Markdown, with a row of dashes below the header.</summary>
    public bool IsMarkdown { get; private init; }

    /// <summary>Whether text has a header with a column of keys. A sentence that lists the columns is none.</summary>
    public static bool IsTable(string text, string? keyColumn) => Separators.Any(separator =>
    {
        var rows = RowsOf(text, separator);
        return (keyColumn is null ? UsualKeys : [keyColumn]).Any(name => At(separator, rows, name) is { } layout
            && (!layout.IsSpaced || rows.Exists(row => row.Row > layout.HeaderRow && row.Cells.Length > 1)));
    });

    /// <summary>Finds it.</summary>
    /// <param name="sample">How the file begins.</param>
    /// <param name="keyColumn">The name of the column with the keys; null: a usual one.</param>
    /// <param name="isWhole">Whether the sample is the whole file.</param>
    /// <exception cref="CommandException">There is no such column, or two; the message says which there are.</exception>
    public static CsvLayout Find(string sample, string? keyColumn, bool isWhole)
    {
        var rows = Separators.ToDictionary(static separator => separator, separator => RowsOf(sample, separator));
        // The last row of a sample may be incomplete.
        foreach (var found in rows.Values.Where(all => !isWhole && all.Count is > 0 and < MostRows)) found.RemoveAt(found.Count - 1);
        if (!isWhole && rows.Values.All(static found => found.Count == 0))
        {
            var problem = $"The first row is over the limit of {TextInput.SampleLength >> 10} KiB for a CSV header.";
            throw new CommandException($"{problem} {OtherFormats.ByContent(sample)}".TrimEnd());
        }

        // A word of the data may be the name of a column, too: the first row with one counts, and above it are titles at most.
        var best = (keyColumn is null ? UsualKeys : [keyColumn])
            .SelectMany(name => Separators.Select(separator => At(separator, rows[separator], name))).OfType<CsvLayout>()
            .OrderBy(static layout => layout.HeaderRow).ThenByDescending(static layout => layout.Columns.Length).FirstOrDefault();
        if (best is null || rows[best.Separator].TakeWhile(row => row.Row < best.HeaderRow).Any(row => Filled(row.Cells) >= Filled(best.Columns)))
            throw new CommandException(
                OtherFormats.ByContent(sample)
                ?? NoKeys([.. rows.Values.SelectMany(static found => found).Select(static row => row.Cells)], keyColumn));
        var twice = best.Columns.Where(static name => name.Length > 0).GroupBy(static name => name, StringComparer.OrdinalIgnoreCase)
            .FirstOrDefault(static same => same.Count() > 1);
        return twice is null
            ? best with { IsAsExported = sample.StartsWith($"{string.Join(',', CsvFields.All)}\r\n", StringComparison.Ordinal) }
            : throw new CommandException($"Two columns have the name '{FieldText.Short(twice.Key)}': give each its own.");
    }

    /// <summary>The index of a column; -1 when there is none.</summary>
    public int IndexOf(string name) => Array.FindIndex([.. Columns], column => IsSame(column, name));

    /// <summary>Whether a line outside the table looks more like one of its rows than like a sentence.</summary>
    public bool IsLikeRow(string line)
    {
        var (cells, endsSentence) = (line.Split(Separator), line.TrimEnd() is [.., '.' or '!' or '?' or ':']);
        if (Columns.Length == 1) return !endsSentence && !line.Trim().Contains(' ');
        // A key such as 7 or user-7 marks a row, even if its other cells are missing or read like prose.
        var key = cells.Length > Math.Max(1, KeyColumn) ? cells[KeyColumn].Trim() : "";
        if (!key.Contains(' ') && key.Any(char.IsAsciiDigit)) return true;
        return cells.Length >= Columns.Length
            && (IsSpaced || IsMarkdown ? !endsSentence : cells[1] is not [' ', ..] && cells is not [_, ""]
                && !(endsSentence && cells[0].Trim().Contains(' ')));
    }

    /// <summary>People write contentType as Content Type or content_type.</summary>
    private static bool IsSame(string cell, string name) => Plain(cell).Equals(Plain(name), StringComparison.OrdinalIgnoreCase);

    private static string Plain(string name) => string.Concat(name.Where(static c => c is not (' ' or '_' or '-')));

    /// <summary>The layout by which a column has a name; null when none has.</summary>
    private static CsvLayout? At(string separator, List<(int Row, string[] Cells)> rows, string name)
    {
        if (rows.Find(row => row.Cells.Any(cell => IsSame(cell, name))) is not { Cells: { } header } found) return null;
        var isSpaced = header.Length > 1 && header.Skip(1).All(static cell => cell.StartsWith(' '));
        var keyColumn = Array.FindIndex(header, cell => IsSame(cell, name));
        return new CsvLayout(separator, found.Row, [.. header.Select(static cell => cell.Trim())], keyColumn, isSpaced)
        {
            IsMarkdown = separator == "|" && rows.Exists(row => row.Row == found.Row + 1 && MarkdownTable.IsRule(row.Cells)),
        };
    }

    private static int Filled(IEnumerable<string> cells) => cells.Count(static cell => !string.IsNullOrWhiteSpace(cell));

    private static List<(int Row, string[] Cells)> RowsOf(string sample, string separator)
    {
        var configuration = CsvFields.Configuration(separator);
        var strays = 0;
        configuration.BadDataFound = _ => strays++;
        using var parser = new CsvParser(new StringReader(sample), configuration);
        var rows = new List<(int Row, string[] Cells)>();
        while (rows.Count < MostRows && parser.Read())
        {
            // No refusal here: the separator may be the wrong one.
            strays = 0;
            var cells = Enumerable.Range(0, parser.Count).TakeWhile(_ => strays <= CsvEntryReader.MaxStrays).Select(i => parser[i]);
            rows.Add((parser.Row, [.. cells]));
        }

        return rows;
    }

    private static string NoKeys(List<string[]> rows, string? keyColumn)
    {
        var widest = rows.MaxBy(Filled) ?? [];
        var names = FieldText.Names(widest.Select(static cell => cell.Trim()).Where(static cell => cell.Length > 0));
        return keyColumn is null
            ? $"Which column has the keys? The file has {names}. Name the column with --key-column, or call it 'key'."
            : $"There is no column '{keyColumn}'. The file has {names}.";
    }
}

/// <summary>The columns of a CSV file that an export writes, and how text stands in them.</summary>
internal static partial class CsvFields
{
    public const string Bucket = "bucket";
    public const string Key = "key";
    public const string Value = "value";
    public const string Base64 = "base64";
    public const string ContentType = "contentType";
    public const string Expires = "expires";

    /// <summary>Which of a key's siblings the row has, from 1; empty where there is one value.</summary>
    public const string Sibling = "sibling";

    private const char Mark = '\'';

    /// <summary>
    /// The mark inside a cell. The invisible word joiner tells it from an apostrophe of the text, also in exports that have no such marks.
    /// </summary>
    private const string InnerMark = "'\u2060";

    /// <summary>Where a new cell starts in a spreadsheet that does not split at commas. It ignores our quotation marks.</summary>
    private const string Break = @"([;|\t\r\n])";

    /// <summary>All columns, in their order.</summary>
    public static readonly string[] All = [Bucket, Key, Value, Base64, ContentType, Expires, Sibling];

    /// <summary>How files are read and written.</summary>
    public static CsvConfiguration Configuration(string separator) => new(CultureInfo.InvariantCulture)
    {
        Delimiter = separator,
        ShouldQuote = static cell => ConfigurationFunctions.ShouldQuote(cell) || cell.Field.AsSpan().ContainsAny(";|\t"),
    };

    /// <summary>
    /// Text of a cell that a spreadsheet takes for text too: what it would run as a formula gets an apostrophe in front. Numbers stay as
    /// they are.
    /// </summary>
    public static string ToCell(string text) => IsNumber(text) ? text : ToFirstCell(text);

    /// <summary>The same for a row's first cell. With another separator the whole row is in it, so a number is marked too.</summary>
    public static string ToFirstCell(string text) =>
        InnerFormula().Replace(IsFormula(text.AsSpan().TrimStart(Mark)) ? Mark + text : text, "$1" + InnerMark);

    /// <summary>The text of a cell: the reverse of <see cref="ToCell"/>.</summary>
    public static string FromCell(string cell) =>
        InnerMarked().Replace(cell.StartsWith(Mark) && IsFormula(cell.AsSpan().TrimStart(Mark)) ? cell[1..] : cell, "$1");

    [GeneratedRegex(Break + "(?=[ \"]*[-=+@]|" + InnerMark + ")")]
    private static partial Regex InnerFormula();

    [GeneratedRegex(Break + InnerMark)]
    private static partial Regex InnerMarked();

    private static bool IsFormula(ReadOnlySpan<char> text) => text is ['=' or '+' or '-' or '@' or '\t' or '\r', ..];

    private static bool IsNumber(string text) =>
        double.TryParse(
            text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture,
            out _);
}

/// <summary>
/// Parses CSV rows within limits. CsvHelper has no limit for a row, so this feeds it small blocks and checks the row between them.
/// </summary>
internal sealed class CsvRows : TextReader
{
    /// <summary>Room for the largest value of any cluster, 64 MiB, in base64.</summary>
    public const int MaxLength = 90_000_000;

    /// <summary>As many as a spreadsheet has.</summary>
    public const int MaxColumns = 16_384;

    /// <summary>The parser doubles its buffer. From this size it ends just above <see cref="MaxLength"/>.</summary>
    private const int BlockLength = 22_000;

    private readonly TextReader _text;
    private readonly CodeBlock _block;
    private int _indentLeft;
    private long _rowStart;
    private long _line;
    private char _last;

    public CsvRows(TextReader text, CodeBlock block, CsvConfiguration configuration)
    {
        (_text, _block, _indentLeft, configuration.BufferSize) = (text, block, block.Indent, BlockLength);
        Parser = new CsvParser(this, configuration, leaveOpen: true);
    }

    /// <summary>Has the current row.</summary>
    public CsvParser Parser { get; }

    /// <summary>Whether the input ended in the current row, without a line end.</summary>
    public bool LacksLineEnd { get; private set; }

    /// <summary>Moves to the next row; false at the end.</summary>
    /// <exception cref="CommandException">The row is over a limit.</exception>
    public async Task<bool> NextAsync()
    {
        (_rowStart, _line) = (Parser.CharCount, _block.LinesAbove + Parser.RawRow + 1L);
        var hasRow = await Parser.ReadAsync();
        Check();
        return hasRow;
    }

    public override async Task<int> ReadAsync(char[] buffer, int index, int count)
    {
        Check();
        var read = await _text.ReadBlockAsync(buffer.AsMemory(index, Math.Min(count, BlockLength)));
        if (read > 0) _last = buffer[index + read - 1];
        else LacksLineEnd = _last is not ('\r' or '\n');
        if (_block.Indent == 0 || read == 0) return read;
        return Unindent(buffer.AsSpan(index, read)) is > 0 and var left ? left : await ReadAsync(buffer, index, count);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) Parser.Dispose();
        base.Dispose(disposing);
    }

    /// <summary>Removes the code block's indent from each line, and returns the new length.</summary>
    private int Unindent(Span<char> text)
    {
        var length = 0;
        foreach (var next in text)
        {
            if (_indentLeft-- > 0 && next is ' ' or '\t') continue;
            _indentLeft = next is '\r' or '\n' ? _block.Indent : 0;
            text[length++] = next;
        }

        return length;
    }

    private void Check()
    {
        if (Parser.Count > MaxColumns)
            throw new CommandException(
                string.Create(CultureInfo.InvariantCulture, $"Line {_line}: the row is over the limit of {MaxColumns:N0} columns."));
        if (Parser.CharCount - _rowStart > MaxLength)
            throw new CommandException(string.Create(
                CultureInfo.InvariantCulture,
                $"Line {_line}: the row is over the limit of {MaxLength:N0} characters. Is a quotation mark not closed?"));
    }
}
