using System.Text.Encodings.Web;
using System.Text.Json.Nodes;
using OrleansKv.Client.Http.Documents;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Http;

/// <summary>Bucket properties as the HTTP API spells them.</summary>
internal static class BucketText
{
    private static readonly (string Name, long Ticks)[] Units =
    [
        ("d", TimeSpan.TicksPerDay), ("h", TimeSpan.TicksPerHour), ("ms", TimeSpan.TicksPerMillisecond), ("m", TimeSpan.TicksPerMinute), ("s", TimeSpan.TicksPerSecond),
    ];

    /// <summary>The document of a put: every property is named, so that none takes the cluster's default.</summary>
    public static byte[] Write(BucketProperties properties) => JsonSerializer.SerializeToUtf8Bytes(
        new BucketDocument(
            properties.N, Quorum(properties.R), Quorum(properties.W),
            EnumText.Of(properties.Conflict), EnumText.Of(properties.Consistency),
            properties.Ttl is { } ttl ? TargetWriter.TtlOf(ttl) : null,
            properties.Type is { } type ? EnumText.Of(type) : null,
            properties.Changes, properties.QuotaBytes, properties.Evicts, PartitionBy: properties.PartitionBy),
        ClientJson.Default.BucketDocument);

    /// <summary>A JSON merge patch.</summary>
    public static byte[] Write(BucketChange change)
    {
        var (all, patch) = (JsonNode.Parse(Write(change.Values))!, new JsonObject());
        (all["changes"], all["evict"]) = (change.Values.Changes, change.Values.Evicts);
        foreach (var name in BucketChange.NamesOf(change.Given)) patch[name] = all[name]?.DeepClone();
        foreach (var name in BucketChange.NamesOf(change.Cleared)) patch[name] = null;
        return System.Text.Encoding.UTF8.GetBytes(patch.ToJsonString());
    }

    /// <exception cref="JsonException">The document is not one of a bucket.</exception>
    public static BucketProperties Read(BucketDocument document) => new(
        document.N,
        Quorum(document.R),
        Quorum(document.W),
        EnumText.Find<ConflictPolicy>(document.Conflict) ?? throw Unknown("conflict", document.Conflict),
        EnumText.Find<Consistency>(document.Consistency) ?? throw Unknown("consistency", document.Consistency),
        document.Ttl is { } ttl ? Ttl(ttl) : null)
    {
        Type = document.Type is { } type ? EnumText.Find<DataType>(type) ?? throw Unknown("type", type) : null,
        Changes = document.Changes,
        QuotaBytes = document.Quota,
        Evicts = document.Evict,
        RaisingTo = document.RaisingTo,
        PartitionBy = document.PartitionBy,
    };

    private static JsonElement Quorum(QuorumSize size) => size.Kind == QuorumKind.Count
        ? JsonSerializer.SerializeToElement(size.Count, ClientJson.Default.Int32)
        : JsonSerializer.SerializeToElement(size.ToString(), ClientJson.Default.String);

    private static QuorumSize Quorum(JsonElement element)
    {
        var text = element.ValueKind == JsonValueKind.String ? element.GetString()! : element.GetRawText();
        return QuorumSize.TryParse(text, out var size) ? size : throw Unknown("quorum", text);
    }

    private static TimeSpan Ttl(string text)
    {
        foreach (var (name, ticks) in Units)
        {
            if (text.EndsWith(name, StringComparison.Ordinal) && long.TryParse(text.AsSpan()[..^name.Length], NumberStyles.None, CultureInfo.InvariantCulture, out var number))
                return TimeSpan.FromTicks(checked(number * ticks));
        }
        throw Unknown("ttl", text);
    }

    private static JsonException Unknown(string what, string text) => new($"The {what} '{text}' of a bucket is not known to this client.");
}

/// <summary>Operations as the HTTP API spells them.</summary>
internal static class OperationText
{
    /// <summary>Quotation marks and letters of all languages stay readable.</summary>
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The document of a post.</summary>
    public static ReadOnlyMemory<byte> Write(KvOperation operation)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, Options)) Write(json, operation);
        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }

    private static void Write(Utf8JsonWriter json, KvOperation operation)
    {
        json.WriteStartObject();
        switch (operation.Type)
        {
            case DataType.Counter:
                json.WriteNumber("increment", operation.Amount);
                break;
            case DataType.Register:
                json.WritePropertyName("assign");
                json.WriteRawValue(operation.Json!);
                break;
            case DataType.Set:
                WriteTexts(json, "add", operation.Added);
                WriteTexts(json, "remove", operation.Removed);
                break;
            default:
                json.WriteStartObject("update");
                foreach (var (name, inner) in operation.Fields)
                {
                    json.WritePropertyName(name);
                    if (inner is null) json.WriteNullValue();
                    else Write(json, inner);
                }
                json.WriteEndObject();
                if (!operation.Removed.IsEmpty) WriteTexts(json, "retype", operation.Removed);
                break;
        }
        json.WriteEndObject();
    }

    private static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts) json.WriteStringValue(text);
        json.WriteEndArray();
    }
}
