namespace OrleansKv.Replicas;

/// <summary>Log messages of replicas: event ids 1100 to 1199, 1602, 1603 and 1850 to 1899.</summary>
internal static partial class ReplicaLog
{
    [LoggerMessage(1100, LogLevel.Error, "Replica {Replica}: content arrived that does not match its checksum; refused")]
    public static partial void ContentDamagedOnArrival(this ILogger logger, KeyRangeId replica);

    [LoggerMessage(1101, LogLevel.Error, "Replica {Replica}: stored content does not match its checksum; it is not served and counts as missing")]
    public static partial void StoredContentDamaged(this ILogger logger, KeyRangeId replica);

    [LoggerMessage(1104, LogLevel.Error, "Replica {Replica}: others know of writes that it once made and does not remember; its store seems to be an older copy. New epoch {Epoch:x}")]
    public static partial void OlderThanKnown(this ILogger logger, KeyRangeId replica, ulong epoch);

    [LoggerMessage(1102, LogLevel.Warning, "Replica {Replica}: a write was refused: {Reason}")]
    public static partial void StoreOverloaded(this ILogger logger, KeyRangeId replica, string reason);

    [LoggerMessage(1103, LogLevel.Error, "Replica {Replica}: the store did not take a write")]
    public static partial void NotStored(this ILogger logger, KeyRangeId replica, Exception exception);

    [LoggerMessage(
        1110, LogLevel.Warning,
        "This node uses {UsedMiB} of {LimitMiB} MiB of memory and refuses new keys. Add memory or nodes, or delete keys")]
    public static partial void MemoryFull(this ILogger logger, long usedMiB, long limitMiB);

    [LoggerMessage(1111, LogLevel.Information, "This node uses {UsedMiB} of {LimitMiB} MiB of memory and takes new keys again")]
    public static partial void MemoryFreed(this ILogger logger, long usedMiB, long limitMiB);

    [LoggerMessage(1602, LogLevel.Error, "Replica {Replica}: its Merkle tree differed from the store in {Keys} keys, and was rebuilt")]
    public static partial void TreeRebuilt(this ILogger logger, KeyRangeId replica, int keys);

    [LoggerMessage(1603, LogLevel.Error, "Replica {Replica}: the store could not be read for an exchange: {Reason}")]
    public static partial void StoreNotRead(this ILogger logger, KeyRangeId replica, string reason);

    [LoggerMessage(1850, LogLevel.Warning, "The merge {Merge} has failed: {Reason}; the values are kept as siblings")]
    public static partial void MergeFailed(this ILogger logger, string merge, string reason);

    [LoggerMessage(1851, LogLevel.Error, "A part of a value of a data type cannot be read: {Reason}; it is not changed")]
    public static partial void CellNotReadable(this ILogger logger, string reason);
}
