using System.Runtime.InteropServices;
using OrleansKv.Access;
using OrleansKv.Coordination;

namespace OrleansKv.Backup;

/// <summary>Takes what a backup has. A stateless worker, of any key.</summary>
[Alias("kv.IRestoreGrain")]
public interface IRestoreGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Joins version sets with what all home replicas of their keys hold. To send them again, or other ones of the same keys in any order,
    /// does no harm. Returns why not all of them are stored everywhere; null when they are.
    /// </summary>
    [Alias("Restore"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RequestError?> RestoreAsync(BackupRecords records);
}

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
