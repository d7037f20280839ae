using System.Text.Json.Serialization;
using OrleansKv.Access;

namespace OrleansKv.Replication;

/// <summary>A node's part in replication between clusters. Key: the node's name; pinned to it.</summary>
[Alias("kv.IReplicatorGrain")]
internal interface IReplicatorGrain : IGrainWithStringKey
{
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>Takes over checkpoints, and returns all that the node knows.</summary>
    [Alias("Sync")]
    ValueTask<ReplicatorReport> SyncAsync(ReplicationState news);

    [Alias("Advance")]
    ValueTask AdvanceAsync(ImmutableArray<Checkpoint> checkpoints);

    /// <summary>The keys of which the node holds any record, as a home replica or not.</summary>
    [Alias("FindHeld")]
    ValueTask<ImmutableArray<ObjectKey>> FindHeldAsync(ImmutableArray<ObjectKey> keys);

    /// <summary>Whether the node holds a value of a linearizable bucket.</summary>
    [Alias("HasValues")]
    ValueTask<bool> HasValuesAsync(string bucket);
}

/// <summary>What a node knows, its clock, and a random name of its process.</summary>
[GenerateSerializer, Immutable, Alias("kv.ReplicatorReport")]
internal sealed record ReplicatorReport(
    [property: Id(0)] ReplicationState State, [property: Id(1)] DateTimeOffset Clock, [property: Id(2)] string Instance)
{
    /// <summary>The node runs on a copy of a store, and does not know yet whether the whole cluster is a clone.</summary>
    [Id(3)]
    public bool IsCopy { get; init; }

    /// <summary>The node's store is new, so it does not show that the cluster is the original.</summary>
    [Id(4)]
    public bool IsNew { get; init; }
}

/// <summary>The links and copies of the catalog, and the latest checkpoints that a node knows.</summary>
[GenerateSerializer, Immutable, Alias("kv.ReplicationState")]
internal sealed record ReplicationState
{
    public static ReplicationState Empty { get; } = new();

    [Id(0)]
    public ImmutableArray<ClusterLink> Links { get; init; } = [];

    [Id(1)]
    public ImmutableArray<Checkpoint> Checkpoints { get; init; } = [];

    [Id(2)]
    public ImmutableArray<BucketCopy> Copies { get; init; } = [];

    /// <summary>Only in news: idle senders are to check their targets now.</summary>
    [Id(3)]
    public bool AsksForChecks { get; init; }
}

/// <summary>How to reach another cluster. The authority is a text in PEM.</summary>
[GenerateSerializer, Immutable, Alias("kv.LinkTarget")]
internal sealed record LinkTarget(
    [property: Id(0)] ImmutableArray<string> Urls,
    [property: Id(1)] PresentedKey? Key = null,
    [property: Id(2)] string? Authority = null,
    [property: Id(3)] bool AllowsHttp = false);

/// <summary>Sends buckets to another cluster. A removed link has no target and no buckets.</summary>
[GenerateSerializer, Immutable, Alias("kv.ClusterLink")]
internal sealed record ClusterLink(
    [property: Id(0)] string Name,
    [property: Id(1)] string Id,
    [property: Id(2)] long Version,
    [property: Id(3)] LinkTarget? Target,
    [property: Id(4)] ImmutableArray<string> Buckets)
{
    [Id(5)]
    public bool IsPaused { get; init; }

    /// <summary>It was paused because it was found in a copy of a store.</summary>
    [Id(6)]
    public bool IsRestored { get; init; }
}

