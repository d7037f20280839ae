namespace OrleansKv.Commands.Data.Files;

/// <summary>
/// Reads the object around the records of a dump: a page of DynamoDB, etcd or our own listing, or a batch of DynamoDB. A file may have
/// many, one after the other or in an array.
/// </summary>
internal sealed class JsonEnvelope(EntryFile how)
{
    /// <summary>Whether arrays directly in the envelope are tables, whatever their names.</summary>
    private bool _isBatch;
    private string? _firstTable;

    /// <summary>The field by which the latest page says that another follows.</summary>
    private string? _continuation;

    /// <summary>The field by which any batch says that it was not finished. The next batch need not be its retry.</summary>
    private string? _unprocessed;

    /// <summary>What wrote the latest page. etcd's last one may have only a header.</summary>
    private JsonSource? _origin;

    /// <summary>Whether a table that is to be imported has had a record.</summary>
    public bool HasTable => _firstTable is not null;

    /// <summary>1 if the envelopes are in an array, or else 0.</summary>
    public int Depth { get; private set; }

    /// <summary>What wrote the records that follow.</summary>
    public JsonSource? Source { get; private set; }

    /// <summary>Their table, if the envelope names it.</summary>
    public string? Table { get; private set; }

    /// <summary>Looks ahead until it is clear whether the first object is an envelope. Null if it is a record.</summary>
    /// <exception cref="CommandException">It is an envelope that cannot be imported.</exception>
    public static async Task<JsonEnvelope?> FindAsync(InputBuffer input, EntryFile how, CancellationToken cancellationToken)
    {
        while (true)
        {
            await input.FillAsync(1, cancellationToken);
            var envelope = new JsonEnvelope(how);
            if (envelope.Detect(input) is { } isFound) return isFound ? envelope : null;
        }
    }

    /// <summary>Notes the start of an envelope, which continues the one before.</summary>
    public void Begin() => _continuation = null;

    /// <summary>Reads a field up to its first record. False if more input is needed: then the same field is read again.</summary>
    /// <exception cref="CommandException">The field does not belong here.</exception>
    public bool TryReadField(ref Utf8JsonReader json, long line)
    {
        var (field, isNested) = (json.GetString()!, json.CurrentDepth > Depth + 1);
        if (!json.Read()) return false;
        var expected = JsonTokenType.StartArray;
        if (isNested) Table = field;
        else if (_isBatch && json.TokenType == JsonTokenType.StartArray) (Source, Table) = (JsonSource.DynamoWrite, field);
        else
        {
            if (!IsKnown(field))
                throw new CommandException($"Line {line}: the field '{FieldText.Short(field)}' is not known beside the records of a dump.");
            if (IsContinuation(field) && IsSet(json)) _continuation = field;
            if (field is "UnprocessedKeys" or "UnprocessedItems" && IsSet(json)) _unprocessed = field;
            (Source, Table) = (SourceOf(field), null);
            _origin = field == "header" ? JsonSource.Etcd : Source ?? _origin;
            if (Source is null) return json.TrySkip();
            if (HasTables(field)) expected = JsonTokenType.StartObject;
        }

        if (json.TokenType != expected && json.TokenType != JsonTokenType.Null)
            throw new CommandException(
                $"Line {line}: '{FieldText.Short(field)}' must be an {(expected == JsonTokenType.StartArray ? "array" : "object")}.");
        // IsSet has seen enough only if the next token is there.
        var ahead = json;
        return ahead.Read();
    }

    /// <summary>Whether the records of a table are to be imported.</summary>
    /// <exception cref="CommandException">Two tables would share a bucket, and overwrite each other's keys.</exception>
    public bool Takes(string? table)
    {
        if (table is null) return how.Table is null ? true : throw EntryFile.NoTables();
        if (how.Table is not null && table != how.Table) return false;
        if (table == (_firstTable ??= table) || how.Bucket is null) return true;
        throw new CommandException(
            $"The file has several tables: {FieldText.Names([_firstTable, table])}. "
            + "Pick one with --table, or leave out --bucket to import each into the bucket of its name.");
    }

    /// <summary>Why the dump lacks rows, once it has been read; null if it does not say so.</summary>
    /// <remarks><paramref name="next"/>: the dump in the file after it, which may have the next page.</remarks>
    public string? FindLack(JsonEnvelope? next) =>
        _unprocessed is not null ? $"The dump is partial: its '{_unprocessed}' says that DynamoDB did only a part of the batch."
        : _continuation is null || (_origin is not null && next?._origin == _origin) ? null
        : $"The dump is partial: its '{_continuation}' says that more rows follow.";

