using CsvHelper;
using CsvHelper.Configuration;

namespace OrleansKv.Silo.Data.Files;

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
    private long _rowStart;
    private long _line;
    private char _last;

    public CsvRows(TextReader text, CsvConfiguration configuration)
    {
        (_text, configuration.BufferSize) = (text, BlockLength);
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
        (_rowStart, _line) = (Parser.CharCount, Parser.RawRow + 1L);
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
        return read;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) Parser.Dispose();
        base.Dispose(disposing);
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
