using OrleansKv.Storage.Log;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Storage;

/// <summary>
/// Log messages of stores: event ids 1200 to 1249 of the log, 1250 to 1299 of PostgreSQL, 1300 to 1399 of the node that has the store.
/// Never a connection string, a key or a value.
/// </summary>
internal static partial class StoreLog
{
    [LoggerMessage(1200, LogLevel.Information, "Store {Directory} opened, epoch {Epoch:x}: {Recovery}")]
    public static partial void StoreOpened(this ILogger logger, string directory, ulong epoch, LogStoreRecovery recovery);

    [LoggerMessage(1201, LogLevel.Error, "Segment {Segment}: {Extents} stretches, {Bytes} bytes in all, are damaged; they are skipped and count as missing")]
    public static partial void SegmentDamaged(this ILogger logger, string segment, int extents, long bytes);

    [LoggerMessage(1202, LogLevel.Warning, "Segment {Segment}: {Bytes} bytes of unfinished records at the end of the log were dropped")]
    public static partial void TornRecordsDropped(this ILogger logger, string segment, long bytes);

    [LoggerMessage(1203, LogLevel.Warning, "Segment {Segment}: {Copies} of the two copies of its header are damaged")]
    public static partial void HeaderDamaged(this ILogger logger, string segment, int copies);

    [LoggerMessage(1204, LogLevel.Error, "Segment {Segment} is not there although later ones are; its records count as missing")]
    public static partial void SegmentMissing(this ILogger logger, string segment);

    [LoggerMessage(1205, LogLevel.Error, "Segment {Segment} is shorter than it was made; records that stood at its end are lost")]
    public static partial void SegmentCutShort(this ILogger logger, string segment);

    [LoggerMessage(1206, LogLevel.Error, "Key range {Range}: the record at byte {Offset} of segment {Segment} is damaged; it is not served and counts as missing. New epoch {Epoch:x}")]
    public static partial void RecordDamaged(this ILogger logger, int range, int segment, int offset, ulong epoch, Exception? exception);

    [LoggerMessage(1207, LogLevel.Critical, "Store {Directory} has failed and takes no more writes; restart the node, which recovers from the log")]
    public static partial void StoreFailed(this ILogger logger, string directory, Exception exception);

    [LoggerMessage(1208, LogLevel.Error, "Store {Directory} has no space left; writes are refused until there is")]
    public static partial void StoreFull(this ILogger logger, string directory, Exception exception);

    [LoggerMessage(1209, LogLevel.Warning, "Segment {Segment}: the space that it does not use could not be given back")]
    public static partial void SegmentNotTrimmed(this ILogger logger, string segment, Exception exception);

    [LoggerMessage(1210, LogLevel.Warning, "Store {Directory} could not be closed in order: the next start takes it for a crash")]
    public static partial void NotClosedInOrder(this ILogger logger, string directory, Exception exception);

    [LoggerMessage(1211, LogLevel.Warning, "Segment {Segment} was removed from the log, but its file could not be deleted; the next start tries again")]
    public static partial void SegmentNotDeleted(this ILogger logger, string segment, Exception exception);

    [LoggerMessage(1212, LogLevel.Debug, "Store {Directory}: removed {Segments} segments without live records, {Bytes} bytes")]
    public static partial void SegmentsRemoved(this ILogger logger, string directory, int segments, long bytes);

    [LoggerMessage(1213, LogLevel.Debug, "Store {Directory}: {Bytes} bytes of live records were moved out of {Segments} segments")]
    public static partial void SegmentsCompacted(this ILogger logger, string directory, int segments, long bytes);

    [LoggerMessage(1214, LogLevel.Warning, "Store {Directory}: compaction waits until there is space or the disk keeps up: {Reason}")]
    public static partial void CompactionWaits(this ILogger logger, string directory, string reason);

    [LoggerMessage(1215, LogLevel.Error, "Store {Directory}: maintenance has stopped; the store goes on without compaction until the node is restarted")]
    public static partial void MaintenanceStopped(this ILogger logger, string directory, Exception exception);

    [LoggerMessage(1216, LogLevel.Information, "Building the index: {Percent}% of {Megabytes} MiB of log, {Records} records")]
    public static partial void IndexProgress(this ILogger logger, long percent, long megabytes, long records);

