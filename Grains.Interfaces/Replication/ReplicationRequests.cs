using OrleansKv.Access;
using OrleansKv.Backup;

namespace OrleansKv.Replication;

/// <summary>Manages links to other clusters, and takes what those send. A stateless worker. Refusals and failures are results.</summary>
[Alias("kv.IReplicationGrain")]
internal interface IReplicationGrain : IGrainWithIntegerKey
{
    /// <summary><see cref="LinkAction.List"/> needs only the right to monitor.</summary>
    [Alias("Manage"), ResponseTimeout("00:01:30"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<LinkReply> ManageAsync(LinkRequest request);

    /// <summary>Also needs the right to write.</summary>
    [Alias("Receive"), ResponseTimeout("00:01:30"), AllowClients(AccessNeed.AdministerAndDelete)]
    ValueTask<ReceiveReply> ReceiveAsync(string bucket, BackupRecords batch);
}

[GenerateSerializer, Alias("kv.LinkAction")]
internal enum LinkAction
{
    List,
    Add,
    Update,
    Pause,
    Resume,
    Remove,

    /// <summary>The name is that of a read-only bucket, or of the link that writes such buckets.</summary>
    Promote,

    /// <summary>Compares a page of one bucket.</summary>
    Verify,
}

[GenerateSerializer, Immutable, Alias("kv.LinkRequest")]
internal sealed record LinkRequest([property: Id(0)] LinkAction Action, [property: Id(1)] string Name = "")
{
    /// <summary>An update keeps the parts that are left out.</summary>
    [Id(2)]
    public LinkTarget Target { get; init; } = new([]);

    [Id(3)]
    public ImmutableArray<string> Buckets { get; init; } = [];

    /// <summary>What only the target has may be discarded, this once.</summary>
    [Id(4)]
    public bool Overwrites { get; init; }

    [Id(5)]
    public bool Repairs { get; init; }

    [Id(6)]
    public string? After { get; init; }

    /// <summary>Clusters that parted long ago may be linked, although that can bring deleted values back.</summary>
    [Id(7)]
    public bool AllowsRevive { get; init; }
}

/// <summary>The state after a request, or why it failed.</summary>
[GenerateSerializer, Immutable, Alias("kv.LinkReply")]
internal sealed record LinkReply([property: Id(0)] RequestError? Error, [property: Id(1)] ReplicationView? View = null)
{
    [Id(2)]
    public VerifiedPage? Page { get; init; }
}

/// <summary>Replication as operators see it. It has no secret.</summary>
[GenerateSerializer, Immutable, Alias("kv.ReplicationView")]
internal sealed record ReplicationView(
    [property: Id(0)] DateTimeOffset Now,
    [property: Id(1)] ImmutableArray<LinkView> Links,
    [property: Id(2)] ImmutableArray<ReadOnlyView> ReadOnly,
    [property: Id(3)] ImmutableArray<string> Warnings);

[GenerateSerializer, Immutable, Alias("kv.LinkView")]
internal sealed record LinkView(
    [property: Id(0)] string Name,
    [property: Id(1)] ImmutableArray<string> To,
    [property: Id(2)] ImmutableArray<LinkBucketView> Buckets);

[GenerateSerializer, Immutable, Alias("kv.LinkBucketView")]
internal sealed record LinkBucketView(
    [property: Id(0)] string Bucket,
    [property: Id(1)] string State,
    [property: Id(2)] double LagSeconds,
    [property: Id(3)] DateTimeOffset? CompleteAt,
    [property: Id(4)] long Sent,
    [property: Id(5)] long Rejected,
    [property: Id(6)] string? Node,
    [property: Id(7)] string? Error);

internal static class LinkStates
{
    public const string Copying = "copying";
    public const string Following = "following";
    public const string Retrying = "retrying";
    public const string Comparing = "comparing";
    public const string Differs = "differs";
    public const string Paused = "paused";
    public const string Fenced = "fenced";
    public const string Expired = "expired";
}

[GenerateSerializer, Immutable, Alias("kv.ReadOnlyView")]
internal sealed record ReadOnlyView([property: Id(0)] string Bucket, [property: Id(1)] string Link);

[GenerateSerializer, Immutable, Alias("kv.ReceiveReply")]
internal sealed record ReceiveReply([property: Id(0)] RequestError? Error, [property: Id(1)] BatchReceipt? Receipt = null);

/// <summary>A target's answer to a batch. The records count as stored only if it names the batch's generation.</summary>
[GenerateSerializer, Immutable, Alias("kv.BatchReceipt")]
internal sealed record BatchReceipt(
    [property: Id(0)] string Instance,
    [property: Id(1)] DateTimeOffset Clock,
    [property: Id(2)] string? Generation,
    [property: Id(3)] bool Fenced = false,
    [property: Id(4)] int Rejected = 0)
{
    [Id(5)]
    public TargetReport? Report { get; init; }
}