    private static JsonSource? SourceOf(string field) => field switch
    {
        "Items" or "Responses" => JsonSource.DynamoItem,
        "RequestItems" or "UnprocessedItems" => JsonSource.DynamoWrite,
        "kvs" => JsonSource.Etcd,
        "entries" => JsonSource.Export,
        _ => null,
    };

    private static bool HasTables(string field) => field is "Responses" or "RequestItems" or "UnprocessedItems";

    private static bool IsContinuation(string field) => field.Replace("_", "").ToLowerInvariant() is "more" or "next" or "lastevaluatedkey"
        or "nexttoken" or "nextpagetoken" or "nextmarker" or "nextcursor" or "continuationtoken" or "nextcontinuationtoken"
        or "hasmore" or "istruncated" or "truncated";

    private static bool IsKnown(string field) => SourceOf(field) is not null || IsContinuation(field)
        || field is "header" or "count" or "keys" or "Count" or "ScannedCount" or "ConsumedCapacity" or "ResponseMetadata" or "$metadata"
            or "UnprocessedKeys" or "ItemCollectionMetrics" or "ReturnConsumedCapacity" or "ReturnItemCollectionMetrics";

    /// <summary>Whether the value is neither null, false, zero nor empty. It reads from a copy of the reader.</summary>
    private static bool IsSet(Utf8JsonReader json) => json.TokenType switch
    {
        JsonTokenType.StartObject or JsonTokenType.StartArray =>
            json.Read() && json.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray),
        JsonTokenType.String => !json.ValueSpan.IsEmpty,
        JsonTokenType.Number => json.ValueSpan is not [(byte)'0'],
        _ => json.TokenType == JsonTokenType.True,
    };

    /// <summary>An envelope has records, and no field that could be a record's key. Null if more input is needed.</summary>
    private bool? Detect(InputBuffer input)
    {
        var json = new Utf8JsonReader(input.Pending.Span, isFinalBlock: false, new JsonReaderState(JsonEntryReader.Options));
        var (fields, tables, hasHeader) = (new List<string>(), new HashSet<string>(), false);
        var isOver = input.IsLast || input.Pending.Length > JsonRecords.MaxObjectBytes;
        try
        {
            if (json.Read() && json.TokenType == JsonTokenType.StartArray) Depth = 1;
            if (json.TokenType == JsonTokenType.None || (Depth == 1 && !json.Read())) return isOver ? false : null;
            if (json.TokenType != JsonTokenType.StartObject) return false;
            for (var (field, table) = ("", ""); json.Read() && json.CurrentDepth > Depth;)
            {
                if (json.TokenType != JsonTokenType.PropertyName) continue;
                switch (json.CurrentDepth - Depth)
                {
                    case 1:
                        fields.Add(field = json.GetString()!);
                        table = "";
                        if (!IsKnown(field) && json.Read() && json.TokenType != JsonTokenType.StartArray) return false;
                        break;
                    case 2:
                        if (HasTables(field)) table = json.GetString()!;
                        // etcd leaves "kvs" out if there are no keys.
                        hasHeader |= field == "header" && json.ValueTextEquals("cluster_id"u8);
                        break;
                    case 3 when json.ValueTextEquals(DynamoJson.Put) || json.ValueTextEquals(DynamoJson.Delete):
                        // An attribute of a scanned item may have such a name too.
                        var inner = json;
                        if (!inner.Read() || !inner.Read() || inner.TokenType != JsonTokenType.PropertyName) break;
                        if (inner.GetString() is "Item" or "Key") _isBatch |= tables.Add(field);
                        break;
                    case 4 when table.Length > 0:
                        tables.Add(table);
                        break;
                }
            }

            isOver |= json.TokenType == JsonTokenType.EndObject && json.CurrentDepth == Depth;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // The chosen reader reports the place of the damage.
            isOver = true;
        }

        // A scan may be huge, and its start says enough.
        var isScan = !_isBatch && Depth == 0 && fields is [.., "Items" or "kvs"] && input.Pending.Length >= TextInput.SampleLength;
        if (!isOver && !isScan) return null;
        // An object with the named key is a record. But a scan's items may have an attribute such as Count.
        var isPage = hasHeader || (Depth == 0 && fields.Exists(static field => field is "Items" or "kvs"));
        if (!_isBatch && !isPage && fields.Exists(field => field.Equals(how.KeyColumn, StringComparison.OrdinalIgnoreCase))) return false;
        if (fields is ["keys", "next"])
            throw new CommandException("This is a listing of keys without their values. Request it with values=page.");
        var hasRecords = hasHeader || fields.Exists(static field => SourceOf(field) is not null);
        if (!_isBatch && !(hasRecords && fields.TrueForAll(IsKnown))) return false;
        _isBatch |= fields.Contains("RequestItems");
        // Refuses now, while nothing is written.
        foreach (var table in tables) Takes(table);
        return true;
    }
}
