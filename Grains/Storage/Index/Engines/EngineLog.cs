namespace OrleansKv.Storage.Index.Engines;

/// <summary>Log messages of the index's engines: event ids 1235 to 1249.</summary>
internal static partial class EngineLog
{
    [LoggerMessage(1235, LogLevel.Warning, "RocksDB does not load, so the index is kept in memory and rebuilt at each start: {Reason}")]
    public static partial void RocksDbNotLoaded(this ILogger logger, string reason);

    [LoggerMessage(1236, LogLevel.Warning, "The index in {Directory} cannot be opened and is discarded: {Reason}")]
    public static partial void IndexFilesDiscarded(this ILogger logger, string directory, string reason);

    [LoggerMessage(1237, LogLevel.Warning, "No temporary directory can be made, so the index is kept in memory: {Reason}")]
    public static partial void ScratchIndexInMemory(this ILogger logger, string reason);
}
