using System.Collections.Concurrent;
using Npgsql;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Postgres;

/// <summary>
/// A node's store in a schema of a PostgreSQL database, one transaction and one round trip for all writes that wait. What it
/// promises and how it does it is in <c>docs/internals/storage.md</c>. One session writes, which is made again when it is lost; others
/// read.
/// </summary>
internal sealed class PostgresNodeStore : INodeStore, IAsyncDisposable
{
    private const int MaxNodeBytes = 460;
    private readonly string _node;
    private readonly PostgresStoreOptions _options;
    private readonly TimeProvider _time;
    private readonly Random _random;
    private readonly ILogger _logger;
    private readonly NpgsqlDataSource _writers;
    private readonly NpgsqlDataSource _readers;
    private readonly long _owner;
    private readonly ConcurrentDictionary<int, PostgresRangeStore> _ranges = new();
    private readonly IOrderedIndex _scratch;
    private readonly ListedIndex _listed;
    private WriterSession? _session;

    /// <summary>The server of the session that had the lock last.</summary>
    private ServerState? _predecessor;
    private string _tables = "";
    private bool _hasVoted;
    private int _raisedTo;
    private bool _isDisposed;

    private PostgresNodeStore(string node, PostgresStoreOptions options, TimeProvider time, Random random, ILogger logger)
    {
        Schema = SchemaName.Of(options.SchemaPrefix, node);
        (_node, _options, _time, _logger) = (node, options, time, logger);
        // A source of its own, as the other one is not for use by several at once.
        _random = new Random(random.Next());
        _owner = random.NextInt64(1, long.MaxValue);
        _writers = options.CreateWriter();
        _readers = options.CreateReaders();
        Reader = new RecordReader(_readers, Schema, owner => { if (owner != _owner) IsInDoubt = true; });
        Known = new KnownSets(options.CacheBytes);
        Meter = new DiskMeter(node, time, () => ReadRecordAsync(0, (SyncedWrites.States, "probe"), [0]));
        // Not in the turn of a writer: its silo may end in the middle, and with it the turns that a batch of all writers would wait for.
        Writes = new GroupCommit<PendingWrite>(static work => new(BlockingCalls.RunInPoolAsync(work)), WriteAsync, options, Meter);
        _scratch = ScratchIndex.Open(logger: logger);
        _listed = new ListedIndex(new KeyIndex(_scratch));
    }

    /// <inheritdoc/>
    public Actor Actor => Epochs.Actor;

    /// <inheritdoc/>
    public bool MayHaveForgotten { get; private set; }

    /// <inheritdoc/>
    public string Origin { get; private set; } = "";

    /// <summary>Why the store does nothing more; null while it does.</summary>
    public Exception? Failure => Writes.Failure;

    /// <summary>The name of the node's schema.</summary>
    public string Schema { get; }

    bool INodeStore.IsRelaxed => !_options.SynchronousCommit;

    ListedIndex? INodeStore.Listed => _listed;

    internal RecordReader Reader { get; }

    internal KnownSets Known { get; }

    internal GroupCommit<PendingWrite> Writes { get; }

    private DiskMeter Meter { get; }

    DiskMeter INodeStore.Meter => Meter;

    /// <summary>Reads one record from the server.</summary>
    internal async Task<(VersionSet? Set, int Bytes)> ReadRecordAsync(int range, ObjectKey key, byte[] keyBytes)
    {
        var (began, bytes) = (Meter.Reads.Begin(), 0);
        try
        {
            (var set, bytes) = await AskAsync(() => Reader.ReadAsync(range, key, keyBytes));
            return (set, bytes);
        }
        finally
        {
            Meter.Reads.End(began, bytes);
        }
    }

    /// <summary>The store's epoch and the mark of its counters.</summary>
    internal DotEpochs Epochs { get; private set; } = null!;