    [LoggerMessage(1217, LogLevel.Debug, "Store {Directory}: the index was not flushed, so the next start may take longer: {Reason}")]
    public static partial void IndexNotFlushed(this ILogger logger, string directory, string reason);

    [LoggerMessage(1218, LogLevel.Warning, "The index cannot be used, and is rebuilt from the log. {Reason}")]
    public static partial void IndexRefused(this ILogger logger, string reason);

    [LoggerMessage(1219, LogLevel.Error, "The newest records of {Keys} keys are not where the index has them; the keys read as damaged")]
    public static partial void IndexedRecordsMissing(this ILogger logger, long keys);

    [LoggerMessage(1220, LogLevel.Information, "Store {Directory}: the index is rebuilt, with {Keys} keys")]
    public static partial void IndexRebuilt(this ILogger logger, string directory, long keys);

    [LoggerMessage(1221, LogLevel.Warning, "Key range {Range}: the record at byte {Offset} of segment {Segment} is damaged; its value is in memory still, and nothing is lost")]
    public static partial void RecordMadeAgain(this ILogger logger, int range, int segment, int offset);

    [LoggerMessage(1222, LogLevel.Warning, "Segment {Segment} could not be zero-filled ahead of its records: syncs take longer")]
    public static partial void SegmentNotPrepared(this ILogger logger, string segment, Exception exception);

    [LoggerMessage(1223, LogLevel.Warning, "Segment {Segment} is damaged at byte {Offset}, where it has no live record; nothing is lost")]
    public static partial void DeadBytesDamaged(this ILogger logger, string segment, int offset);

    [LoggerMessage(1250, LogLevel.Information, "Store {Schema} opened, epoch {Epoch:x}")]
    public static partial void PostgresStoreOpened(this ILogger logger, string schema, ulong epoch);

    [LoggerMessage(1251, LogLevel.Warning, "Store {Schema} has a new epoch {Epoch:x}: {Reason}")]
    public static partial void EpochBegun(this ILogger logger, string schema, ulong epoch, string reason);

    [LoggerMessage(1252, LogLevel.Warning, "Store {Schema}: its server has fsync off, so that a crash of the server may lose or damage what was acknowledged")]
    public static partial void ServerDoesNotSync(this ILogger logger, string schema);

    [LoggerMessage(1253, LogLevel.Warning, "Store {Schema}: attempt {Attempt} of a write failed ({Fault})")]
    public static partial void WriteAttemptFailed(this ILogger logger, string schema, int attempt, PostgresFault fault, Exception exception);

    [LoggerMessage(1254, LogLevel.Error, "Store {Schema}: the database did not take a write in time; later ones are tried again")]
    public static partial void DatabaseUnavailable(this ILogger logger, string schema, Exception exception);

    [LoggerMessage(1255, LogLevel.Critical, "Store {Schema} has failed and does nothing more; restart the node")]
    public static partial void PostgresStoreFailed(this ILogger logger, string schema, Exception exception);

    [LoggerMessage(1256, LogLevel.Error, "Store {Schema}: the server has no space left; writes are refused until there is")]
    public static partial void ServerFull(this ILogger logger, string schema, Exception exception);

    [LoggerMessage(1257, LogLevel.Error, "Store {Schema}, key range {Range}: a damaged record is not served and counts as missing. New epoch {Epoch:x}")]
    public static partial void PostgresRecordDamaged(this ILogger logger, string schema, int range, ulong epoch, Exception? exception);

    [LoggerMessage(1258, LogLevel.Information, "Store {Schema} has its connection to the database again")]
    public static partial void Reconnected(this ILogger logger, string schema);

    [LoggerMessage(1259, LogLevel.Warning, "Store {Schema} could not be closed in order")]
    public static partial void PostgresNotClosedInOrder(this ILogger logger, string schema, Exception exception);

    [LoggerMessage(1300, LogLevel.Critical, "Node {Node} stops serving because its store has failed: {Reason}")]
    public static partial void NodeEnds(this ILogger logger, string node, string reason);

    [LoggerMessage(1301, LogLevel.Error, "The state '{State}' that the node has kept is damaged: {Reason}; a new one begins")]
    public static partial void StateDamaged(this ILogger logger, string state, string reason);

    [LoggerMessage(1302, LogLevel.Warning, "The state '{State}' could not be read from the node's store, or kept in it: {Reason}; it is tried again until it can")]
    public static partial void StateNotKept(this ILogger logger, string state, string reason);
}
