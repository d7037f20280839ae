using System.Collections.Concurrent;
using System.Text;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>
/// A node's store in a directory: an append-only log in segments, one write and one sync for all appends that wait, and an
/// index that is derived from it. What it promises and how it recovers is in <c>docs/internals/storage.md</c>.
/// </summary>
internal sealed class LogNodeStore : INodeStore, IAsyncDisposable
{
    /// <summary>So many rounds of maintenance after the last removal, the store shrinks.</summary>
    internal const int QuietRounds = 30;

    /// <summary>Syncs that nobody's write brings are no closer to each other.</summary>
    private static readonly TimeSpan LeastInterval = TimeSpan.FromMilliseconds(10);

    private readonly IStoreDirectory _directory;
    private readonly IAsyncDisposable _lock;
    private readonly RecoveredLog _recovered;
    private readonly LogStoreOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly DotEpochs _epochs;
    private readonly SegmentLog _log;
    private readonly GroupCommit<PendingRecord> _commits;
    private readonly ConcurrentDictionary<int, LogRangeStore> _ranges = new();
    private readonly Compaction _compaction;
    private readonly LogScrub _scrub;
    private readonly IOrderedIndex _engine;
    private readonly IndexUpkeep _upkeep;
    private readonly VersionSetCache _cache;
    private readonly CancellationTokenSource _stop = new();
    private Task _maintenance = Task.CompletedTask;
    private bool _isShrinkDue;
    private long _removalBytes;
    private int _roundsToShrink;
    private bool _isMaintenanceWaiting;
    private bool _lackedMemory;
    private bool _isFullLogged;
    private Actor? _refusedUnder;
    private bool _isDisposed;

    private LogNodeStore(
        IStoreDirectory directory, IAsyncDisposable directoryLock, string node, List<Segment> segments, RecoveredLog recovered,
        IOrderedIndex engine, LogStoreOptions options, TimeProvider time, Random random, ILogger logger)
    {
        (_engine, _cache) = (engine, new VersionSetCache(options.CacheBytes, isForHotKeys: true));
        (_directory, _lock, _recovered, _options, _time, _logger) = (directory, directoryLock, recovered, options, time, logger);
        _epochs = new DotEpochs(node, recovered.Epoch, recovered.Recovery.NewEpoch ? null : recovered.Mark, time, random, recovered);
        var storeId = recovered.StoreId ?? (ulong)random.NextInt64(long.MinValue, long.MaxValue);
        _log = new SegmentLog(directory, node, storeId, options, _epochs, time, logger);
        foreach (var segment in segments) _log.Add(segment);
        _commits = new GroupCommit<PendingRecord>(directory.RunAsync, WriteAsync, options, _log.Meter);
        var pace = new BandwidthLimit(() => options.CompactionBytesPerSecond, time);
        _upkeep = new IndexUpkeep(directory, _log, _commits, recovered, options, logger);
        _compaction = new Compaction(directory, _log, _commits, RangeOf, _upkeep, _epochs, recovered, options, pace, logger);
        _scrub = new LogScrub(_log, _commits, RangeOf, _epochs, recovered, _compaction, logger);
    }

    /// <summary>What opening found, and what it dropped.</summary>
    public LogStoreRecovery Recovery => _recovered.Recovery;

    /// <inheritdoc/>
    public Actor Actor => _epochs.Actor;

    /// <inheritdoc/>
    public bool MayHaveForgotten => Recovery.HasLost;

    /// <inheritdoc/>
    public bool MayHaveLostVotes => _recovered.HasNewDamage;

    /// <inheritdoc/>
    public string Origin => Segment.NameOf(_log.LastCopied);

    /// <inheritdoc/>
    public bool BeginsEpochAfterCrash => true;

    /// <inheritdoc/>
    public IReadOnlyCollection<string> Losses => _epochs.Losses;

    /// <inheritdoc/>
    public long? DataBytes => _log.DataBytes;

    /// <summary>Why the store takes no more writes; null while it does.</summary>
    public Exception? Failure => _commits.Failure;

    /// <summary>What the store holds, and what it wrote since it was opened.</summary>
    public LogStoreStatistics Statistics =>
        new(_log.Count, _log.DataBytes, _recovered.Usage.LiveBytes, _log.WrittenBytes, _epochs.FoundDamage, _compaction.CopiedBytes);