    /// <summary>
    /// True while it is open whether the database will do the last batch that failed, and once it seems to have forgotten something: nothing is
    /// read until a batch, an empty one if need be, has had its turn.
    /// </summary>
    internal bool IsInDoubt { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    private string Quoted => SchemaName.Quote(Schema);

    /// <summary>Opens a node's store, makes its schema if there is none, and takes it for this process alone.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="node">The node's name, 1 to 460 bytes as UTF-8.</param>
    /// <param name="time">The clock, for epochs and pauses between attempts.</param>
    /// <param name="random">For epochs, the process's number and pauses; it must not repeat from one start of the node to the next.</param>
    /// <param name="logger">Where findings go.</param>
    /// <exception cref="StoreUnusableException">The database or the schema cannot be used; the message says what to do.</exception>
    /// <exception cref="ArgumentException">A setting or the node's name is outside its bounds.</exception>
    public static async ValueTask<PostgresNodeStore> OpenAsync(PostgresStoreOptions options, string node, TimeProvider time, Random random, ILogger logger)
    {
        options.Validate();
        // What the database does not take as a bucket's name, it does not take here either.
        if (RecordKey.Encode(new ObjectKey(node, node)) is not { Length: > 0 and <= MaxNodeBytes })
            throw new ArgumentException($"A node's name must have 1 to {MaxNodeBytes} bytes as UTF-8, and no character 0, to have a store.", nameof(node));
        var store = new PostgresNodeStore(node, options, time, random, logger);
        try
        {
            store._session = await store.RetryAsync(
                () => store.ConnectAsync(isOpen: false),
                static async (exception, retries) => IsPassing(PostgresFaults.Of(exception)) && await retries.WaitAsync());
            return store;
        }
        catch (Exception exception)
        {
            await store.DisconnectAsync();
            if (exception is StoreUnusableException || (exception is not IOException and not NpgsqlException and not TimeoutException)) throw;
            throw new StoreUnusableException(
                $"The store in the schema {store.Quoted} cannot be opened: {exception.Message.TrimEnd('.')}. "
                + "Check that the database runs and can be reached, and that the user may create schemas in it.",
                exception);
        }
    }

    /// <inheritdoc/>
    public ValueTask<IRangeStore> OpenRangeAsync(int range, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(range);
        return new(_ranges.GetOrAdd(range, number => new PostgresRangeStore(number, this, _options.MaxRecordBytes, _logger)));
    }

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<int>> ListRangesAsync() => AskAsync(Reader.ListRangesAsync);

    void INodeStore.OnFailure(Action<StoreFailedException> report) => Writes.OnFailure = report;

    async ValueTask INodeStore.RaiseFormatAsync(int format)
    {
        if (_raisedTo < format) _raisedTo = await SchemaFormat.RaiseAsync(_readers, Schema, format);
    }

    bool INodeStore.TryAttach(IBatchPrefix prefix) =>
        Writes.TryAttach(prefix, static (range, key, set) => new PendingWrite(range, key, set, Array.MaxLength));

    /// <summary>Closes the store: waits for what is being written, and lets the schema go.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        try
        {
            await Writes.AppendAsync(PendingWrite.Nothing(), isLast: true);
        }
        catch (IOException exception)
        {
            _logger.PostgresNotClosedInOrder(Schema, exception);
        }

        await DisconnectAsync();
    }

    /// <summary>Asks the database, trying again while that may help.</summary>
    /// <exception cref="RecordDamagedException">What it holds is damaged.</exception>
    /// <exception cref="StoreUnavailableException">The time allowed is over.</exception>
    /// <exception cref="StoreFailedException">It is not going to answer.</exception>
    internal ValueTask<T> AskAsync<T>(Func<ValueTask<T>> ask) => RetryAsync(ask, async (exception, retries) =>
    {
        if (exception is RecordDamagedException or ObjectDisposedException) return false;
        var fault = PostgresFaults.Of(exception);
        if (fault == PostgresFault.Damaged) throw new RecordDamagedException(PostgresRangeStore.Damaged, exception);
        // A query can want space, too, for what it does in parallel.
        if (IsPassing(fault) || fault == PostgresFault.Full)
            return await retries.WaitAsync() ? true : throw Unavailable(retries, exception);
        _logger.PostgresStoreFailed(Schema, exception);
        throw Writes.Fail(exception);
    });

