using System.Runtime.CompilerServices;
using CsvHelper;
using CsvHelper.Configuration;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Files;

/// <summary>Reads CSV: what an export wrote, or any table with a column of keys, each row of which becomes a JSON object.</summary>
internal sealed class CsvEntryReader
{
    /// <summary>The parser copies the whole row for each cell with a stray quotation mark.</summary>
    public const int MaxStrays = 64;

    private readonly CsvLayout _layout;
    private readonly string? _bucket;
    private readonly int _bucketColumn;
    private readonly int _valueColumn;
    private readonly int _base64Column;
    private readonly int _typeColumn;
    private readonly int _expiryColumn;
    private readonly int _siblingColumn;
    private readonly bool _isTable;

    /// <summary>Only exports put an apostrophe in front of what looks like a formula.</summary>
    private readonly bool _isExport;
    private string? _stray;
    private int _strays;

    /// <param name="layout">The file's layout.</param>
    /// <param name="bucket">The bucket of all keys; null: a column says it.</param>
    /// <param name="valueColumn">The name of the column with the values; null: the usual one, or all columns.</param>
    /// <exception cref="CommandException">There is no such column, or one without a meaning, or no bucket.</exception>
    public CsvEntryReader(CsvLayout layout, string? bucket, string? valueColumn)
    {
        (_layout, _bucket) = (layout, bucket);
        (_bucketColumn, _valueColumn, _base64Column) = (
            layout.IndexOf(CsvFields.Bucket), layout.IndexOf(valueColumn ?? CsvFields.Value), layout.IndexOf(CsvFields.Base64));
        (_typeColumn, _expiryColumn, _siblingColumn) = (
            layout.IndexOf(CsvFields.ContentType), layout.IndexOf(CsvFields.Expires), layout.IndexOf(CsvFields.Sibling));
        _isExport = _base64Column >= 0;
        // Who names one column wants nothing of the others.
        if (valueColumn is not null) (_base64Column, _typeColumn, _expiryColumn, _siblingColumn) = (-1, -1, -1, -1);
        _isTable = _valueColumn < 0 && _base64Column < 0;
        if (valueColumn is not null && _valueColumn < 0)
            throw new CommandException($"There is no column '{valueColumn}'; there are {FieldText.Names(layout.Columns)}.");
        if (bucket is null && (_isTable || _bucketColumn < 0)) throw EntryFile.NoBucket();
        if (_isTable || valueColumn is not null) return;

        // A misspelt column of expiries that is passed over would have values live for ever.
        int[] known = [layout.KeyColumn, _bucketColumn, _valueColumn, _base64Column, _typeColumn, _expiryColumn, _siblingColumn];
        var others = layout.Columns.Where((name, i) => name.Length > 0 && !known.Contains(i)).ToList();
        if (others.Count == 0) return;
        throw new CommandException(
            $"There are columns beside the values that have no meaning: {string.Join(", ", others.Take(30).Select(FieldText.Short))}. "
            + "To leave them out, name the values with --value-column.");
    }