    /// <summary>Opens the store in a directory, an empty one if there is none, and takes the directory for this process alone.</summary>
    /// <param name="directory">The directory.</param>
    /// <param name="node">The node's name, 1 to 460 bytes as UTF-8.</param>
    /// <param name="options">The settings.</param>
    /// <param name="time">The clock, for epochs and for the interval between syncs.</param>
    /// <param name="random">For epochs and the store's id; it must not repeat from one start of the node to the next.</param>
    /// <param name="logger">Where findings go.</param>
    /// <exception cref="StoreUnusableException">The directory cannot be used; the message says what to do.</exception>
    /// <exception cref="ArgumentException">A setting or the node's name is outside its bounds.</exception>
    public static async ValueTask<LogNodeStore> OpenAsync(
        IStoreDirectory directory, string node, LogStoreOptions options, TimeProvider time, Random random, ILogger logger)
    {
        options.Validate();
        if (Encoding.UTF8.GetByteCount(node) is 0 or > SegmentHeader.MaxNodeBytes)
            throw new ArgumentException($"A node's name must have 1 to {SegmentHeader.MaxNodeBytes} bytes to have a store.", nameof(node));
        IAsyncDisposable? directoryLock = null;
        List<Segment> segments = [];
        LogNodeStore? store = null;
        IOrderedIndex? engine = null;
        try
        {
            directoryLock = await directory.LockAsync();
            // What a crash kept from getting its name.
            foreach (var name in await directory.ListAsync())
                if (name.EndsWith(Segment.UnfinishedSuffix, StringComparison.Ordinal)) await directory.DeleteAsync(name);
            segments = await SegmentCatalog.OpenAsync(directory, node);
            foreach (var name in (await directory.ListAsync()).Where(IndexUpkeep.IsSnapshot)) await directory.DeleteAsync(name);
            engine = await directory.OpenIndexAsync(logger);
            var index = new KeyIndex(engine, options.IndexBufferBytes);
            var recovery = await LogRecovery.RunAsync(segments, index, options.SnapshotAfterBytes, logger);
            await recovery.SyncAsync(directory);
            store = new LogNodeStore(directory, directoryLock, node, segments, recovery.Log, engine, options, time, random, logger);
            await store.BeginAsync();
            store.StartMaintenance();
            StoreMetrics.Stores.Add(node, store);
            return store;
        }
        catch (Exception exception)
        {
            if (store is not null) await store._log.DisposeAsync();
            else foreach (var segment in segments) await segment.File.DisposeAsync();
            engine?.Dispose();
            if (directoryLock is not null) await directoryLock.DisposeAsync();
            if (exception is not IOException or StoreUnusableException) throw;
            throw new StoreUnusableException(
                $"The store in {directory.Name} cannot be opened: {exception.Message} Check that the directory can be read and written by this user and that its disk works.",
                exception);
        }
    }

    /// <inheritdoc/>
    public ValueTask<IRangeStore> OpenRangeAsync(int range, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(range);
        return new(RangeOf(range));
    }

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<int>> ListRangesAsync() => new([.. HeldRanges().Select(static range => range.Range)]);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<RangeSize>> GetSizesAsync() =>
        new([.. HeldRanges().Select(static range => new RangeSize(range.Range, range.Count, range.Sum(static bucket => bucket.Bytes)))]);

    /// <summary>Makes everything durable that was acknowledged, for policies that sync later.</summary>
    /// <exception cref="StoreFullException">No space is left.</exception>
    /// <exception cref="StoreFailedException">The store has failed.</exception>
    public async ValueTask SyncAsync() => await _commits.AppendAsync(PendingRecord.ForSync());

