using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>Flushes the index of a running store, and rebuilds it after damage. Used by the store's maintenance alone.</summary>
internal sealed class IndexUpkeep(
    IStoreDirectory directory, SegmentLog log, GroupCommit<PendingRecord> commits, RecoveredLog state, LogStoreOptions options,
    ILogger logger)
{
    /// <summary>A start replays so many <see cref="RecoveredLog.ColdChanges"/> in about two seconds.</summary>
    internal const int QuickColdChanges = 40_000;

    /// <summary>A start replays so much log in a few seconds. Where that has many keys, the engine flushes sooner by itself.</summary>
    private const long QuickLogBytes = 128L << 20;

    private long _flushedBytes, _flushedChanges;
    private bool _isPutOff;
    private KeyIndex? _rebuilt;

    /// <summary>Flushes come further apart in a large store, since each makes a file that has to be merged.</summary>
    public bool IsFlushDue => _isPutOff || IsReplaySlow || state.Flushed.Segment < state.End.Segment
        || log.WrittenBytes - _flushedBytes >= Math.Max(options.SnapshotAfterBytes, Math.Min(log.DataBytes / 4, QuickLogBytes));

    /// <summary>A reason to flush that cannot wait until a segment is compacted, since each copy adds to it.</summary>
    public bool IsReplaySlow => !_isPutOff && state.ColdChanges - _flushedChanges >= QuickColdChanges;

    /// <summary>
    /// Releases up to 0.2.63030438 saved their index in these files. After a rollback, a stale one would bring removed keys back.
    /// </summary>
    public static bool IsSnapshot(string name) => Segment.NumberOf(name, "index-", ".snapshot") is not null;

    /// <summary>Nothing depends on a flush but the time of the next start, so a full disk only puts it off.</summary>
    public async ValueTask FlushAsync(bool isLogClosed = false)
    {
        try
        {
            // The index must not know more than the log, of records or of damage. This costs nothing if the log is up to date.
            if (!isLogClosed) await commits.AppendAsync(PendingRecord.ForSync());
            (_flushedBytes, _flushedChanges, state.Flushed, _isPutOff) =
                (log.WrittenBytes, state.ColdChanges, await state.Index.FlushAsync(), false);
        }
        catch (StoreFullException exception)
        {
            if (!_isPutOff) logger.IndexNotFlushed(directory.Name, exception.Message);
            _isPutOff = true;
        }
    }

    /// <summary>Fills a new index from the log. Meanwhile the damaged one refuses reads and writes, and other replicas serve them.</summary>
    public async ValueTask RebuildAsync(CancellationToken cancellationToken)
    {
        try
        {
            await commits.AppendAsync(PendingRecord.ForSync());
        }
        catch (IOException exception) when (exception is StoreFullException or StoreUnavailableException)
        {
            // A refusal shows as well that the last batch has ended which began before the damage was found.
        }

        if (_rebuilt is null) logger.IndexRefused(state.Index.Damage!.Message);
        _rebuilt ??= state.Index;
        try
        {
            // A change that ran out of memory or file handles has spoiled only the buffer.
            _rebuilt = await _rebuilt.RestartAsync(
                keepsRows: _rebuilt.Damage?.InnerException is OutOfMemoryException or StoreUnavailableException);
            var fresh = new RecoveredLog(log.StoreId, _rebuilt);
            var segments = log.Sealed().Append(log.Newest).OfType<Segment>()
                .Select(static each => new Segment(each.Number, each.File, each.Header));
            await new LogRecovery([.. segments], fresh, logger, cancellationToken).RunAsync();
            // Only a start takes the votes from a node that has lost records.
            if (fresh.HasNewDamage || fresh.Recovery.TornBytes > 0) throw new IOException("Its index and its log are both damaged.");
            await fresh.Index.RunAsync(() => fresh.Index.Change(() => fresh.Index.Position = fresh.End));
            (state.Index, state.Flushed, _rebuilt) = (fresh.Index, default, null);
            logger.IndexRebuilt(directory.Name, fresh.Recovery.Keys);
        }
        catch (Exception exception) when (exception is not (StoreFullException or OperationCanceledException))
        {
            logger.StoreFailed(directory.Name, exception);
            throw state.Index.Fail(commits.Fail(exception));
        }

        await FlushAsync();
    }
}
