using System.Runtime.CompilerServices;

namespace OrleansKv.Commands.Data.Files;

/// <summary>Splits JSON lines into records. A damaged line does not affect the next one.</summary>
internal static class JsonLinesReader
{
    /// <summary>Reads all lines of a UTF-8 stream, and skips empty ones.</summary>
    public static IAsyncEnumerable<FileRow> ReadAsync(Stream stream, JsonRecords records, CancellationToken cancellationToken) =>
        ReadAsync(new InputBuffer(stream), 1, records, cancellationToken);

    /// <summary>Reads the rest of the input, which starts in <paramref name="line"/>, up to a Markdown fence.</summary>
    public static async IAsyncEnumerable<FileRow> ReadAsync(
        InputBuffer input, long line, JsonRecords records, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (endsWithReturn, trailing) = (false, default(TrailingText));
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
            if (trailing is not null) trailing.Add(Encoding.UTF8.GetString(text.Span));
            else if (CodeBlock.IsFence(text.Span)) trailing = new(line, static rest => rest.TrimStart(' ', '\t', '[').StartsWith('{'));
            else if (text.Span.ContainsAnyExcept(" \t\0"u8)) yield return records.Read(text, line);
            // CR LF is one line end.
            if (!(text.IsEmpty && end == '\n' && endsWithReturn)) line++;
            endsWithReturn = end == '\r';
        }

        trailing?.Finish(records.Warn);
    }
}

/// <summary>
/// Splits JSON into records without regard to lines: an array, indented objects one after the other, or the arrays inside an envelope.
/// Only one record is in memory at a time.
/// </summary>
internal sealed class JsonArrayReader(JsonEnvelope? envelope, long firstLine)
{
    private JsonReaderState _state = new(JsonEntryReader.Options);
    private bool _isInsideValue;

    /// <summary>Whether a file that starts with this sample has an array or indented objects, and not JSON lines.</summary>
    public static bool Suits(string sample)
    {
        var text = Encoding.UTF8.GetBytes(sample.TrimStart());
        if (text is not [(byte)'{', ..]) return text is [(byte)'[', ..];
        var json = new Utf8JsonReader(text, isFinalBlock: false, new JsonReaderState(JsonEntryReader.Options));
        try
        {
            json.Read();
            while (json.Read())
                if (json.CurrentDepth == 0) break;
        }
        catch (JsonException)
        {
            // The chosen reader reports the place of the damage.
            return text is [_, (byte)'\r' or (byte)'\n', ..];
        }

        return text.AsSpan(0, (int)json.BytesConsumed).TrimEnd("\r\n"u8).ContainsAny("\r\n"u8);
    }

    /// <summary>Reads all records.</summary>
    /// <exception cref="CommandException">The JSON is malformed, or a record is over a limit.</exception>
    public async IAsyncEnumerable<FileRow> ReadAsync(
        InputBuffer input, JsonRecords records, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var line = firstLine;
        while (_isInsideValue || !CodeBlock.MayStartFence(input.Pending.Span))
        {
            if (Next(input, line) is not var (start, end))
            {
                if (input.IsLast) yield break;
                await input.FillAsync(line, cancellationToken);
                continue;
            }

            var text = input.Pending[..end];
            if (start < end && (envelope is null || envelope.Takes(envelope.Table)))
                yield return records.Read(text[start..], line + text.Span[..start].Count((byte)'\n'), envelope?.Source, envelope?.Table);
            line += text.Span.Count((byte)'\n');
            input.Advance(end);
        }

        await foreach (var row in JsonLinesReader.ReadAsync(input, line, records, cancellationToken)) yield return row;
    }

    /// <summary>Where the next record is. The range is empty for what stands between records, and null if more input is needed.</summary>
    private (int Start, int End)? Next(InputBuffer input, long line)
    {
        var json = new Utf8JsonReader(input.Pending.Span, input.IsLast, _state);
        try
        {
            if (!json.Read()) return null;
            int? start = null;
            switch (json.TokenType)
            {
                case JsonTokenType.PropertyName:
                    if (!envelope!.TryReadField(ref json, line)) return null;
                    break;
                case JsonTokenType.StartObject when envelope is not null && json.CurrentDepth == envelope.Depth:
                    envelope.Begin();
                    break;
                case JsonTokenType.StartArray when json.CurrentDepth == 0 && envelope is not { Depth: 0 }:
                case JsonTokenType.EndArray or JsonTokenType.EndObject:
                    break;
                default:
                    start = (int)json.TokenStartIndex;
                    if (!json.TrySkip()) return null;
                    break;
            }

            _isInsideValue = json.CurrentDepth > 0 || json.TokenType is JsonTokenType.StartArray or JsonTokenType.StartObject;
            _state = json.CurrentState;
            return (start ?? (int)json.BytesConsumed, (int)json.BytesConsumed);
        }
        catch (JsonException exception)
        {
            throw new CommandException(
                $"Line {exception.LineNumber + firstLine}, byte {exception.BytePositionInLine + 1}: "
                + "the JSON is malformed, cut off, or nested deeper than the limit of 64 levels.");
        }
        catch (InvalidOperationException)
        {
            throw new CommandException($"Line {line}: the name of a field is not valid Unicode.");
        }
    }
}

/// <summary>Holds the part of a stream that has been read but not yet parsed, up to a limit.</summary>
internal sealed class InputBuffer(Stream stream)
{
    /// <summary>Room for the most that any cluster stores under a key, 128 MiB, in base64.</summary>
    public const int MaxRecordBytes = 180 << 20;

    private byte[] _bytes = new byte[MaxRecordBytes >> 12];
    private int _start;
    private int _end;

    /// <summary>The bytes that wait. They are valid until the next <see cref="FillAsync"/>.</summary>
    public ReadOnlyMemory<byte> Pending => _bytes.AsMemory(_start.._end);

    /// <summary>Whether the stream has ended.</summary>
    public bool IsLast { get; private set; }

    /// <summary>Marks bytes as parsed.</summary>
    public void Advance(int count) => _start += count;

    /// <summary>Reads more.</summary>
    /// <exception cref="CommandException">The record that starts in <paramref name="line"/> is over the limit.</exception>
    public async ValueTask FillAsync(long line, CancellationToken cancellationToken)
    {
        var pending = Pending;
        if (pending.Length == MaxRecordBytes)
            throw new CommandException($"Line {line} is too long: the limit for a JSON line or object is {MaxRecordBytes >> 20} MiB.");
        if (pending.Length == _bytes.Length) _bytes = GC.AllocateUninitializedArray<byte>(4 * _bytes.Length);
        pending.CopyTo(_bytes);
        // Twice as much each time, or a long record would be scanned again for each read.
        var wanted = Math.Clamp(pending.Length, 1, _bytes.Length - pending.Length);
        var read = await stream.ReadAtLeastAsync(_bytes.AsMemory(pending.Length), wanted, throwOnEndOfStream: false, cancellationToken);
        (_start, _end, IsLast) = (0, pending.Length + read, read < wanted);
    }
}
