using System.Text.Json.Serialization;
using OrleansKv.Access;

namespace OrleansKv.Deletions;

/// <summary>Empties buckets, deletes prefixes and drops buckets. A stateless worker. Refusals and failures are results.</summary>
[Alias("kv.IDeletionGrain"), DefaultGrainType("cluster")]
internal interface IDeletionGrain : IGrainWithIntegerKey
{
    /// <summary>Returns once a majority of the nodes has stored the deletion. A repeat also deletes what was written in between.</summary>
    [Alias("Start"), AllowClients(AccessNeed.AdministerAndDelete)]
    ValueTask<DeletionsResult> StartAsync(string bucket, DeletionScope scope, string? prefix);

    /// <summary>The same for a partition, or for its keys below one.</summary>
    [Alias("Trim"), AllowClients(AccessNeed.AdministerAndDelete)]
    ValueTask<DeletionsResult> TrimAsync(string bucket, string partition, string? to);

    /// <summary>The deletions of a bucket that the cluster remembers, the oldest first.</summary>
    [Alias("List"), AllowClients(AccessNeed.AdministerBucket)]
    ValueTask<DeletionsResult> ListAsync(string bucket);
}

/// <summary>A node's part in deletions. Key: the node's name; pinned to it.</summary>
[Alias("kv.ISweepGrain")]
internal interface ISweepGrain : IGrainWithStringKey
{
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>Starts the sweep for decided deletions. Reports on them, on the unfinished ones, and on all of one bucket.</summary>
    [Alias("Sync")]
    ValueTask<SweepReport> SyncAsync(ImmutableArray<Deletion> deletions, long forgottenUpTo, string? bucket);
}

/// <summary>The numbers are stored.</summary>
[GenerateSerializer, Alias("kv.DeletionScope")]
internal enum DeletionScope
{
    /// <summary>The keys with a prefix.</summary>
    Prefix,

    /// <summary>All keys.</summary>
    Keys,

    /// <summary>All keys, and the properties.</summary>
    Bucket,
}

[GenerateSerializer, Alias("kv.DeletionState")]
internal enum DeletionState
{
    Running,

    /// <summary>All nodes that answer have finished.</summary>
    Waiting,
    Done,
}

/// <summary>A range tombstone: the versions in its scope that were written up to the cutoff are deleted. Times are Unix ms.</summary>
[GenerateSerializer, Immutable, Alias("kv.Deletion")]
internal sealed record Deletion(
    [property: Id(0)] string Id,
    [property: Id(1)] string Bucket,
    [property: Id(2)] DeletionScope Scope,
    [property: Id(3)] string? Prefix,
    [property: Id(4)] long Cutoff)
{
    /// <summary>When all nodes had swept their stores; null until then.</summary>
    [Id(5)]
    public long? FinishedAt { get; init; }

    /// <summary>When it came from another cluster; 0 for one of this cluster.</summary>
    [Id(6)]
    public long AdoptedAt { get; init; }

    /// <summary>With the prefix of a partition: its name, which is a key of the partition too.</summary>
    [Id(7), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Partition { get; init; }

    /// <summary>The first key of that partition that stays; null if none does.</summary>
    [Id(8), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? To { get; init; }

    /// <summary>Deletions are forgotten in this order. One from another cluster may come long after its cutoff.</summary>
    public long KnownSince() => Math.Max(Cutoff, AdoptedAt);
}

/// <summary>How far one node has swept its store for a deletion.</summary>
[GenerateSerializer, Immutable, Alias("kv.SweepProgress")]
internal sealed record SweepProgress([property: Id(0)] Deletion Deletion, [property: Id(1)] int Percent);

/// <summary>A node's answer about deletions.</summary>
/// <param name="Sweeps">100 percent means that the sweep is durable.</param>
/// <param name="Clock">No earlier than any timestamp that the node has made or seen since it started, in Unix milliseconds.</param>
[GenerateSerializer, Immutable, Alias("kv.SweepReport")]
internal sealed record SweepReport(
    [property: Id(0)] ImmutableArray<SweepProgress> Sweeps,
    [property: Id(1)] long Clock);

/// <summary>A deletion as clients see it. The percentage is the mean of the nodes that answer.</summary>
[GenerateSerializer, Immutable, Alias("kv.DeletionStatus")]
internal sealed record DeletionStatus(
    [property: Id(0)] string Id,
    [property: Id(1)] DeletionScope Scope,
    [property: Id(2)] string? Prefix,
    [property: Id(3)] DateTimeOffset Cutoff,
    [property: Id(4)] DeletionState State,
    [property: Id(5)] int Percent,
    [property: Id(6)] ImmutableArray<string> PendingNodes)
{
    /// <inheritdoc cref="Deletion.To"/>
    [Id(7), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? To { get; init; }
}

[GenerateSerializer, Immutable, Alias("kv.DeletionsResult")]
internal sealed record DeletionsResult([property: Id(0)] RequestError? Error, [property: Id(1)] ImmutableArray<DeletionStatus> Deletions);
