using System.Text.Unicode;

namespace OrleansKv.Commands.Data.Files;

/// <summary>Reads a key in JSON, as an export writes it or the API streams it.</summary>
internal static class JsonEntryReader
{
    private const string MoreProblem = "there is more behind the object: each line has one.";

    private static readonly byte[] Invalid = Encoding.UTF8.GetBytes(TextInput.Invalid);

    /// <summary>What an import accepts beyond strict JSON.</summary>
    public static readonly JsonReaderOptions Options = new()
    {
        AllowTrailingCommas = true,
        AllowMultipleValues = true,
        CommentHandling = JsonCommentHandling.Skip,
    };

    /// <summary>The problem of a record that is not valid in the file's encoding; null if it is valid.</summary>
    public static FileRow? CheckEncoding(ReadOnlySpan<byte> text, long number) =>
        Utf8.IsValid(text) && text.IndexOf(Invalid) < 0 ? null : Failed(text, number, ColumnOfInvalid(text), TextInput.InvalidProblem);

    /// <summary>The problem of a line that is not exactly one JSON value.</summary>
    public static FileRow Malformed(ReadOnlySpan<byte> text, long number)
    {
        var json = new Utf8JsonReader(text, Options);
        try
        {
            var problem = json.Read() && json.TrySkip() && json.Read() ? MoreProblem : "an object is expected.";
            return Failed(text, number, json.TokenStartIndex, problem);
        }
        catch (JsonException exception)
        {
            var problem = json.CurrentDepth < 63 ? "this is not well-formed JSON." : "the JSON is over the limit of 64 levels.";
            return Failed(text, number, exception.BytePositionInLine ?? 0, problem);
        }
    }

    /// <summary>Reads the record that starts in line <paramref name="number"/>. Without a bucket, the record must name one.</summary>
    public static FileRow Read(ReadOnlySpan<byte> text, long number, string? bucket)
    {
        var json = new Utf8JsonReader(text, Options);
        try
        {
            var entry = ReadEntry(ref json, text, bucket, out var failure);
            if (json.Read()) return Failed(text, number, json.TokenStartIndex, MoreProblem);
            return failure is null ? new FileRow(number, entry, null)
                : new FileRow(number, null, $"the cluster could not read the value of '{entry.Key}': {failure}", entry.Key);
        }
        catch (JsonException exception)
        {
            var isWhole = exception.BytePositionInLine is null;
            return Failed(
                text,
                number,
                exception.BytePositionInLine ?? json.TokenStartIndex,
                isWhole ? exception.Message : "this is not well-formed JSON.");
        }
        catch (Exception exception) when (exception is InvalidOperationException or FormatException)
        {
            // Escapes of half a character, and base64 that is none.
            return Failed(text, number, json.TokenStartIndex, "this is no valid text, or no valid base64.");
        }
    }

    private static FileRow Failed(ReadOnlySpan<byte> text, long number, long index, string problem)
    {
        var before = text[..(int)Math.Min(index, text.Length)];
        var column = Encoding.UTF8.GetCharCount(before[(before.LastIndexOf((byte)'\n') + 1)..]) + 1;
        return new FileRow(
            number + before.Count((byte)'\n'), null, string.Create(CultureInfo.InvariantCulture, $"column {column}: {problem}"));
    }

    /// <param name="json">Stands before the object.</param>
    /// <param name="text">What it reads.</param>
    /// <param name="bucket">The bucket of all keys; null: the line says it.</param>
    /// <param name="failure">Why there is no value, in what a cluster streams; null when there is one.</param>
    private static Entry ReadEntry(ref Utf8JsonReader json, ReadOnlySpan<byte> text, string? bucket, out string? failure)
    {
        failure = null;
        if (!json.Read() || json.TokenType != JsonTokenType.StartObject) throw new JsonException("an object is expected.");
        var (isLiteral, properties) = (false, default(byte[]));
        var (value, key, own, siblings) = (default(ValueFields), default(string), default(string), default(ImmutableArray<EntryValue>?));
        while (json.Read() && json.TokenType != JsonTokenType.EndObject)
        {
            if (json.ValueTextEquals("key"u8)) key = ReadText(ref json, "key");
            else if (json.ValueTextEquals("bucket"u8)) own = ReadText(ref json, "bucket");
            else if (json.ValueTextEquals("siblings"u8)) (siblings, isLiteral) = (ReadSiblings(ref json, isStream: false), true);
            else if (json.ValueTextEquals("properties"u8)) properties = ReadProperties(ref json, text);
            else if (json.ValueTextEquals("versions"u8)) siblings = ReadSiblings(ref json, isStream: true);
            else if (json.ValueTextEquals("problem"u8)) failure = ReadFailure(ref json);
            else if (!value.TryRead(ref json, isStream: false)) throw Unknown(ref json);
        }

        if (properties is not null && (key is not null || siblings is not null || value.Bytes is not null))
            throw new JsonException("the properties of a bucket need a line of their own.");
        if (key is null && properties is null) throw new JsonException("the line has no key.");
        if ((bucket ?? own) is not { } into) throw new JsonException("the line has no bucket: name one with --bucket.");
        if (key is null) return Entry.OfProperties(into, properties!);
        if (failure is not null) return new Entry(into, key, []);
        if (siblings is null == value.Bytes is null)
            throw new JsonException(siblings is null ? "the key has no value." : "the key has a value beside its siblings.");
        return new Entry(into, key, siblings ?? [value.ToValue()]) { IsLiteral = isLiteral };
    }

