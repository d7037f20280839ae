using OrleansKv.Coordination;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Files;

/// <summary>Turns the JSON records of one file into entries. The first well-formed record decides how all are read.</summary>
internal sealed class JsonRecords(EntryFile how)
{
    /// <summary>Objects of other programs are parsed into a tree, which takes several times their size.</summary>
    public const int MaxObjectBytes = 16 << 20;

    private const int MaxRecentKeys = 10_000;

    private static readonly JsonDocumentOptions Options = new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    private readonly HashSet<string> _recentKeys = [];
    private JsonSource? _source;
    private string[]? _keyFields;

    /// <summary>Reads a record. <paramref name="source"/> is given where the JSON around the record tells it.</summary>
    /// <exception cref="CommandException">No record of this file can be imported.</exception>
    public FileRow Read(ReadOnlyMemory<byte> text, long line, JsonSource? source = null)
    {
        if (JsonEntryReader.CheckEncoding(text.Span, line) is { } invalid) return invalid;
        _source = source ?? _source;
        if (_source == JsonSource.Export || (_source is null && how.KeyColumn is null && text.Length > MaxObjectBytes))
            return JsonEntryReader.Read(text.Span, line, how.Bucket);
        if (text.Length > MaxObjectBytes) return new(line, null, $"the object is over the limit of {MaxObjectBytes >> 20} MiB.");
        try
        {
            using var document = JsonDocument.Parse(text, Options);
            if (document.RootElement is not { ValueKind: JsonValueKind.Object } record) return new(line, null, "an object is expected.");
            _source ??= SourceOf(record);
            return _source == JsonSource.Export ? JsonEntryReader.Read(text.Span, line, how.Bucket) : new(line, EntryOf(record), null);
        }
        catch (JsonException exception)
        {
            return exception.BytePositionInLine is null ? new(line, null, exception.Message) : JsonEntryReader.Malformed(text.Span, line);
        }
        catch (InvalidOperationException)
        {
            return new(line, null, "the object has text that is not valid Unicode.");
        }
    }

    private JsonSource SourceOf(JsonElement record)
    {
        if (record.GetPropertyCount() == 1 && record.TryGetProperty("Item", out var item) && item.ValueKind == JsonValueKind.Object)
            return JsonSource.DynamoExport;
        if (Has("Metadata") && record.TryGetProperty("Keys", out var keys) && DynamoJson.IsItem(keys))
            throw new CommandException("This is an incremental export of DynamoDB, which lists changes. Import a full export.");
        if (Has("exportArn") || Has("dataFileS3Key"))
            throw new CommandException("This is the manifest of a DynamoDB export. Import the files in its folder 'data'.");
        if (DynamoJson.IsItem(record)) return JsonSource.DynamoItem;
        if (how.ValueColumn is not null || how.KeyColumn is not (null or "key")) return JsonSource.Plain;
        if (Has("key") && Has("mod_revision")) return JsonSource.Etcd;
        if ((Has("key") && Has("flags") && Has("value") && HasOnly("key", "flags", "value", "namespace", "partition"))
            || (Has("Key") && Has("Flags") && Has("ModifyIndex"))) return JsonSource.Consul;
        var isExport = HasOnly("bucket", "key", "value", "base64", "contentType", "expires", "siblings", "versions", "problem")
            || (Has("bucket") && HasOnly("bucket", "properties"));
        // A misspelt field must be reported, and must not turn the whole line into the value.
        isExport = how.KeyColumn is null
            ? isExport || (Has("key") && (Has("bucket") || Has("value") || Has("base64") || Has("siblings")))
            : isExport && Find(record, "value")?.ValueKind is null or JsonValueKind.String;
        return isExport ? JsonSource.Export : JsonSource.Plain;

        bool Has(string name) => record.TryGetProperty(name, out _);

        bool HasOnly(params string[] names) => record.EnumerateObject().All(field => names.Contains(field.Name));
    }

    private Entry EntryOf(JsonElement record)
    {
        var bucket = how.Bucket ?? throw EntryFile.NoBucket();
        if (_source == JsonSource.Plain) return PlainEntryOf(bucket, record);
        if (_source is JsonSource.Consul or JsonSource.Etcd)
        {
            var key = _source == JsonSource.Consul ? KeyOf(record, "key") : ValueText.Of(Base64Of(record, "key"));
            return string.IsNullOrEmpty(key) ? throw new JsonException("the key is missing, or is not UTF-8 text.")
                : new Entry(bucket, key, [new EntryValue(Base64Of(record, "value"), null, null)]);
        }

        var item = _source == JsonSource.DynamoExport ? Require(record, "Item") : record;
        using var plain = JsonDocument.Parse(DataConsole.JsonOf(json => DynamoJson.WriteItem(json, item)));
        var entry = PlainEntryOf(bucket, plain.RootElement);
        // A table has each key once. Items that share a partition key are close together.
        if (_recentKeys.Count == MaxRecentKeys) _recentKeys.Clear();
        return _recentKeys.Add(entry.Key) ? entry : throw new JsonException(
            $"another item has the key '{entry.Key}' too. If the table has a sort key, name both: --key-column PARTITION,SORT.");
    }

    private Entry PlainEntryOf(string bucket, JsonElement record)
    {
        _keyFields ??= KeyFieldsOf(record);
        var key = string.Join('/', _keyFields.Select(name => KeyOf(record, name)));
        var value = how.ValueColumn is { } column ? Require(record, column) : record;
        return new Entry(bucket, key, [value.ValueKind == JsonValueKind.String
            ? new EntryValue(Encoding.UTF8.GetBytes(value.GetString()!), null, null)
            : new EntryValue(DataConsole.JsonOf(value.WriteTo), "application/json", null)]);
    }

