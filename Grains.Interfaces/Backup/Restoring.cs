using System.Runtime.InteropServices;
using System.Text.Json.Serialization;
using OrleansKv.Access;

namespace OrleansKv.Backup;

/// <summary>Takes what a backup has. A stateless worker, of any key.</summary>
[Alias("kv.IRestoreGrain")]
public interface IRestoreGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Joins version sets with what the replicas of their keys hold, and keeps hints for those that are down. To send them again, or other
    /// ones of the same keys in any order, does no harm. Returns why not all of them are stored; null when they are.
    /// </summary>
    [Alias("Restore"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RequestError?> RestoreAsync(BackupRecords records);
}

/// <summary>The same grain, step by step. Every step is safe to repeat.</summary>
[Alias("kv.IRestoreStepGrain"), DefaultGrainType("restore")]
internal interface IRestoreStepGrain : IGrainWithIntegerKey
{
    [Alias("Run"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RestoreReceipt> RunAsync(RestoreStep step, BackupRecords body);
}

[GenerateSerializer, Alias("kv.RestoreStep")]
internal enum RestoreStep
{
    /// <summary>Changes nothing. The body has the properties of buckets; an empty one asks about the whole cluster.</summary>
    Check,

    /// <summary>The body has records.</summary>
    Store,

    /// <summary>The body is a JSON array of access keys.</summary>
    Access,

    /// <summary>Changes nothing. The body is that of <see cref="Replace"/>.</summary>
    Compare,

    /// <summary>The body names a bucket, and what readers are to see of some keys. Those that differ get new writes.</summary>
    Replace,

    /// <summary>The body has marks, a line each. The cluster remembers them, so that the tool can tell a rerun.</summary>
    Mark,
}

/// <summary>What a step of a restore found or did.</summary>
[GenerateSerializer, Immutable, Alias("kv.RestoreReceipt")]
internal sealed record RestoreReceipt
{
    [Id(0), JsonIgnore]
    public RequestError? Error { get; init; }

    /// <summary>Whether the cluster, or the bucket that gets another one's keys, has keys already.</summary>
    [Id(1)]
    public bool HasKeys { get; init; }

    /// <summary>The buckets whose properties stay, so that those of the backup must not be sent.</summary>
    [Id(2)]
    public ImmutableArray<string> Kept { get; init; } = [];

    /// <summary>How many records have a value that lost to a newer version.</summary>
    [Id(3)]
    public int Superseded { get; init; }

    [Id(4)]
    public ImmutableArray<RefusedRecords> Refused { get; init; } = [];

    /// <summary>Sentences for the operator.</summary>
    [Id(5)]
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>How many keys were already as a comparison or a replacement names them. Cells of data types are not counted.</summary>
    [Id(6)]
    public int Same { get; init; }

    /// <summary>From a check of the whole cluster: the marks of earlier restores. Null if the cluster cannot remember any.</summary>
    [Id(7), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<string>? Marks { get; init; }
}

/// <summary>A bucket whose records were left out, while the others were stored.</summary>
[GenerateSerializer, Immutable, Alias("kv.RefusedRecords")]
internal sealed record RefusedRecords([property: Id(0)] string Bucket, [property: Id(1)] string Reason);

/// <summary>A part of a backup.</summary>
/// <param name="Value">
/// Records of version sets, as in a log store's segment, but with 0 for the store's id and their place among these bytes for their position.
/// </param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.BackupRecords")]
public sealed record BackupRecords(ImmutableArray<byte> Value)
{
    /// <summary>What is sent: Orleans writes an array of bytes in one piece, and an immutable one byte by byte.</summary>
    [Id(0)]
    private readonly byte[]? _bytes = ImmutableCollectionsMarshal.AsArray(Value);

    /// <summary>The bytes.</summary>
    public ImmutableArray<byte> Value => ImmutableCollectionsMarshal.AsImmutableArray(_bytes);
}
