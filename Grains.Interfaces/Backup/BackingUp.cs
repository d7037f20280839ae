using OrleansKv.Access;

namespace OrleansKv.Backup;

/// <summary>Reads the cluster for a backup. A stateless worker, of any key, so a backup can go on through any other node.</summary>
[Alias("kv.IBackupGrain")]
internal interface IBackupGrain : IGrainWithIntegerKey
{
    [Alias("Describe"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<BackupSourceReply> DescribeAsync();

    [Alias("Read"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<BackupPage> ReadAsync(BackupCursor cursor);

    /// <summary>Records in the catalog when a complete backup began, in Unix milliseconds.</summary>
    [Alias("Complete"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RequestError?> CompleteAsync(string cluster, long began);

    [Alias("Follow"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<HistoryReply> FollowAsync(HistoryRequest request);
}

/// <summary>A replica, as a backup reads it.</summary>
[Alias("kv.IReplicaBackupGrain"), DefaultGrainType("keyrange")]
internal interface IReplicaBackupGrain : IGrainWithStringKey
{
    /// <summary>The first records between two key hashes, both included: of one bucket, or of all.</summary>
    [Alias("ReadHashes")]
    ValueTask<HeldRecords> ReadHashesAsync(long ringVersion, ulong first, ulong last, string? bucket);

    /// <summary>The first records of keys in the order of their hashes, up to a hash, with their intents: now, or at a cut.</summary>
    [Alias("ReadChanged")]
    ValueTask<HeldRecords> ReadChangedAsync(long ringVersion, ImmutableArray<ObjectKey> keys, ulong last, Guid? cut);
}

/// <summary>What a backup needs beside the records.</summary>
/// <param name="Name">The cluster's name.</param>
/// <param name="Now">The cluster's time.</param>
/// <param name="KeyRanges">The number of key ranges.</param>
/// <param name="Catalog">A snapshot. It has no links, because they hold other clusters' access keys.</param>
/// <param name="Defaults">The default bucket properties, in their stored form.</param>
/// <param name="Gaps">Why the catalog may be out of date.</param>
[GenerateSerializer, Immutable, Alias("kv.BackupSource")]
internal sealed record BackupSource(
    [property: Id(0)] string Name, [property: Id(1)] DateTimeOffset Now, [property: Id(2)] int KeyRanges,
    [property: Id(3)] CatalogRecord Catalog, [property: Id(4)] string Defaults, [property: Id(5)] ImmutableArray<string> Gaps);

[GenerateSerializer, Immutable, Alias("kv.BackupSourceReply")]
internal sealed record BackupSourceReply([property: Id(0)] RequestError? Error, [property: Id(1)] BackupSource? Source = null);

/// <summary>Where a page begins. It names no node, so it survives restarts and ring changes.</summary>
/// <param name="Cluster">The cluster's identity.</param>
/// <param name="Catalog">The catalog's version when the backup began.</param>
/// <param name="Range">The key range.</param>
/// <param name="From">The first key hash.</param>
/// <param name="Bucket">The only bucket to read; null for all.</param>
[GenerateSerializer, Immutable, Alias("kv.BackupCursor")]
internal sealed record BackupCursor(
    [property: Id(0)] string Cluster, [property: Id(1)] long Catalog, [property: Id(2)] int Range, [property: Id(3)] ulong From = 0,
    [property: Id(4)] string? Bucket = null)
{
    /// <summary>The HTTP header for <see cref="Pass"/>.</summary>
    public const string PassHeader = "X-Kv-Backup-Pass";

    public const int MostKeys = 2_048;

    /// <summary>New for each walk through the ranges, so that its pages can skip empty nodes. With null, they read all.</summary>
    [Id(5)]
    public Guid? Pass { get; init; }

    /// <summary>The only keys to read, in the order of their hashes; null for all.</summary>
    [Id(6)]
    public ImmutableArray<ObjectKey>? Keys { get; init; }

    /// <summary>The cut at which to read those keys, which are linearizable; null for now.</summary>
    [Id(7)]
    public BackupCut? Cut { get; init; }
}

/// <summary>One merged copy of each key in an interval of hashes, as packed records.</summary>
[GenerateSerializer, Immutable, Alias("kv.BackupPage")]
internal sealed record BackupPage(
    [property: Id(0)] RequestError? Error, [property: Id(1)] BackupPageHead? Head, [property: Id(2)] ImmutableArray<CallBatch> Records)
{
    public static BackupPage Of(RequestError error) => new(error, null, []);
}

/// <summary>What a page covers.</summary>
/// <param name="Records">How many records it has.</param>
/// <param name="Next">The hash at which the next page begins; null at the end of the range.</param>
/// <param name="Gaps">Sentences on buckets of which too few replicas answered.</param>
/// <param name="Warnings">Sentences on writes that only absent nodes may have.</param>
/// <param name="Incomplete">The buckets that the gaps are in.</param>
[GenerateSerializer, Immutable, Alias("kv.BackupPageHead")]
internal sealed record BackupPageHead(
    [property: Id(0)] int Records, [property: Id(1)] ulong? Next, [property: Id(2)] ImmutableArray<string> Gaps,
    [property: Id(3)] ImmutableArray<string> Warnings, [property: Id(4)] ImmutableArray<string> Incomplete)
{
    /// <summary>Stands for all buckets without properties of their own.</summary>
    public const string DefaultBuckets = "$default";

    /// <summary>The linearizable keys that must be read again: their state may not be chosen, or waits for a transaction.</summary>
    [Id(5)]
    public ImmutableArray<ObjectKey>? Unsure { get; init; }

    /// <summary>Why the cut cannot be read, so that another is needed; null if it can.</summary>
    [Id(6)]
    public string? Void { get; init; }

    /// <summary>The states of transaction tables by which a page of a cut has decided its intents. Null from release 0.3.0.</summary>
    [Id(7)]
    public ImmutableArray<TableBallot>? Tables { get; init; }
}

/// <summary>Names one state of a transaction table.</summary>
[GenerateSerializer, Immutable, Alias("kv.TableBallot")]
internal sealed record TableBallot([property: Id(0)] ObjectKey Table, [property: Id(1)] long Ballot);

/// <summary>All that a replica holds from the first hash of the request up to <paramref name="Last"/>.</summary>
/// <param name="Status">Whether it could be read.</param>
/// <param name="Records">Packed records.</param>
/// <param name="Damaged">The keys that cannot be read.</param>
/// <param name="Last">The last hash that is covered.</param>
/// <param name="PlainUpTo">The largest N for which the replica has all plain writes that it acknowledged.</param>
/// <param name="VotesUpTo">The same for linearizable buckets.</param>
/// <param name="Rest">The pause that the node asks for, to spare its clients.</param>
[GenerateSerializer, Immutable, Alias("kv.HeldRecords")]
internal sealed record HeldRecords(
    [property: Id(0)] ExchangeStatus Status, [property: Id(1)] ImmutableArray<CallBatch> Records,
    [property: Id(2)] ImmutableArray<ObjectKey> Damaged, [property: Id(3)] ulong Last = 0, [property: Id(4)] int PlainUpTo = 0,
    [property: Id(5)] int VotesUpTo = 0, [property: Id(6)] TimeSpan Rest = default)
{
    /// <summary>The keys whose intents were left out of the records.</summary>
    [Id(7)]
    public ImmutableArray<ObjectKey>? Locked { get; init; }
}
