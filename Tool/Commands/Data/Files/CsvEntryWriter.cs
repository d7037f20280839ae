using System.Globalization;
using System.Text;
using CsvHelper;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Files;

/// <summary>
/// Writes CSV that spreadsheets open as it is meant: in UTF-8 with a byte-order mark, and without text that they would run.
/// </summary>
internal sealed class CsvEntryWriter : IEntryWriter
{
    private const int BufferLength = 256 * 1024;

    private readonly CsvWriter _csv;

    public CsvEntryWriter(Stream output)
    {
        var text = new StreamWriter(output, new UTF8Encoding(encoderShouldEmitUTF8Identifier: true), BufferLength, leaveOpen: true);
        _csv = new CsvWriter(text, CsvFields.Configuration(","));
        foreach (var column in CsvFields.All) _csv.WriteField(column);
        _csv.NextRecord();
    }

    /// <inheritdoc/>
    public async ValueTask WriteAsync(Entry entry, CancellationToken cancellationToken)
    {
        var isLarge = entry.IsLarge;
        foreach (var (i, value) in entry.Values.Index())
        {
            // What stands for bytes that are no text when a file is read cannot be written as itself.
            var text = !isLarge && ValueText.Of(value.Bytes) is { } valid && !valid.Contains(TextInput.Invalid) ? valid : null;
            _csv.WriteField(CsvFields.ToFirstCell(entry.Bucket));
            _csv.WriteField(CsvFields.ToCell(entry.Key));
            _csv.WriteField(text is null ? "" : CsvFields.ToCell(text));
            _csv.WriteField(text is null ? Convert.ToBase64String(value.Bytes.Span) : "");
            _csv.WriteField(value.ContentType is { } type ? CsvFields.ToCell(type) : "");
            _csv.WriteField(value.Expires is { } expires ? FieldText.OfExpiry(expires) : "");
            _csv.WriteField(entry.Values.Length == 1 && !entry.IsLiteral ? "" : (i + 1).ToString(CultureInfo.InvariantCulture));
            await _csv.NextRecordAsync();
        }
    }

    /// <inheritdoc/>
    public Task FlushAsync(CancellationToken cancellationToken) => _csv.FlushAsync();

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _csv.DisposeAsync();
}
