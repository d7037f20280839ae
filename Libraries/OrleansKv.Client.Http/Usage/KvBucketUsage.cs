using System.Text.Json.Serialization;

namespace OrleansKv.Client;

/// <summary>What a bucket holds. Each key counts once, however many replicas it has.</summary>
public sealed class KvBucketUsage
{
    /// <summary>The bucket's name.</summary>
    public required string Bucket { get; init; }

    /// <summary>The keys that have a value. Expired ones count until they are reaped.</summary>
    public long Keys { get; init; }

    /// <summary>The size of one copy of their records: names, values and metadata.</summary>
    public long Bytes { get; init; }

    /// <summary>The <see cref="Bytes"/> from which writes are refused; null for no limit.</summary>
    [JsonPropertyName("quota")]
    public long? QuotaBytes { get; init; }

    /// <summary>True if no replica could count some key ranges. The bucket may then hold more.</summary>
    [JsonPropertyName("partial")]
    public bool IsPartial { get; init; }
}
