using System.Runtime.CompilerServices;

namespace OrleansKv.Silo.Data.Files;

/// <summary>Splits JSON lines into records. A damaged line does not affect the next one.</summary>
internal static class JsonLinesReader
{
    /// <summary>Reads all lines of a UTF-8 stream, and skips empty ones.</summary>
    public static async IAsyncEnumerable<FileRow> ReadAsync(
        Stream stream, JsonRecords records, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (input, line, endsWithReturn) = (new InputBuffer(stream), 1L, false);
        while (!input.IsLast || !input.Pending.IsEmpty)
        {
            var length = input.Pending.Span.IndexOfAny("\r\n"u8);
            if (length < 0 && !input.IsLast)
            {
                await input.FillAsync(line, cancellationToken);
                continue;
            }

            var (text, end) = length < 0 ? (input.Pending, 0) : (input.Pending[..length], input.Pending.Span[length]);
            input.Advance(length < 0 ? text.Length : length + 1);
            if (text.Span.ContainsAnyExcept(" \t\0"u8)) yield return records.Read(text, line);
            // CR LF is one line end.
            if (!(text.IsEmpty && end == '\n' && endsWithReturn)) line++;
            endsWithReturn = end == '\r';
        }
    }
}