    /// <summary>Reads all rows from the header to the end or a Markdown fence; empty ones are passed over.</summary>
    public async IAsyncEnumerable<FileRow> ReadAsync(
        TextReader text, CodeBlock block, Action<string>? warn, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var configuration = CsvFields.Configuration(_layout.Separator);
        if (_layout.IsSpaced) configuration.TrimOptions = TrimOptions.Trim;
        if (_layout.IsMarkdown) configuration.Mode = CsvMode.NoEscape;
        configuration.BadDataFound = found =>
        {
            if (++_strays > MaxStrays)
                throw new CommandException(
                    $"Line {block.LinesAbove + found.Context.Parser!.RawRow}: "
                    + $"the row is over the limit of {MaxStrays} cells with a stray quotation mark.");
            if (_stray is null || IsOpened(found.Field)) _stray = found.Field;
        };
        using var rows = new CsvRows(text, block, configuration);
        var (parser, heldLength, lastRow) = (rows.Parser, 0L, _layout.HeaderRow + 1);
        FileRow? held = null;
        TrailingText? trailing = null;
        (string Bucket, string Key) broken = default;
        while (await rows.NextAsync())
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (parser.Row <= _layout.HeaderRow + (_layout.IsMarkdown ? 1 : 0)) continue;
            // An empty line ends a Markdown table. The next table has its own header.
            if (_layout.IsMarkdown && parser.Row > lastRow + 1) trailing ??= new(block.LinesAbove + lastRow, _layout.IsLikeRow);
            lastRow = parser.Row;
            if (parser.Count == 1 && IsEnd(parser.RawRecord, block)) trailing ??= new(block.LinesAbove + parser.RawRow, _layout.IsLikeRow);
            if (trailing is not null)
            {
                trailing.Add(parser.RawRecord);
                continue;
            }

            var cells = _layout.IsMarkdown ? MarkdownTable.CellsOf(parser.RawRecord) : parser.Record!;
            if (Array.TrueForAll(cells, string.IsNullOrWhiteSpace)) continue;
            var line = block.LinesAbove + parser.RawRow - cells.Sum(static cell => cell.AsSpan().Count('\n'));
            var row = Read(cells, line, out var sibling);
            var name = (Bucket: BucketOf(cells), Key: KeyOf(cells));
            var isHeld = held is { Entry: { } first } && (first.Bucket, first.Key) == name;
            if (IsCutOff(cells, rows.LacksLineEnd))
            {
                const string problem = "the row is cut off: each row of an export has all columns and a line end.";
                (row, sibling) = (new FileRow(line, null, problem), 0);
                // Without its whole key, the row may have been one more sibling.
                isHeld |= cells.Length <= _layout.KeyColumn + 1;
            }

            heldLength = (sibling > 1 ? heldLength : 0) + (row.Entry?.Length ?? 0);
            if (sibling > Entry.MaxValues || heldLength > InputBuffer.MaxRecordBytes)
                throw new CommandException(
                    $"Line {line}: the key is over the limit of {Entry.MaxValues} siblings or {InputBuffer.MaxRecordBytes >> 20} MiB.");
            if (sibling > 1 && isHeld && held is { Entry: { } begun } && begun.Values.Length == sibling - 1)
            {
                held = held.Value with { Entry = begun with { Values = begun.Values.AddRange(row.Entry!.Values) } };
                continue;
            }

            // A key is written with all its siblings or not at all.
            if (row.Entry is null ? isHeld : sibling > 1 || (sibling == 1 && name == broken))
            {
                if (held is { } other && !isHeld) yield return other;
                (held, broken) = (null, name);
                yield return row.Entry is null ? row : new FileRow(
                    line, null, "a sibling of the key is missing or could not be read, or its rows are not in their order: the key is left out.");
                continue;
            }

            if (held is { } whole) yield return whole;
            held = sibling > 0 ? row : null;
            if (sibling == 0) yield return row;
        }

