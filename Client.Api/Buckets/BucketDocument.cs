using System.Text.Json.Serialization;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Api.Buckets;

/// <summary>A bucket's properties as the API shows them.</summary>
/// <param name="N">Home replicas of each key.</param>
/// <param name="R">Replicas that a read waits for.</param>
/// <param name="W">Replicas that a write waits for.</param>
/// <param name="Conflict">What becomes of concurrent versions.</param>
/// <param name="Type">What the values are, where they merge by themselves; left out elsewhere.</param>
/// <param name="Consistency">What readers are promised.</param>
/// <param name="Ttl">How long a value lives whose put does not say; null: for ever.</param>
internal sealed record BucketDocument(
    int N,
    QuorumSize R,
    QuorumSize W,
    ConflictPolicy Conflict,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DataType? Type,
    Consistency Consistency,
    TimeSpan? Ttl)
{
    /// <summary>Whether it has a change feed. Left out if false, like the type.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Changes { get; init; }

    /// <summary>Its quota in bytes. Left out if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Quota { get; init; }

    /// <summary>Whether it evicts keys at its quota. Left out if false.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Evict { get; init; }

    /// <summary>The separator that ends a key's partition. Left out if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? PartitionBy { get; init; }

    /// <summary>The n that it is rising to. Left out unless it is.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? RaisingTo { get; init; }

    /// <summary>In the answer to a change: the properties that it changed without naming them. Left out if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Reset { get; init; }

    /// <summary>Makes the document of a bucket.</summary>
    public static BucketDocument Of(BucketProperties properties) =>
        new(properties.N, properties.R, properties.W, properties.Conflict, properties.Type, properties.Consistency, properties.Ttl)
        {
            Changes = properties.Changes,
            Quota = properties.QuotaBytes,
            Evict = properties.Evicts,
            PartitionBy = properties.PartitionBy,
            RaisingTo = properties.RaisingTo,
        };
}