/// <summary>How far a link has sent one bucket. Any node may go on from any checkpoint.</summary>
/// <param name="LinkId">The link's id.</param>
/// <param name="Bucket">The bucket.</param>
/// <param name="Since">When the bucket was linked, or its target replaced. Earlier range deletions are not sent.</param>
/// <param name="TargetSince">When the bucket was linked, by the target's clock.</param>
[GenerateSerializer, Immutable, Alias("kv.Checkpoint")]
internal sealed record Checkpoint(
    [property: Id(0)] string LinkId,
    [property: Id(1)] string Bucket,
    [property: Id(2)] DateTimeOffset Since,
    [property: Id(3)] DateTimeOffset TargetSince)
{
    /// <summary>The target has all earlier changes of the nodes that answer.</summary>
    [Id(4)]
    public DateTimeOffset UpTo { get; init; }

    /// <summary>The target has all earlier changes of all nodes.</summary>
    [Id(5)]
    public DateTimeOffset? CompleteAt { get; init; }

    [Id(6)]
    public DateTimeOffset MadeAt { get; init; }

    [Id(7)]
    public string? Node { get; init; }

    [Id(8)]
    public string? Cursor { get; init; }

    /// <summary>The <see cref="BucketCopy.Generation"/> that the cursor is for.</summary>
    [Id(9)]
    public string? Generation { get; init; }

    /// <summary>False during a full copy.</summary>
    [Id(10)]
    public bool IsFollowing { get; init; }

    [Id(11)]
    public bool IsFenced { get; init; }

    [Id(12)]
    public ImmutableArray<SentDeletion> Deletions { get; init; } = [];

    /// <summary>Failed attempts in a row.</summary>
    [Id(13)]
    public int Failures { get; init; }

    [Id(14)]
    public string? Error { get; init; }

    /// <summary>How often the work was passed to the next node.</summary>
    [Id(15)]
    public int Turn { get; init; }

    [Id(16)]
    public long Sent { get; init; }

    [Id(17)]
    public long Rejected { get; init; }

    /// <summary>The version of the link with which the target last answered.</summary>
    [Id(18)]
    public long LinkVersion { get; init; }

    /// <summary>When the last batch was sent whose receipt showed no loss at the target.</summary>
    [Id(19)]
    public DateTimeOffset AnsweredAt { get; init; }

    /// <summary>The target's deletions up to this time took nothing that the link still owes it.</summary>
    [Id(20)]
    public long SharedUpTo { get; init; }

    /// <summary>See <see cref="TargetReport.History"/>.</summary>
    [Id(21)]
    public string? TargetHistory { get; init; }

    /// <summary>One of the <see cref="LinkStates"/>, while the target's data holds the link up.</summary>
    [Id(22)]
    public string? Hold { get; init; }

    [Id(23)]
    public string? Reason { get; init; }

    /// <summary>Whether <see cref="Since"/> was moved past deletions, for a replaced target.</summary>
    [Id(24)]
    public bool HasWithheld { get; init; }

    /// <summary>The sender's setting, so that all nodes agree on when the link expires. Null if stored by a release before 0.3.0.</summary>
    [Id(25)]
    public TimeSpan? MaxLag { get; init; }
}

[GenerateSerializer, Immutable, Alias("kv.SentDeletion")]
internal sealed record SentDeletion([property: Id(0)] string Id, [property: Id(1)] DateTimeOffset At);

/// <summary>A bucket that other clusters send to. Sources copy all again when its generation changes.</summary>
[GenerateSerializer, Immutable, Alias("kv.BucketCopy")]
internal sealed record BucketCopy([property: Id(0)] string Bucket, [property: Id(1)] long Version, [property: Id(2)] string Generation)
{
    /// <summary>The one link that may write a linearizable bucket, which is read-only for clients meanwhile.</summary>
    [Id(3)]
    public string? LinkId { get; init; }

    [Id(4)]
    public string? LinkName { get; init; }

    /// <summary>When a linearizable bucket became a copy, or was promoted. Null for other buckets.</summary>
    [Id(5)]
    public DateTimeOffset? Since { get; init; }

    /// <summary>When the bucket's last forgotten deletion became known. A source that has not shared it copies all again.</summary>
    [Id(6)]
    public long ForgottenUpTo { get; init; }

    /// <summary>The source's history that a linearizable copy follows; null if that is not known.</summary>
    [Id(7)]
    public string? History { get; init; }

    /// <summary>The comparison that a linearizable copy awaits.</summary>
    [Id(8)]
    public CopyState State { get; init; }

    /// <summary>Changes when revisions are overwritten. To the next cluster of a chain, that is another history.</summary>
    [Id(9)]
    public string? Branch { get; init; }

    /// <summary>The bucket's last link from here that has ended, until the two clusters are linked again.</summary>
    [Id(10), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Parting? Parted { get; init; }
}

/// <summary>The end of a link.</summary>
/// <param name="History">The <see cref="TargetReport.History"/> of its target.</param>
/// <param name="At">The target had all earlier changes.</param>
[GenerateSerializer, Immutable, Alias("kv.Parting")]
internal sealed record Parting([property: Id(0)] string History, [property: Id(1)] DateTimeOffset At);
