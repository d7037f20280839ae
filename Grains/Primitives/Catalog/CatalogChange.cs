using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.Deletions;
using OrleansKv.Replication;

namespace OrleansKv.Primitives.Catalog;

/// <summary>The entries that one change replaces. The names of the properties are stored.</summary>
internal sealed record CatalogChange
{
    private static readonly JsonSerializerOptions Json =
        new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault, Converters = { new BucketDocument.Converter() } };

    public int? Level { get; init; }

    public BucketEntry[] Buckets { get; init; } = [];

    public AccessKey[] Keys { get; init; } = [];

    /// <summary>The ids of keys that expired long ago.</summary>
    public string[] ForgottenKeys { get; init; } = [];

    public MemberEntry[] Members { get; init; } = [];

    public Deletion[] Deletions { get; init; } = [];

    /// <inheritdoc cref="DeletionTable.ForgottenUpTo"/>
    public long ForgottenUpTo { get; init; }

    public LinkEntry[] Links { get; init; } = [];

    public BucketCopy[] Copies { get; init; } = [];

    /// <inheritdoc cref="CatalogState.Branch"/>
    public string? Branch { get; init; }

    /// <inheritdoc cref="CatalogState.LastBackup"/>
    public long LastBackup { get; init; }

    /// <inheritdoc cref="CatalogState.HistoryUntil"/>
    public long HistoryUntil { get; init; }

    /// <inheritdoc cref="CatalogState.Restores"/>
    public string[]? Restores { get; init; }

    public static string Write(params IEnumerable<CatalogChange> changes) => JsonSerializer.Serialize(changes.ToArray(), Json);

    public static CatalogChange[] Read(CatalogRecord record) => JsonSerializer.Deserialize<CatalogChange[]>(record.Changes, Json)!;

    /// <summary>The feature level that a record sets; 0 if it sets none.</summary>
    public static int LevelSetBy(CatalogRecord? record) => record is null ? 0 : Read(record).Max(static change => change.Level) ?? 0;
}

/// <summary>A bucket in the catalog. An entry without properties and reservation is removed, unless it was partitioned.</summary>
/// <param name="Name">The bucket.</param>
/// <param name="Properties">Null for the defaults.</param>
/// <param name="Written">A hybrid timestamp. It orders the properties against drops, feeds and backups.</param>
internal sealed record BucketEntry(string Name, BucketProperties? Properties = null, long Written = 0)
{
    /// <summary>The properties of a change of kind that is under way. Replicas take no writes meanwhile.</summary>
    public BucketProperties? ReservedFor { get; init; }

    /// <inheritdoc cref="BucketProperties.DeadNodes"/>
    public string? DeadNodes { get; init; }

    /// <summary>The catalog's version of the last reservation.</summary>
    public long ReservedAt { get; init; }

    /// <summary>The catalog's version in which the bucket got its kind.</summary>
    public long KindSince { get; init; }

    /// <summary>The raise of N that is under way.</summary>
    public BucketRaise? Raise { get; init; }

    /// <summary>What the finished raises have left; null if there was none.</summary>
    public PastRaises? Raised { get; init; }

    /// <summary>Whether it has ever had a separator. A node that was away may then place its keys by another one.</summary>
    public bool WasPartitioned { get; init; }

    /// <summary>True if plain values do not belong in the bucket.</summary>
    public bool IsFenced() => Properties is { Consistency: Consistency.Linearizable } or { Type: not null };

    /// <summary>The version in which the bucket last changed its kind, or 0.</summary>
    public long KindVersion() => ReservedAt > 0 ? KindSince : 0;

    /// <summary>The same without raises: the bucket had no keys then.</summary>
    public long EmptiedAt() => Raised?.SwitchedAt == KindSince ? Raised.EmptiedAt : KindVersion();
}

/// <summary>A raise of a bucket's N. The bucket's properties have the old N, R and W until the new replicas are filled.</summary>
/// <param name="Since">The catalog's version in which it was asked for.</param>
/// <param name="From">The old N.</param>
/// <param name="To">Only its N, R and W count.</param>
/// <param name="SwitchedAt">The version in which the bucket got those; 0 before.</param>
internal sealed record BucketRaise(long Since, int From, BucketProperties To, long SwitchedAt = 0);

/// <summary>The finished raises of a bucket's N.</summary>
/// <param name="FirstN">The N before the first one.</param>
/// <param name="SwitchedAt">The catalog's version in which the bucket got its present N.</param>
/// <param name="RingVersion">The ring's version when the last one ended.</param>
/// <param name="EmptiedAt">The entry's <see cref="BucketEntry.EmptiedAt"/> at that time.</param>
internal sealed record PastRaises(int FirstN, long SwitchedAt, long RingVersion, long EmptiedAt);

/// <summary>A member's <see cref="NodeCredentials"/>, from feature level 3 on. An entry without a fingerprint is removed.</summary>
/// <param name="Node">The member.</param>
/// <param name="Fingerprint">That of the secret in its store.</param>
/// <param name="KeyId">The administrator's key in its settings; null for none.</param>
internal sealed record MemberEntry(string Node, string? Fingerprint = null, string? KeyId = null);

/// <summary>A link, and a checkpoint for each bucket to begin from. A link without a target is removed.</summary>
internal sealed record LinkEntry(ClusterLink Link, Checkpoint[] Starts);

/// <summary>What a rule makes of a request: a change, a refusal, or neither if the catalog is already as wanted.</summary>
internal readonly record struct Ruling(CatalogChange? Change, RequestError? Refusal = null)
{
    public static implicit operator Ruling(CatalogChange change) => new(change);

    public static implicit operator Ruling(RequestError refusal) => new(null, refusal);
}
