using System.IO.Hashing;
using System.Runtime.InteropServices;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Primitives.Rules;

namespace OrleansKv.Commands.Data.Files;

/// <summary>Turns the JSON records of one file into entries. The first well-formed record decides how all are read.</summary>
internal sealed class JsonRecords(EntryFile how)
{
    /// <summary>Objects of other programs are parsed into a tree, which takes several times their size.</summary>
    public const int MaxObjectBytes = 16 << 20;

    private const int MaxRecentKeys = 10_000;

    private static readonly JsonDocumentOptions Options = new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    private static readonly string[] UsualKeys = [.. CsvLayout.UsualKeys, MongoJson.Id];

    /// <summary>The hashes of DynamoDB's latest items, by their keys.</summary>
    private readonly Dictionary<(string Bucket, string Key), ulong> _recentItems = [];
    private JsonSource? _source;
    private string[]? _keyFields;
    private string? _table;
    private bool? _hasTags;
    private bool _hasWarnedOfSortKey;

    /// <summary>Hears the file's warnings.</summary>
    public Action<string>? Warn => how.Warn;

    /// <summary>Reads a record. Its source and table are given where the JSON around it tells them.</summary>
    /// <exception cref="CommandException">No record of this file can be imported.</exception>
    public FileRow Read(ReadOnlyMemory<byte> text, long line, JsonSource? source = null, string? table = null)
    {
        if (JsonEntryReader.CheckEncoding(text.Span, line) is { } invalid) return invalid;
        _source = source ?? _source;
        if (table != _table) (_table, _keyFields) = (table, null);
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
        if (record.GetPropertyCount() == 1 && (Has(DynamoJson.Put) || Has(DynamoJson.Delete))) return JsonSource.DynamoWrite;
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
        // A document of MongoDB may have the fields of an export by chance.
        if (isExport && Has(MongoJson.Id)) (isExport, _keyFields) = (false, [MongoJson.Id]);
        return isExport ? JsonSource.Export : JsonSource.Plain;

        bool Has(string name) => record.TryGetProperty(name, out _);

        bool HasOnly(params string[] names) => record.EnumerateObject().All(field => names.Contains(field.Name));
    }

    private Entry EntryOf(JsonElement record)
    {
        var bucket = how.Bucket ?? _table ?? throw EntryFile.NoBucket();
        if (_source == JsonSource.Plain)
        {
            // A user who names the keys' field has chosen what counts as the same record.
            var id = how.KeyColumn is null && record.TryGetProperty(MongoJson.Id, out var field) ? HashOf(field) : default(ulong?);
            return PlainEntryOf(bucket, record) with { RecordId = id };
        }

        if (_source is JsonSource.Consul or JsonSource.Etcd)
        {
            var key = _source == JsonSource.Consul ? KeyOf(record, "key") : ValueText.Of(Base64Of(record, "key"));
            return string.IsNullOrEmpty(key) ? throw new JsonException("the key is missing, or is not UTF-8 text.")
                : new Entry(bucket, key, [new EntryValue(Base64Of(record, "value"), null, null)]);
        }

        if (_source != JsonSource.DynamoWrite)
            return DynamoEntryOf(bucket, _source == JsonSource.DynamoExport ? RequireObject(record, "Item") : record);
        return Find(record, DynamoJson.Delete) is { ValueKind: not JsonValueKind.Null }
            ? throw new JsonException($"this is a {DynamoJson.Delete}, and an import does not delete keys.")
            : DynamoEntryOf(bucket, RequireObject(RequireObject(record, DynamoJson.Put), "Item"));
    }

    private Entry DynamoEntryOf(string bucket, JsonElement item)
    {
        // The document clients of the SDKs write items without type tags.
        _hasTags ??= item.EnumerateObject().Any(static field => DynamoJson.IsAttribute(field.Value)) || item.GetPropertyCount() == 0;
        using var plain = _hasTags.Value ? JsonDocument.Parse(DataConsole.JsonOf(json => DynamoJson.WriteItem(json, item))) : null;
        var record = plain?.RootElement ?? item;
        var hash = HashOf(record);
        var entry = PlainEntryOf(bucket, record) with { RecordId = hash };
        // Items that share a partition key are close together. Pages that overlap have the same item twice.
        if (_recentItems.Count == MaxRecentKeys) _recentItems.Clear();
        if (_recentItems.TryAdd((bucket, entry.Key), hash) || _recentItems[(bucket, entry.Key)] == hash) return entry;
        const string hint = "If the table has a sort key, name both: --key-column PARTITION,SORT.";
        // A table has each key once, but a list of writes may repeat one.
        if (_source != JsonSource.DynamoWrite) throw new JsonException($"another item has the key '{entry.Key}' too. {hint}");
        if (!how.AllowsPart)
            throw new JsonException($"another item has the key '{entry.Key}' too. {hint} To keep only the last one, add --partial.");
        if (!_hasWarnedOfSortKey) Warn?.Invoke($"Several items have the key '{FieldText.Short(entry.Key)}', and only one is kept. {hint}");
        _hasWarnedOfSortKey = true;
        return entry;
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
        var usual = Array.Find(UsualKeys, name => Find(record, name) is not null) ?? throw new CommandException(
            $"Which field has the keys? The first object{(_table is null ? "" : $" of the table '{FieldText.Short(_table)}'")} "
            + $"has {NamesOf(record)}. Name it with --key-column.");
        if (usual == MongoJson.Id || Find(record, MongoJson.Id) is null) return [usual];
        if (string.IsNullOrEmpty(KeyTextOf(record, usual))) return [MongoJson.Id];
        Warn?.Invoke($"The keys come from the field '{usual}', not from '{MongoJson.Id}'. Choose with --key-column.");
        return [usual];
    }

    private static ulong HashOf(JsonElement value) => XxHash3.HashToUInt64(JsonMarshal.GetRawUtf8Value(value));

    private static string KeyOf(JsonElement record, string name) =>
        KeyTextOf(record, name) is { Length: > 0 and <= RequestRules.MaxKeyBytes } key ? key : throw new JsonException(
            $"the key in '{name}' must be text, a number or a MongoDB id, of 1 to {RequestRules.MaxKeyBytes} bytes.");

    private static string? KeyTextOf(JsonElement record, string name) => Require(record, name) switch
    {
        { ValueKind: JsonValueKind.Object } id => MongoJson.KeyOf(id) ?? (name == MongoJson.Id ? MongoJson.KeyOfCompound(id) : null),
        var field => MongoJson.TextOf(field),
    };

    /// <summary>etcd leaves an empty value out, and Consul's API writes null.</summary>
    private static byte[] Base64Of(JsonElement record, string name) => Find(record, name) switch
    {
        null or { ValueKind: JsonValueKind.Null } => [],
        { ValueKind: JsonValueKind.String } text when text.TryGetBytesFromBase64(out var bytes) => bytes,
        _ => throw new JsonException($"the field '{name}' is not valid base64."),
    };

    private static JsonElement Require(JsonElement record, string name) =>
        Find(record, name) ?? throw new JsonException($"the object has no field '{name}'. It has {NamesOf(record)}.");

    private static JsonElement RequireObject(JsonElement record, string name) =>
        Require(record, name) is { ValueKind: JsonValueKind.Object } found ? found
            : throw new JsonException($"the field '{name}' must be an object.");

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

    /// <summary><c>aws dynamodb batch-write-item</c>: requests to put or delete an item.</summary>
    DynamoWrite,

    /// <summary><c>consul kv export</c>: values in base64.</summary>
    Consul,

    /// <summary><c>etcdctl get -w json</c>: keys and values in base64.</summary>
    Etcd,
}