    /// <summary>Closes the store in order: waits for what is being written, says in the log that it is closed, and lets the directory go.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        StoreMetrics.Stores.Remove(this);
        // On this thread: what waits goes on on its own scheduler.
#pragma warning disable CA1849
        _stop.Cancel();
#pragma warning restore CA1849
        await _maintenance;
        _stop.Dispose();
        try
        {
            await _commits.AppendAsync(PendingRecord.ForSync(), isLast: true);
            // Others may have a version that was refused: the next start must not count it as seen.
            if (_refusedUnder is { } actor) _epochs.Renew(actor);
            // By itself, behind all that is durable: what is torn ahead of it is damage.
            await _directory.RunAsync(() => _log.WriteAsync([new PendingRecord(RecordCodec.Closed()) { MustSync = true }]));
            await _log.TrimAsync();
            if (_recovered.Index.Damage is null) await _upkeep.FlushAsync(isLogClosed: true);
        }
        catch (IOException exception)
        {
            _logger.NotClosedInOrder(_directory.Name, exception);
        }

        _engine.Dispose();
        await _log.DisposeAsync();
        await _lock.DisposeAsync();
    }

    /// <summary>Does one round of what the store does by itself: looks after the index, and compacts what it can.</summary>
    internal async ValueTask MaintainAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            await CheckFilesAsync();
            if (_recovered.Index.Damage is not null) await _upkeep.RebuildAsync(cancellationToken);
            // The last records may say that segments are dead or removed. They must be durable before compaction deletes those.
            if (_log.HasUnsure) await SyncAsync();
            var shrinks = (HaveRemovalsEnded() || Interlocked.Exchange(ref _isShrinkDue, false)) && _compaction.IsNewestOversized();
            if (shrinks) await _commits.AppendAsync(new PendingRecord([]) { SealsSegment = true });
            await _compaction.RunAsync(cancellationToken);
            // A segment gets its size from that of the log, which is small only now.
            if (shrinks) await _commits.AppendAsync(new PendingRecord([]) { SealsSegment = true });
            _isMaintenanceWaiting = _lackedMemory = false;
        }
        catch (OutOfMemoryException) when (!_lackedMemory)
        {
            // Under a heap limit, one large buffer can fail although a collection would make room. It is logged if it fails again.
            _lackedMemory = true;
        }
        catch (Exception exception) when (exception is StoreFullException or StoreOverloadedException or OutOfMemoryException)
        {
            if (!_isMaintenanceWaiting) _logger.CompactionWaits(_directory.Name, exception.Message);
            _isMaintenanceWaiting = true;
        }
    }

    void INodeStore.OnFailure(Action<StoreFailedException> report) => _commits.OnFailure = report;

    void INodeStore.Shrink() => Volatile.Write(ref _isShrinkDue, true);

    async ValueTask INodeStore.RaiseFormatAsync(int format)
    {
        _log.Version = Math.Max(_log.Version, (uint)format);
        if ((_log.Newest?.Header?.Version ?? 0) < format) await _commits.AppendAsync(new PendingRecord([]) { SealsSegment = true });
    }

    bool INodeStore.TryAttach(IBatchPrefix prefix) =>
        _commits.TryAttach(prefix, (range, key, set) => new PendingRecord(RangeOf(range), key, set, Array.MaxLength));

    IEnumerable<ObjectKey> INodeStore.KeysAfterTornWrite() => _recovered.KeysAfterTorn.Distinct();

    KeyIndex INodeStore.Index => _recovered.Index;

    LogScrub INodeStore.Scrub => _scrub;

    bool INodeStore.IsRelaxed => _options.Fsync.IsRelaxed;

    DiskReserve INodeStore.Disk => _log.Disk;

    DiskMeter INodeStore.Meter => _log.Meter;

    private async ValueTask CheckFilesAsync()
    {
        try
        {
            await _directory.CheckFilesAsync(all: true);
        }
        catch (IOException exception)
        {
            if (Failure is null) _logger.StoreFailed(_directory.Name, exception);
            throw _commits.Fail(exception);
        }
    }

    private IEnumerable<RangeKeys> HeldRanges()
    {
        var index = _recovered.Index;
        index.ThrowIfDamaged();
        return index.Ranges.Where(static range => range.Count > 0);
    }

    /// <summary>True once, when keys were removed and then none for some rounds of maintenance.</summary>
    private bool HaveRemovalsEnded()
    {
        var bytes = _recovered.Usage.AllRemovalBytes;
        if (bytes != _removalBytes) (_removalBytes, _roundsToShrink) = (bytes, QuietRounds);
        return _roundsToShrink > 0 && --_roundsToShrink == 0;
    }

    /// <summary>It runs in turns on the scheduler that the store was opened on, and waits by the store's clock alone.</summary>
    private void StartMaintenance()
    {
        _maintenance = RepeatAsync(_options.MaintenanceInterval, MaintainAsync);
        if (_options.Fsync.LeastInterval is var interval && interval <= TimeSpan.Zero) return;
        _maintenance = Task.WhenAll(_maintenance, RepeatAsync(interval > LeastInterval ? interval : LeastInterval, SyncWhatIsDueAsync));
    }

    private async Task RepeatAsync(TimeSpan interval, Func<CancellationToken, ValueTask> round)
    {
        try
        {
            while (_commits.Failure is null)
            {
                await Task.Delay(interval, _time, _stop.Token);
                try
                {
                    await round(_stop.Token);
                }
                catch (Exception exception) when (exception is StoreFullException or StoreOverloadedException or StoreUnavailableException)
                {
                    // What could not be written was the store's own; a later round brings it.
                }
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The store is being closed.
        }
        catch (Exception) when (_commits.Failure is not null)
        {
            // The store has failed, and has said so.
        }
        catch (Exception exception)
        {
            _logger.MaintenanceStopped(_directory.Name, exception);
        }
    }

    /// <summary>Syncs after the policy's interval what no later write has synced.</summary>
    private ValueTask SyncWhatIsDueAsync(CancellationToken cancellationToken) => _log.HasUnsynced ? SyncAsync() : default;

    private LogRangeStore RangeOf(int range) => _ranges.GetOrAdd(
        range, number => new LogRangeStore(number, _recovered, _cache, _log, _commits, _epochs, _options.MaxRecordBytes, _logger));

    /// <summary>
    /// Begins a segment of this run, whose header makes the end of the data that was found durable, and moves the mark of the
    /// counters. Where the disk has no space for that, it comes with the first write, and a new epoch takes the place of the mark.
    /// </summary>
    private async ValueTask BeginAsync()
    {
        await _log.DetectCopyAsync();
        try
        {
            await _log.WriteAsync([]);
            Apply(_recovered.Index, []);
        }
        catch (StoreFullException exception)
        {
            _logger.StoreFull(_directory.Name, exception);
        }

        _logger.StoreOpened(_directory.Name, Actor.Epoch, Recovery);
    }

    /// <summary>Makes a batch that is in the log visible to reads.</summary>
    private void Apply(KeyIndex index, IReadOnlyList<PendingRecord> batch) => index.Change((_log, index, batch), static state =>
    {
        var (log, index, batch) = state;
        // Each start begins a segment, so one that the index has not reached has no earlier record of a key.
        if (log.Newest is { } newest && newest.Number != index.Position.Segment) index.Position = LogPosition.StartOf(newest);
        for (var i = 0; i < batch.Count; i++) batch[i].Apply();
    });

    /// <summary>A method of its own, so that a batch without copies makes no closure.</summary>
    private static IReadOnlyList<PendingRecord> CopiesFirst(KeyIndex index, IReadOnlyList<PendingRecord> batch)
    {
        index.Change(() => batch = SegmentLog.CopiesFirst(batch));
        return batch;
    }

    private async ValueTask WriteAsync(IReadOnlyList<PendingRecord> batch)
    {
        try
        {
            var index = _recovered.Index;
            if (batch.Any(static append => append.IsCopy)) batch = CopiesFirst(index, batch);
            if (batch.Any(static append => append.Length > 0)) index.MakeRoom();
            await _log.WriteAsync(batch);
            await _directory.CheckFilesAsync(all: false);
            Apply(index, batch);
            _isFullLogged = false;
        }
        catch (StoreUnavailableException)
        {
            // The rebuild of the index reports it.
            _refusedUnder = _epochs.Actor;
            throw;
        }
        catch (StoreFullException exception)
        {
            _refusedUnder = _epochs.Actor;
            // Once until there is space again. Maintenance says itself that it waits.
            if (!_isFullLogged && batch.Any(static append => append is { Length: > 0, IsCopy: false }))
            {
                _isFullLogged = true;
                _logger.StoreFull(_directory.Name, exception);
            }

            throw;
        }
        catch (Exception exception)
        {
            _logger.StoreFailed(_directory.Name, exception);
            throw;
        }
    }
}