    /// <summary>Writes a batch, trying again while that may help. One caller at a time.</summary>
    /// <exception cref="StoreFullException">No space is left; nothing was written.</exception>
    /// <exception cref="StoreUnavailableException">The time allowed is over.</exception>
    /// <exception cref="Exception">Anything else is not going to pass.</exception>
    private async ValueTask WriteAsync(IReadOnlyList<PendingWrite> batch)
    {
        if (await RetryAsync(SendAsync, FailedAsync) is { } written) Epochs.Confirm(written);
        Known.Apply(batch);
        _hasVoted = _hasVoted || batch.Any(static write => write.Set?.IsRegister() == true);
        await _listed.FollowAsync(
            batch.Where(static each => each.Set is not null).Select(static each => (each.Range, each.Key, each.Entry)));

        async ValueTask<PendingControl?> SendAsync()
        {
            if (IsInDoubt) await LoseSessionAsync();
            var session = _session ??= await ConnectAsync(isOpen: true);
            var pending = Epochs.TakePending();
            await session.WriteAsync(pending, batch, _tables);
            return pending;
        }
    }

    private async ValueTask DisconnectAsync()
    {
        if (_session is { } session) await session.DisposeAsync();
        await _writers.DisposeAsync();
        await _readers.DisposeAsync();
        _scratch.Dispose();
    }

    private static bool IsPassing(PostgresFault fault) => fault is PostgresFault.Refused or PostgresFault.ConnectionLost;

    /// <summary>Makes attempts until one succeeds, or <paramref name="goesOn"/>, which waits between them, says no or throws.</summary>
    private async ValueTask<T> RetryAsync<T>(Func<ValueTask<T>> attempt, Func<Exception, RetryClock, ValueTask<bool>> goesOn)
    {
        var retries = new RetryClock(_time, _random, _options.RetryTime);
        while (true)
        {
            try
            {
                return await attempt();
            }
            catch (Exception exception)
            {
                if (!await goesOn(exception, retries)) throw;
            }
        }
    }

    private StoreUnavailableException Unavailable(RetryClock retries, Exception exception) =>
        new($"The database did not do what was asked in {retries.Attempts} attempts: {exception.Message}", exception);

    /// <summary>
    /// Makes the session, or makes it again: takes the lock, with which nothing is in doubt any more, and goes on with the store's epoch or begins one. If
    /// another process has had the store since it was opened, this one's is over.
    /// </summary>
    private async ValueTask<WriterSession> ConnectAsync(bool isOpen)
    {
        var session = await WriterSession.ConnectAsync(_writers, Schema);
        try
        {
            // Ahead of the lock, too: who has taken the store over does not let go of it.
            if (isOpen) await ReadMetaAsync(session, isOpen);
            if (!await session.TryLockAsync(_predecessor))
            {
                throw isOpen ? new IOException("Another session has the store's lock.") : new StoreUnusableException(
                    $"The schema {Quoted} is in use by another process. Give every node a name of its own, and every cluster in the database a schema prefix of its own.");
            }

            var synced = _predecessor?.Syncs == true;
            _predecessor = session.Server;
            await using var transaction = await session.Connection.BeginTransactionAsync();
            if (!isOpen) await SchemaFormat.EnsureAsync(session.Connection, Schema);
            var meta = await ReadMetaAsync(session, isOpen);
            var reason = meta is null ? "the store is new" : WhyForgetful(meta, session);
            if (!isOpen)
            {
                Epochs = new DotEpochs(_node, meta?.Epoch ?? 0, reason is null ? meta!.Mark : null, _time, _random);
                // The peers tell a new node from one that has lost its store.
                MayHaveForgotten = meta is not null && reason is not null;
                Origin = await session.ReadOriginAsync();
                _tables = await session.ReadTablesAsync();
                _hasVoted = await session.HasVotesAsync();
            }
            else if (_hasVoted && reason is not null && (!synced || meta!.History != session.Server.History))
            {
                // The replicas' hash trees still list the lost records, so only a restart can rebuild them.
                throw new StoreFailedException($"Writes to linearizable buckets may be lost here: {reason}. Start the node again.");
            }
            else if (reason is not null)
            {
                Epochs.Renew(Actor);
            }

            if (meta is not null && reason is not null) _logger.EpochBegun(Schema, Actor.Epoch, reason);
            if (!isOpen || reason is not null || !meta!.IsServerUnbroken) await WriteMetaAsync(session, transaction);
        }
        catch
        {
            // It may have the lock, which the next one must not wait for.
            await session.DisposeAsync();
            throw;
        }

        Known.Clear();
        IsInDoubt = false;
        if (!isOpen && !session.Server.Syncs) _logger.ServerDoesNotSync(Schema);
        if (isOpen) _logger.Reconnected(Schema);
        else _logger.PostgresStoreOpened(Schema, Actor.Epoch);
        return session;
    }

