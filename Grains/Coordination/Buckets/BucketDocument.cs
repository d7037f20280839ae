using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.DataTypes;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>
/// The stored form of bucket properties: JSON, with the texts that the HTTP API uses. One without a time to live, or a type, stands for
/// none.
/// </summary>
internal sealed partial record BucketDocument(
    int N, string R, string W, ConflictPolicy Conflict, Consistency Consistency, long? TtlMilliseconds = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DataType? Type = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsDropped = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Changes = false)
{
    public static ImmutableArray<byte> Write(BucketProperties properties)
    {
        var ttl = (long?)properties.Ttl?.TotalMilliseconds;
        var document = new BucketDocument(
            properties.N, properties.R.ToString(), properties.W.ToString(), properties.Conflict, properties.Consistency, ttl,
            properties.Type, properties.IsDropped, properties.Changes);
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
            }
            : throw new JsonException("The stored bucket properties are not readable.");
    }

    [JsonSourceGenerationOptions(UseStringEnumConverter = true, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(BucketDocument))]
    private sealed partial class Json : JsonSerializerContext;
}

/// <summary>What a node keeps of bucket properties.</summary>
internal sealed record BucketCatalogState
{
    /// <summary>The properties that buckets were given.</summary>
    public StoredBucket[] Buckets { get; init; } = [];

    /// <summary>True when these are all that the cluster has ever told the node.</summary>
    public bool IsAll { get; init; }

    /// <inheritdoc cref="BucketCatalog.AllKnowExpiry"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AllKnowExpiry { get; init; }

    /// <summary>The access keys; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public AccessKey[]? AccessKeys { get; init; }

    /// <summary>Null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BucketReservation[]? Reservations { get; init; }

    public static BucketCatalogState Of(IEnumerable<WrittenBucket> buckets, bool isAll, ImmutableArray<AccessKey> keys) => new()
    {
        IsAll = isAll,
        AccessKeys = keys.IsEmpty ? null : [.. keys],
        Buckets = [.. buckets.OrderBy(static each => each.Bucket, StringComparer.Ordinal).Select(static each =>
            new StoredBucket(each.Bucket, JsonSerializer.Deserialize<JsonElement>(BucketDocument.Write(each.Properties).AsSpan()), each.Written.Value))],
    };

    /// <param name="Bucket">The bucket.</param>
    /// <param name="Properties">A <see cref="BucketDocument"/>.</param>
    /// <param name="Written">The hybrid timestamp of the properties.</param>
    internal sealed record StoredBucket(string Bucket, JsonElement Properties, long Written)
    {
        /// <exception cref="JsonException">The properties are not readable.</exception>
        public BucketProperties Read() => BucketDocument.Read(JsonSerializer.SerializeToUtf8Bytes(Properties));
    }
}
