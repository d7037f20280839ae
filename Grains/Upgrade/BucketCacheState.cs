using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.Coordination;

namespace OrleansKv.Upgrade;

/// <summary>What a node keeps of bucket properties.</summary>
internal sealed record BucketCacheState
{
    /// <summary>The properties that buckets were given.</summary>
    public StoredBucket[] Buckets { get; init; } = [];

    /// <summary>True when these are all that the cluster has ever told the node.</summary>
    public bool IsAll { get; init; }

    /// <summary>Only the last release reads it, after a rollback.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AllKnowExpiry { get; init; }

    /// <summary>The access keys; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public AccessKey[]? AccessKeys { get; init; }

    /// <summary>Null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BucketReservation[]? Reservations { get; init; }

    public static BucketCacheState Of(IEnumerable<WrittenBucket> buckets, bool isAll, ImmutableArray<AccessKey> keys) => new()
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