        if (held is { } last) yield return last;
        trailing?.Finish(warn);
    }

    /// <summary>Whether a row of one cell ends the data. In a list of keys, only the opening fence does, or else backticks.</summary>
    private bool IsEnd(string row, CodeBlock block) => _layout.IsMarkdown
        || (CodeBlock.IsFence(row) && (_layout.Columns.Length > 1 || row.Contains(block.Fence ?? "```", StringComparison.Ordinal)));

    private static bool IsOpened(string field) => field.AsSpan().TrimStart().StartsWith('"');

    private bool IsCutOff(string[] cells, bool lacksLineEnd) => _layout.IsAsExported
        ? lacksLineEnd || cells.Length < _layout.Columns.Length
        : _isExport && lacksLineEnd && cells.Length < _layout.Columns.Length;

    private FileRow Read(string[] cells, long line, out int sibling)
    {
        sibling = 0;
        // A quotation mark within text without any is itself, as in 5" pipe.
        var stray = _stray;
        (_stray, _strays) = (null, 0);
        if (stray is not null && IsOpened(stray))
            return Failed(null, "a quotation mark is not closed, or not doubled. Within quotation marks write \"\" for each.");
        for (var i = 0; i < cells.Length; i++)
        {
            if (cells[i].Contains(TextInput.Invalid)) return Failed(i, TextInput.InvalidProblem);
            if (i >= _layout.Columns.Length && cells[i].Length > 0)
                return Failed(
                    i,
                    $"the row has more columns than the header, which has {_layout.Columns.Length}. "
                    + $"Put values with a '{_layout.Separator}' in quotation marks.");
        }

        var key = KeyOf(cells);
        if (key.Length == 0 && CellOf(cells, _typeColumn) != Entry.PropertiesType) return Failed(_layout.KeyColumn, "the row has no key.");
        var bucket = BucketOf(cells);
        if (bucket.Length == 0) return Failed(_bucketColumn, "the row has no bucket: name one with --bucket.");
        if (_isTable) return new FileRow(line, new Entry(bucket, key, [new EntryValue(ObjectOf(cells), "application/json", null)]), null);

        if (!FieldText.TryReadExpiry(CellOf(cells, _expiryColumn), out var expires))
            return Failed(_expiryColumn, FieldText.ExpiryProblem(CellOf(cells, _expiryColumn)));
        var (text, base64) = (CellOf(cells, _valueColumn), CellOf(cells, _base64Column));
        if (_valueColumn >= cells.Length && base64.Length == 0) return Failed(_valueColumn, "the row ends before its value.");
        if (_valueColumn < 0 && base64.Length == 0) return Failed(_base64Column, "the row has no value.");
        if (text.Length > 0 && base64.Length > 0) return Failed(_valueColumn, "the row has a value as text and another one in base64.");
        var bytes = new byte[base64.Length];
        if (!Convert.TryFromBase64String(base64, bytes, out var length)) return Failed(_base64Column, "this is no base64.");
        var number = CellOf(cells, _siblingColumn).Trim();
        // Spreadsheets may write 2 as 2.0.
        const NumberStyles styles = NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
        if (number.Length > 0 && (!int.TryParse(number, styles, CultureInfo.InvariantCulture, out sibling) || sibling == 0))
            return Failed(_siblingColumn, $"'{FieldText.Short(number)}' is no number of a sibling: it is 1, 2 and so on, or empty.");
        var type = TextOf(CellOf(cells, _typeColumn));
        var value = new EntryValue(
            base64.Length > 0 ? bytes.AsMemory(0, length) : Encoding.UTF8.GetBytes(TextOf(text)),
            type.Length > 0 ? type : null,
            expires);
        return new FileRow(line, new Entry(bucket, key, [value]) { IsLiteral = sibling > 0 }, null);

        FileRow Failed(int? column, string problem)
        {
            var place = column is not { } at ? "" : at < _layout.Columns.Length && _layout.Columns[at].Length > 0
                ? $"column '{_layout.Columns[at]}': " : string.Create(CultureInfo.InvariantCulture, $"column {at + 1}: ");
            return new FileRow(line, null, place + problem);
        }
    }

    /// <summary>A row's other columns, by their names; each is text, as the file has it.</summary>
    private byte[] ObjectOf(string[] cells) => DataConsole.JsonOf(json =>
    {
        json.WriteStartObject();
        for (var i = 0; i < _layout.Columns.Length; i++)
            if (i != _layout.KeyColumn && _layout.Columns[i].Length > 0)
                json.WriteString(_layout.Columns[i], TextOf(CellOf(cells, i)));
        json.WriteEndObject();
    });

    private string KeyOf(string[] cells) => TextOf(CellOf(cells, _layout.KeyColumn));

    private string BucketOf(string[] cells) => _bucket ?? TextOf(CellOf(cells, _bucketColumn).Trim());

    private string TextOf(string cell) => _isExport ? CsvFields.FromCell(cell) : cell;

    private static string CellOf(string[] cells, int column) => column >= 0 && column < cells.Length ? cells[column] : "";
}