    private string[] KeyFieldsOf(JsonElement record)
    {
        if (how.KeyColumn is { } named) return Find(record, named) is null ? named.Split(',', StringSplitOptions.TrimEntries) : [named];
        return Array.Find(CsvLayout.UsualKeys, name => Find(record, name) is not null) is { } usual ? [usual]
            : throw new CommandException($"Which field has the keys? The first object has {NamesOf(record)}. Name it with --key-column.");
    }

    private static string KeyOf(JsonElement record, string name) =>
        Require(record, name) is { ValueKind: JsonValueKind.String or JsonValueKind.Number } field
        && field.ToString() is { Length: > 0 and <= RequestRules.MaxKeyBytes } key
            ? key : throw new JsonException($"the key in '{name}' must be text or a number, of 1 to {RequestRules.MaxKeyBytes} bytes.");

    /// <summary>etcd leaves an empty value out, and Consul's API writes null.</summary>
    private static byte[] Base64Of(JsonElement record, string name) => Find(record, name) switch
    {
        null or { ValueKind: JsonValueKind.Null } => [],
        { ValueKind: JsonValueKind.String } text when text.TryGetBytesFromBase64(out var bytes) => bytes,
        _ => throw new JsonException($"the field '{name}' is not valid base64."),
    };

    private static JsonElement Require(JsonElement record, string name) =>
        Find(record, name) ?? throw new JsonException($"the object has no field '{name}'. It has {NamesOf(record)}.");

    private static JsonElement? Find(JsonElement record, string name)
    {
        if (record.TryGetProperty(name, out var exact)) return exact;
        foreach (var field in record.EnumerateObject())
            if (field.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) return field.Value;
        return null;
    }

    private static string NamesOf(JsonElement record) => FieldText.Names(record.EnumerateObject().Select(static field => field.Name));
}

/// <summary>What wrote the records of a JSON file.</summary>
internal enum JsonSource
{
    /// <summary><c>kv export</c>, or the API's stream of keys.</summary>
    Export,

    /// <summary>Any program: each object is a value, and one of its fields is the key.</summary>
    Plain,

    /// <summary><c>aws dynamodb scan</c>: attributes with type tags.</summary>
    DynamoItem,

    /// <summary>DynamoDB's export to S3: the same, inside a field "Item".</summary>
    DynamoExport,

    /// <summary><c>consul kv export</c>: values in base64.</summary>
    Consul,

    /// <summary><c>etcdctl get -w json</c>: keys and values in base64.</summary>
    Etcd,
}

/// <summary>Turns DynamoDB's tagged attributes, such as <c>{"N":"5"}</c>, into plain JSON. Binary values stay in base64.</summary>
internal static partial class DynamoJson
{
    /// <summary>Whether this is an object whose fields all have a type tag.</summary>
    public static bool IsItem(JsonElement item) => item.ValueKind == JsonValueKind.Object && item.GetPropertyCount() > 0
        && item.EnumerateObject().All(
            static field => TagOf(field.Value)?.Name is "S" or "N" or "B" or "BOOL" or "NULL" or "M" or "L" or "SS" or "NS" or "BS");

    /// <summary>Writes an item.</summary>
    /// <exception cref="JsonException">It is not in DynamoDB's format.</exception>
    public static void WriteItem(Utf8JsonWriter json, JsonElement item) => Write(json, "M", item);

    private static JsonProperty? TagOf(JsonElement attribute) =>
        attribute.ValueKind == JsonValueKind.Object && attribute.GetPropertyCount() == 1 ? attribute.EnumerateObject().First() : null;

    private static void WriteAttribute(Utf8JsonWriter json, JsonElement attribute)
    {
        var tag = TagOf(attribute) ?? throw new JsonException("a DynamoDB attribute must have one type, as in {\"S\":\"text\"}.");
        Write(json, tag.Name, tag.Value);
    }

    private static void Write(Utf8JsonWriter json, string type, JsonElement value)
    {
        switch (type, value.ValueKind)
        {
            case ("S" or "B", JsonValueKind.String) or ("BOOL", JsonValueKind.True or JsonValueKind.False) or ("N", JsonValueKind.Number):
                value.WriteTo(json);
                break;
            case ("N", JsonValueKind.String) when Number().IsMatch(value.GetString()!):
                // Up to 38 digits: no number type of .NET keeps them all.
                json.WriteRawValue(value.GetString()!);
                break;
            case ("NULL", _):
                json.WriteNullValue();
                break;
            case ("M", JsonValueKind.Object):
                json.WriteStartObject();
                foreach (var field in value.EnumerateObject())
                {
                    json.WritePropertyName(field.Name);
                    WriteAttribute(json, field.Value);
                }

                json.WriteEndObject();
                break;
            case ("L" or "SS" or "NS" or "BS", JsonValueKind.Array):
                json.WriteStartArray();
                foreach (var element in value.EnumerateArray())
                {
                    if (type == "L") WriteAttribute(json, element);
                    else Write(json, type[..1], element);
                }

                json.WriteEndArray();
                break;
            default:
                throw new JsonException($"a DynamoDB attribute of the type '{FieldText.Short(type)}' is not valid.");
        }
    }

    [GeneratedRegex(@"^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?\z")]
    private static partial Regex Number();
}
