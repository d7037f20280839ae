using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Deletions;
using OrleansKv.Replication;
using OrleansKv.Storage.Log;

namespace OrleansKv.Services.Replication;

/// <summary>The numbers are sent.</summary>
internal enum BatchKind
{
    /// <summary>Asks whether the bucket could be linked, and changes nothing.</summary>
    Check,

    /// <summary>Creates the bucket. A linearizable one becomes a copy of this link.</summary>
    Open,

    Data,

    /// <summary>Asks for digests, and changes nothing.</summary>
    Digests,

    /// <summary>Asks the target to send some keys again, if it has a link to the source.</summary>
    SendBack,
}

/// <summary>What a link sends for one bucket: this as a line of JSON, followed by records as in a restore.</summary>
internal sealed record LinkBatch(int Format, BatchKind Kind, string LinkId, string LinkName)
{
    public const int CurrentFormat = 1;

    /// <summary>The same layout. An earlier release refuses it: that would take heads for keys, and a trim for a whole prefix.</summary>
    private const int FormatWithPartitions = 2;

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

    /// <summary>Changes when the source may have lost writes. Null below feature level 2, which has none of the members below.</summary>
    public string? History { get; init; }

    /// <summary>The ids of all the bucket's deletions that the source remembers.</summary>
    public string[]? KnownDeletions { get; init; }

    /// <inheritdoc cref="Checkpoint.SharedUpTo"/>
    public long SharedUpTo { get; init; }

    /// <inheritdoc cref="LinkRequest.Overwrites"/>
    public bool Overwrites { get; init; }

    /// <summary>The source has gone through the whole linearizable copy, and no conflict is left.</summary>
    public bool IsCompared { get; init; }

    /// <summary>For each record, the target's <see cref="ValueDigest.Version"/> that it replaces even if that is later.</summary>
    public long[]? Replaces { get; init; }

    public DigestQuery? Query { get; init; }

    [JsonIgnore]
    public List<KeyVersions>? Records { get; init; }

    public static LinkBatch Of(BatchKind kind, ClusterLink link, BucketProperties? properties) =>
        new(properties?.PartitionBy is null ? CurrentFormat : FormatWithPartitions, kind, link.Id, link.Name)
        {
            Properties = properties is null ? null : [.. BucketDocument.Write(properties)],
        };

    /// <summary>A target that knows no partitions would take a trim for the deletion of its whole prefix.</summary>
    public LinkBatch With(Deletion[] deletions) => this with
    {
        Format = Array.Exists(deletions, static each => each.Partition is not null) ? FormatWithPartitions : Format,
        Deletions = deletions,
    };

    /// <summary>A target that knows no large collections would take their heads and pages for values.</summary>
    public LinkBatch With(List<KeyVersions> records) => this with
    {
        Format = records.Exists(static each => PartitionNames.IsPage(each.Key.Key) || PageNames.HeadIn(each.Set) is not null)
            ? FormatWithPartitions
            : Format,
        Records = records,
    };

    /// <summary>Null if the bytes are not a batch of this format.</summary>
    public static LinkBatch? Read(ReadOnlySpan<byte> bytes)
    {
        var end = bytes.IndexOf((byte)'\n');
        try
        {
            if (end < 0 || JsonSerializer.Deserialize(bytes[..end], LinkJson.Default.LinkBatch)
                is not { Format: CurrentFormat or FormatWithPartitions } batch)
                return null;
            var isSound = Enum.IsDefined(batch.Kind) && LinkRules.IsName(batch.LinkId) && LinkRules.IsName(batch.LinkName)
                && LinkRules.IsName(batch.History ?? "0") && batch.Query?.IsSound() != false
                && batch.Deletions?.Any(static each => !LinkRules.IsName(each?.Id)) != true
                && (batch.ReadProperties() is { } properties
                    ? BucketRules.Check(properties, BucketRules.MaxN, TimeSpan.MaxValue) is null
                    : batch.Kind == BatchKind.Data && end == bytes.Length - 1);
            return isSound && LooseRecords.TryRead(bytes[(end + 1)..], out var records)
                && (batch.Replaces is null || (batch.Replaces.Length == records.Count && records.TrueForAll(HasName)))
                ? batch with { Records = records }
                : null;
        }
        catch (Exception exception) when (exception is JsonException or ArgumentOutOfRangeException or OverflowException)
        {
            return null;
        }

        static bool HasName(KeyVersions record) => DigestQuery.IsName(record.Key.Key);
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

/// <summary>Names keys, or a part of a slice. Values expire as of its time.</summary>
internal sealed record DigestQuery(DateTimeOffset At)
{
    /// <summary>The answer may have only the first ones.</summary>
    public string[]? Keys { get; init; }

    public SlicePlace? From { get; init; }

    /// <summary>The last name; null for the slice's end.</summary>
    public string? UpTo { get; init; }

    /// <summary>Of the source's digests. A target that has the same sends none.</summary>
    public ulong? Sum { get; init; }

    /// <summary>A cell's name is longer than its key.</summary>
    public static bool IsName(string? key) => key is { Length: > 0 and <= 2 * RequestRules.MaxKeyBytes };

    public bool IsSound() => Keys is null
        ? From is not null && IsName(From.After ?? "0")
        : Keys.Length <= BucketDigests.PageKeys && Keys.All(IsName);

    /// <summary>An answer must lead further, or the source would ask for ever.</summary>
    public bool IsAnsweredBy(DigestPage? page)
    {
        if (page is null) return Sum is not null;
        if (page.Keys.IsDefault || !page.Keys.All(static each => IsName(each?.Key))) return false;
        if (Keys is not null) return page.Keys.Select(static each => each.Key).SequenceEqual(Keys.Take(Math.Max(1, page.Keys.Length)));
        return page.UpTo is null ? UpTo is null : DigestRules.IsUpTo(page.UpTo, UpTo) && string.CompareOrdinal(page.UpTo, From!.After) > 0;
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
