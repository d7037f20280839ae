using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>Flushes the index of a running store, and rebuilds it after damage. Used by the store's maintenance alone.</summary>
internal sealed class IndexUpkeep(
    IStoreDirectory directory, SegmentLog log, GroupCommit<PendingRecord> commits, RecoveredLog state, LogStoreOptions options,
    ILogger logger)
{
    /// <summary>A start replays so much log in a few seconds. Where that has many keys, the engine flushes sooner by itself.</summary>
    private const long QuickLogBytes = 128L << 20;

    private long _flushedBytes;
    private KeyIndex? _rebuilt;

    /// <summary>Flushes come further apart in a large store, since each makes a file that has to be merged.</summary>
    public bool IsFlushDue => state.Flushed.Segment < state.End.Segment
        || log.WrittenBytes - _flushedBytes >= Math.Max(options.SnapshotAfterBytes, Math.Min(log.DataBytes / 4, QuickLogBytes));

    /// <summary>
    /// Earlier releases saved their index in these files. After a rollback, a stale one would bring removed keys back.
    /// </summary>
    public static bool IsSnapshot(string name) => Segment.NumberOf(name, "index-", ".snapshot") is not null;

    /// <summary>Nothing depends on a flush but the time of the next start, so a full disk only puts it off.</summary>
    public async ValueTask FlushAsync()
    {
        try
        {
            // An index that a loss of power leaves ahead of the log has to be rebuilt.
            if (log.HasUnsynced || log.HasUnsure) await commits.AppendAsync(PendingRecord.ForSync());
            (_flushedBytes, state.Flushed) = (log.WrittenBytes, await state.Index.FlushAsync());
        }
        catch (StoreFullException exception)
        {
            logger.IndexNotFlushed(directory.Name, exception.Message);
        }
    }

    /// <summary>Fills a new index from the log. Meanwhile the damaged one refuses reads and writes, and other replicas serve them.</summary>
    public async ValueTask RebuildAsync(CancellationToken cancellationToken)
    {
        // Waits for the last batch that began before the damage was found.
        await commits.AppendAsync(PendingRecord.ForSync());
        if (_rebuilt is null) logger.IndexRefused(state.Index.Damage!.Message);
        _rebuilt ??= state.Index;
        try
        {
            var fresh = new RecoveredLog(log.StoreId, _rebuilt = await _rebuilt.RestartAsync());
            var segments = log.Sealed().Append(log.Newest!).Select(static each => new Segment(each.Number, each.File, each.Header));
            await new LogRecovery([.. segments], fresh, logger, cancellationToken).RunAsync();
            // Only a start takes the votes from a node that has lost records.
            if (fresh.HasNewDamage || fresh.Recovery.TornBytes > 0) throw new IOException("Its index and its log are both damaged.");
            await fresh.Index.RunAsync(() => fresh.Index.Change(() => fresh.Index.Position = fresh.End));
            (state.Index, state.Flushed, _rebuilt) = (fresh.Index, default, null);
            logger.IndexRebuilt(directory.Name, fresh.Recovery.Keys);
        }
        catch (IOException exception) when (exception is not StoreFullException)
        {
            logger.StoreFailed(directory.Name, exception);
            throw state.Index.Fail(commits.Fail(exception));
        }

        await FlushAsync();
    }
}
