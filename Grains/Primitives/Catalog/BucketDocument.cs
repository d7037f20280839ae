using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Primitives.Catalog;

/// <summary>
/// The stored form of bucket properties: JSON, with the texts that the HTTP API uses. One without a time to live, or a type, stands for
/// none.
/// </summary>
internal sealed partial record BucketDocument(
    int N, string R, string W, ConflictPolicy Conflict, Consistency Consistency, long? TtlMilliseconds = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DataType? Type = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsDropped = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Changes = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] long? Quota = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Evict = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? PartitionBy = null)
{
    public static ImmutableArray<byte> Write(BucketProperties properties)
    {
        var ttl = (long?)properties.Ttl?.TotalMilliseconds;
        var document = new BucketDocument(
            properties.N, properties.R.ToString(), properties.W.ToString(), properties.Conflict, properties.Consistency, ttl,
            properties.Type, properties.IsDropped, properties.Changes, properties.QuotaBytes, properties.Evicts, properties.PartitionBy);
        return ImmutableCollectionsMarshal.AsImmutableArray(JsonSerializer.SerializeToUtf8Bytes(document, Json.Default.BucketDocument));
    }

    /// <exception cref="JsonException">The bytes are not such a document.</exception>
    public static BucketProperties Read(ReadOnlySpan<byte> bytes)
    {
        var document = JsonSerializer.Deserialize(bytes, Json.Default.BucketDocument);
        TimeSpan? ttl = document?.TtlMilliseconds is { } life ? TimeSpan.FromMilliseconds(life) : null;
        return document is { R: not null, W: not null }
            && QuorumSize.TryParse(document.R, out var r) && QuorumSize.TryParse(document.W, out var w)
            ? new BucketProperties(document.N, r, w, document.Conflict, document.Consistency, ttl)
            {
                Type = document.Type,
                IsDropped = document.IsDropped,
                Changes = document.Changes,
                QuotaBytes = document.Quota,
                Evicts = document.Evict,
                PartitionBy = document.PartitionBy,
            }
            : throw new JsonException("The stored bucket properties are not readable.");
    }

    /// <summary>For properties within other documents.</summary>
    internal sealed class Converter : JsonConverter<BucketProperties>
    {
        public override BucketProperties Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            BucketDocument.Read(JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader)));

        public override void Write(Utf8JsonWriter writer, BucketProperties value, JsonSerializerOptions options) =>
            writer.WriteRawValue(BucketDocument.Write(value).AsSpan());
    }

    [JsonSourceGenerationOptions(UseStringEnumConverter = true, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(BucketDocument))]
    private sealed partial class Json : JsonSerializerContext;
}