    private static JsonException Unknown(ref Utf8JsonReader json) =>
        new($"the field '{FieldText.Short(json.GetString()!)}' is not known. To store whole objects, name their key with --key-column.");

    private static byte[] ReadProperties(ref Utf8JsonReader json, ReadOnlySpan<byte> text)
    {
        json.Read();
        var start = (int)json.TokenStartIndex;
        json.Skip();
        return text[start..(int)json.BytesConsumed].ToArray();
    }

    /// <param name="json">Stands on the field's name.</param>
    /// <param name="isStream">As the API has them: each value is in base64.</param>
    private static ImmutableArray<EntryValue> ReadSiblings(ref Utf8JsonReader json, bool isStream)
    {
        json.Read();
        if (json.TokenType != JsonTokenType.StartArray) throw new JsonException("a list of values is expected.");
        var values = ImmutableArray.CreateBuilder<EntryValue>(1);
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            if (json.TokenType != JsonTokenType.StartObject) throw new JsonException("an object is expected.");
            var value = default(ValueFields);
            while (json.Read() && json.TokenType != JsonTokenType.EndObject)
                if (!value.TryRead(ref json, isStream)) throw Unknown(ref json);
            if (value.Bytes is null) throw new JsonException("a sibling has no value.");
            if (values.Count == Entry.MaxValues) throw new JsonException($"the key is over the limit of {Entry.MaxValues} siblings.");
            values.Add(value.ToValue());
        }

        if (values.Count == 0) throw new JsonException("the key has no value.");
        return values.DrainToImmutable();
    }

    private static string ReadFailure(ref Utf8JsonReader json)
    {
        json.Read();
        using var problem = JsonDocument.ParseValue(ref json);
        return problem.RootElement.ValueKind == JsonValueKind.Object && problem.RootElement.TryGetProperty("detail", out var detail)
            && detail.ValueKind == JsonValueKind.String
                ? detail.GetString()!
                : throw new JsonException("the field 'problem' is not known.");
    }

    private static string ReadText(ref Utf8JsonReader json, string name)
    {
        json.Read();
        return json.TokenType == JsonTokenType.String ? json.GetString()!
            : throw new JsonException($"the {name} must be text, in quotation marks.");
    }

    private static int ColumnOfInvalid(ReadOnlySpan<byte> text)
    {
        var at = 0;
        while (at < text.Length && Rune.DecodeFromUtf8(text[at..], out _, out var length) == OperationStatus.Done
            && !text[at..].StartsWith(Invalid)) at += length;
        return at;
    }

    /// <summary>The fields of a value, as far as they were read.</summary>
    private struct ValueFields
    {
        public byte[]? Bytes { get; private set; }

        private string? _contentType;
        private DateTimeOffset? _expires;

        public readonly EntryValue ToValue() => new(Bytes, _contentType, _expires);

        /// <summary>Reads the field that the reader stands on; false when it is none of a value.</summary>
        public bool TryRead(ref Utf8JsonReader json, bool isStream)
        {
            if (json.ValueTextEquals("value"u8)) ReadBytes(ref json, isBase64: isStream);
            else if (json.ValueTextEquals("base64"u8)) ReadBytes(ref json, isBase64: true);
            else if (json.ValueTextEquals("contentType"u8)) _contentType = ReadText(ref json, "media type");
            else if (json.ValueTextEquals("expires"u8)) ReadExpiry(ref json);
            else return false;
            return true;
        }

        private void ReadBytes(ref Utf8JsonReader json, bool isBase64)
        {
            if (Bytes is not null) throw new JsonException("the value is given twice.");
            json.Read();
            if (json.TokenType != JsonTokenType.String) throw new JsonException("the value must be text, in quotation marks.");
            if (isBase64)
            {
                Bytes = json.GetBytesFromBase64();
                return;
            }

            // An escape is never shorter than what it stands for.
            var text = new byte[json.HasValueSequence ? json.ValueSequence.Length : json.ValueSpan.Length];
            var length = json.CopyString(text);
            Bytes = length == text.Length ? text : text[..length];
        }

        private void ReadExpiry(ref Utf8JsonReader json)
        {
            json.Read();
            if (json.TokenType == JsonTokenType.Null) return;
            var text = json.TokenType == JsonTokenType.String ? json.GetString()!
                : throw new JsonException("the expiry must be text, in quotation marks.");
            if (!FieldText.TryReadExpiry(text, out _expires)) throw new JsonException(FieldText.ExpiryProblem(text));
        }
    }
}
