using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Coordination;
using OrleansKv.Deletions;

namespace OrleansKv.Replication;

/// <summary>The numbers are sent.</summary>
internal enum BatchKind
{
    /// <summary>Asks whether the bucket could be linked, and changes nothing.</summary>
    Check,

    /// <summary>Creates the bucket. A linearizable one becomes a copy of this link.</summary>
    Open,

    Data,
}

/// <summary>What a link sends for one bucket: this as a line of JSON, followed by records as in a restore.</summary>
internal sealed record LinkBatch(int Format, BatchKind Kind, string LinkId, string LinkName)
{
    public const int CurrentFormat = 1;

    /// <summary>The source's bucket document; null while the bucket is dropped.</summary>
    public byte[]? Properties { get; init; }

    public long PropertiesWritten { get; init; }

    /// <summary>Then a new bucket gets the target's default: a source of one node must not make it keep one replica.</summary>
    public bool HasDefaultN { get; init; }

    /// <summary>The link has the bucket already, so it must not take back a copy that it has lost.</summary>
    public bool IsLinked { get; init; }

    public string? Generation { get; init; }

    /// <inheritdoc cref="Checkpoint.TargetSince"/>
    public DateTimeOffset TargetSince { get; init; }

    public Deletion[]? Deletions { get; init; }

    [JsonIgnore]
    public List<KeyVersions>? Records { get; init; }

    public static LinkBatch Of(BatchKind kind, ClusterLink link, BucketProperties? properties) =>
        new(CurrentFormat, kind, link.Id, link.Name) { Properties = properties is null ? null : [.. BucketDocument.Write(properties)] };

    /// <summary>Null if the bytes are not a batch of this format.</summary>
    public static LinkBatch? Read(ReadOnlySpan<byte> bytes)
    {
        var end = bytes.IndexOf((byte)'\n');
        try
        {
            if (end < 0 || JsonSerializer.Deserialize(bytes[..end], LinkJson.Default.LinkBatch) is not { Format: CurrentFormat } batch)
                return null;
            var isSound = Enum.IsDefined(batch.Kind) && LinkRules.IsName(batch.LinkId) && LinkRules.IsName(batch.LinkName)
                && batch.Deletions?.Any(static each => !LinkRules.IsName(each?.Id)) != true
                && (batch.ReadProperties() is { } properties
                    ? BucketRules.Check(properties, BucketRules.MaxN, TimeSpan.MaxValue) is null
                    : batch.Kind == BatchKind.Data && end == bytes.Length - 1);
            return isSound && LooseRecords.TryRead(bytes[(end + 1)..], out var records) ? batch with { Records = records } : null;
        }
        catch (Exception exception) when (exception is JsonException or ArgumentOutOfRangeException or OverflowException)
        {
            return null;
        }
    }

    public BucketProperties? ReadProperties() => Properties is null ? null : BucketDocument.Read(Properties);

    public byte[] Write()
    {
        using var bytes = new MemoryStream();
        JsonSerializer.Serialize(bytes, this, LinkJson.Default.LinkBatch);
        bytes.WriteByte((byte)'\n');
        LooseRecords.Write(Records ?? [], bytes);
        return bytes.ToArray();
    }
}

/// <summary>The part of a problem document that a link shows.</summary>
internal sealed record LinkProblem(string? Detail);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(LinkBatch))]
[JsonSerializable(typeof(BatchReceipt))]
[JsonSerializable(typeof(LinkProblem))]
internal sealed partial class LinkJson : JsonSerializerContext;
