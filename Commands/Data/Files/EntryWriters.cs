using System.Text.Unicode;
using CsvHelper;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Files;

/// <summary>Writes JSON lines as <see cref="JsonEntryReader"/> reads them.</summary>
internal sealed class JsonLinesWriter(Stream output) : IEntryWriter
{
    private const int FlushLength = 256 * 1024;

    private readonly ArrayBufferWriter<byte> _lines = new(2 * FlushLength);
    private readonly Utf8JsonWriter _json = new(Stream.Null, DataConsole.JsonOptions with { SkipValidation = true });

    public async ValueTask WriteAsync(Entry entry, CancellationToken cancellationToken)
    {
        Write(entry);
        if (_lines.WrittenCount >= FlushLength) await FlushAsync(cancellationToken);
    }

    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        await output.WriteAsync(_lines.WrittenMemory, cancellationToken);
        _lines.ResetWrittenCount();
    }

    public ValueTask DisposeAsync() => _json.DisposeAsync();

    private void Write(Entry entry)
    {
        _json.Reset(_lines);
        _json.WriteStartObject();
        _json.WriteString("bucket"u8, entry.Bucket);
        var isLarge = entry.IsLarge;
        if (entry.IsProperties)
        {
            _json.WritePropertyName("properties"u8);
            _json.WriteRawValue(entry.Values[0].Bytes.Span);
        }
        else if (entry is { IsLiteral: false, Values: [var only] })
        {
            _json.WriteString("key"u8, entry.Key);
            WriteFields(only, isLarge);
        }
        else
        {
            _json.WriteString("key"u8, entry.Key);
            _json.WriteStartArray("siblings"u8);
            foreach (var value in entry.Values)
            {
                _json.WriteStartObject();
                WriteFields(value, isLarge);
                _json.WriteEndObject();
            }

            _json.WriteEndArray();
        }

        _json.WriteEndObject();
        _json.Flush();
        _lines.Write("\n"u8);
    }

    private void WriteFields(EntryValue value, bool isLarge)
    {
        if (!isLarge && Utf8.IsValid(value.Bytes.Span)) _json.WriteString("value"u8, value.Bytes.Span);
        else _json.WriteBase64String("base64"u8, value.Bytes.Span);
        if (value.ContentType is { } type) _json.WriteString("contentType"u8, type);
        if (value.Expires is { } expires) _json.WriteString("expires"u8, FieldText.OfExpiry(expires));
    }
}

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

    public Task FlushAsync(CancellationToken cancellationToken) => _csv.FlushAsync();

    public ValueTask DisposeAsync() => _csv.DisposeAsync();
}