    private async ValueTask<StoreMeta?> ReadMetaAsync(WriterSession session, bool isOpen)
    {
        var meta = await StoreMeta.ReadAsync(session.Connection, Quoted);
        if (isOpen && meta?.Owner != _owner)
            throw new StoreFailedException($"Another process has opened the store in the schema {Quoted}, or what was in it is gone.");
        if (meta is not null && meta.Node != _node)
            throw new StoreUnusableException($"The schema {Quoted} belongs to the node {meta.Node}, not to {_node}. Choose another schema prefix.");
        return meta;
    }

    /// <summary>Why the server may have forgotten what was acknowledged; null when it has not.</summary>
    private static string? WhyForgetful(StoreMeta meta, WriterSession session)
    {
        if (meta.History != session.Server.History) return session.Server.NewHistoryReason;
        return meta.WasRelaxed && !meta.IsServerUnbroken ? "the server crashed, and acknowledgements did not wait for its disk" : null;
    }

    private async ValueTask WriteMetaAsync(WriterSession session, NpgsqlTransaction transaction)
    {
        var pending = Epochs.TakePending(all: true)!;
        var isRelaxed = !_options.SynchronousCommit || !session.Server.Syncs;
        var meta = new StoreMeta(_node, pending.Actor.Epoch, pending.Mark, _owner, isRelaxed, session.Server.History);
        await meta.WriteAsync(session.Connection, Quoted);
        await transaction.CommitAsync();
        Epochs.Confirm(pending);
    }

    private async ValueTask<bool> FailedAsync(Exception exception, RetryClock retries)
    {
        var fault = PostgresFaults.Of(exception);
        if (fault == PostgresFault.ConnectionLost || _session is { IsBroken: true }) await LoseSessionAsync();
        if (fault == PostgresFault.Full)
        {
            _logger.ServerFull(Schema, exception);
            throw new StoreFullException("The database has no space left on its disk.", exception);
        }

        if (!IsPassing(fault))
        {
            _logger.PostgresStoreFailed(Schema, exception);
            throw new StoreFailedException(exception.Message, exception);
        }

        _logger.WriteAttemptFailed(Schema, retries.Attempts + 1, fault, exception);
        if (await retries.WaitAsync()) return true;
        _logger.DatabaseUnavailable(Schema, exception);
        throw Unavailable(retries, exception);
    }

    private async ValueTask LoseSessionAsync()
    {
        if (_session is not { } session) return;
        IsInDoubt = true;
        _session = null;
        Known.Clear();
        await session.DisposeAsync();
    }
}

/// <summary>The pauses between the attempts of one operation, within its time.</summary>
internal sealed class RetryClock(TimeProvider time, Random random, TimeSpan allowed)
{
    private static readonly Backoff Retry = Backoff.FromMilliseconds(10, 1_000);
    private readonly long _start = time.GetTimestamp();

    /// <summary>Attempts that have failed.</summary>
    internal int Attempts { get; private set; }

    /// <summary>Waits for the next attempt. False when there is no time left for one.</summary>
    internal async ValueTask<bool> WaitAsync()
    {
        TimeSpan pause;
        lock (random) pause = Retry.Jittered(Attempts++, random.NextDouble());
        if (time.GetElapsedTime(_start) + pause > allowed) return false;
        await Task.Delay(pause, time);
        return true;
    }
}
