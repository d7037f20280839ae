using System.Buffers;
using System.Text.Json;
using System.Text.Unicode;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Files;

/// <summary>Writes JSON lines as <see cref="JsonEntryReader"/> reads them.</summary>
internal sealed class JsonLinesWriter(Stream output) : IEntryWriter
{
    private const int FlushLength = 256 * 1024;

    private readonly ArrayBufferWriter<byte> _lines = new(2 * FlushLength);
    private readonly Utf8JsonWriter _json = new(Stream.Null, DataConsole.JsonOptions with { SkipValidation = true });

    /// <inheritdoc/>
    public async ValueTask WriteAsync(Entry entry, CancellationToken cancellationToken)
    {
        Write(entry);
        if (_lines.WrittenCount >= FlushLength) await FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        await output.WriteAsync(_lines.WrittenMemory, cancellationToken);
        _lines.ResetWrittenCount();
    }

    /// <inheritdoc/>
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
