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

/// <summary>
/// Splits JSON into records without regard to lines: an array, indented objects one after the other, or the array inside a response of
/// DynamoDB or etcd. Only one record is in memory at a time.
/// </summary>
internal sealed class JsonArrayReader(bool isResponse)
{
    private JsonReaderState _state = new(JsonEntryReader.Options);
    private JsonSource? _source;

    /// <summary>A reader for a file that starts with this sample; null if the file has JSON lines.</summary>
    public static JsonArrayReader? For(string sample)
    {
        var text = Encoding.UTF8.GetBytes(sample.TrimStart());
        if (text is not [(byte)'{', ..]) return text is [(byte)'[', ..] ? new(isResponse: false) : null;
        var json = new Utf8JsonReader(text, isFinalBlock: false, new JsonReaderState(JsonEntryReader.Options));
        var (hasRecords, hasOthers) = (false, false);
        try
        {
            json.Read();
            for (var field = ""; json.Read() && json.CurrentDepth > 0;)
            {
                if (json.TokenType != JsonTokenType.PropertyName) continue;
                if (json.CurrentDepth == 1) field = json.GetString()!;
                // etcd leaves "kvs" out if there are no keys.
                hasRecords |= SourceOf(field) is not null || (field == "header" && json.ValueTextEquals("cluster_id"u8));
                hasOthers |= SourceOf(field) is null && !IsMetadata(field);
            }
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // The chosen reader reports the place of the damage.
            if (!hasRecords) return text is [_, (byte)'\r' or (byte)'\n', ..] ? new(isResponse: false) : null;
        }

        return hasRecords && !hasOthers ? new(isResponse: true)
            : text.AsSpan(0, (int)json.BytesConsumed).TrimEnd("\r\n"u8).ContainsAny("\r\n"u8) ? new(isResponse: false) : null;
    }

    /// <summary>Reads all records of a UTF-8 stream.</summary>
    /// <exception cref="CommandException">The JSON is malformed, or a record is over a limit.</exception>
    public async IAsyncEnumerable<FileRow> ReadAsync(
        Stream stream, JsonRecords records, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (input, line) = (new InputBuffer(stream), 1L);
        while (true)
        {
            if (Next(input, line) is not var (start, end))
            {
                if (input.IsLast) yield break;
                await input.FillAsync(line, cancellationToken);
                continue;
            }

            var text = input.Pending[..end];
            if (start < end) yield return records.Read(text[start..], line + text.Span[..start].Count((byte)'\n'), _source);
            line += text.Span.Count((byte)'\n');
            input.Advance(end);
        }
    }

    private static JsonSource? SourceOf(string field) => field switch
    {
        "Items" => JsonSource.DynamoItem,
        "kvs" => JsonSource.Etcd,
        _ => null,
    };

    private static bool IsMetadata(string field) => field is "header" or "more" or "count"
        or "Count" or "ScannedCount" or "ConsumedCapacity" or "LastEvaluatedKey" or "NextToken" or "ResponseMetadata" or "$metadata";

    /// <summary>Where the next record is. The range is empty for what stands between records, and null if more input is needed.</summary>
    private (int Start, int End)? Next(InputBuffer input, long line)
    {
        var json = new Utf8JsonReader(input.Pending.Span, input.IsLast, _state);
        try
        {
            if (!json.Read()) return null;
            int? start = null;
            if (json.TokenType == JsonTokenType.PropertyName)
            {
                var field = json.GetString()!;
                _source = SourceOf(field);
                if (_source is null && !IsMetadata(field))
                    throw new CommandException($"Line {line}: a response of DynamoDB or etcd has no field '{FieldText.Short(field)}'.");
                if (!(_source is null ? json.TrySkip() : json.Read())) return null;
                if (_source is not null && json.TokenType is not (JsonTokenType.StartArray or JsonTokenType.Null))
                    throw new CommandException($"Line {line}: '{field}' must be an array.");
            }
            else if (json.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject)
                && (json.CurrentDepth > 0 || json.TokenType != (isResponse ? JsonTokenType.StartObject : JsonTokenType.StartArray)))
            {
                start = (int)json.TokenStartIndex;
                if (!json.TrySkip()) return null;
            }

            _state = json.CurrentState;
            return (start ?? (int)json.BytesConsumed, (int)json.BytesConsumed);
        }
        catch (JsonException exception)
        {
            throw new CommandException(
                $"Line {exception.LineNumber + 1}, byte {exception.BytePositionInLine + 1}: "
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
