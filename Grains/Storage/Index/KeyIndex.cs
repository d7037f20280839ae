// The index holds all that a node keeps for each key, as rows of one ordered store. The values stay in the log, as in WiscKey (Lu et al.,
// 2016, section 3.2). Changes collect in a buffer, and a spill writes them to the engine as one batch.
//
// Invariants:
// 1. The index is derived from the store's records, and can be rebuilt from them at any time. So it has no write-ahead log, which would
//    cost each write a second sync.
// 2. Rows, totals and the log position change together under the Writer lock, and each spill writes them as of one moment. So a crash takes
//    the index back to a consistent earlier state, from which the log is replayed.
// 3. A start uses the index only if the log continues it: the position's hash matches the log, and no segment from there on has been
//    removed (see IndexReplay). Otherwise the index could hide a key or bring a removed one back.
// 4. A read sees every completed change, spilled or not. A spill that fails leaves its rows in the buffer, and writers wait or are refused
//    while the buffers are full.
// 5. After a change that stops halfway, or a lasting I/O error of the engine, the index is damaged for good. It spills nothing more, and
//    its reads throw until the owner replaces it by RestartAsync. So a listing is never silently short.

using System.Collections.Concurrent;
using OrleansKv.Admission.Memory;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

/// <summary>
/// A node's index of keys. While it is damaged, every read throws a <see cref="StoreUnavailableException"/>, and the owner calls
/// <see cref="RestartAsync"/>.
/// </summary>
/// <param name="engine">Where the rows are. The caller disposes of it.</param>
/// <param name="bufferBytes">So many bytes of changes start a spill. The cache is four times as large.</param>
internal sealed class KeyIndex(IOrderedIndex engine, long bufferBytes)
{
    /// <summary>Raise it with any change of the rows. An index of another format is rebuilt.</summary>
    private const int Format = 2;

    /// <summary>Its rows are valid in the present format too. They only lack fingerprints.</summary>
    private const int OldestFormat = 1;

    /// <summary>With so many full buffers, writers wait for the spill.</summary>
    private const int MaxBuffers = 4;

    private const int KeysPerThread = 128;

    private readonly ConcurrentDictionary<int, RangeKeys> _ranges = new();
    private readonly Lock _spillLock = new();
    private IOException? _damage;
    private Task _longScan = Task.CompletedTask;
    private int _isSpilling;

    public KeyIndex(IOrderedIndex engine) : this(engine, DefaultBufferBytes)
    {
    }

    public static long DefaultBufferBytes => ProcessMemory.Limit(8 << 20) / MaxBuffers;

    /// <summary>What the filter of one range may take. That is enough for a node with ten million keys or more.</summary>
    public long FilterBytesOfRange => ProcessMemory.Limit(32 << 20) / _ranges.Count;

    public BufferedIndex Rows { get; } = new(engine, MaxBuffers * bufferBytes);

    /// <summary>Held for each change, and only by threads that may block.</summary>
    public Lock Writer { get; } = new();

    public SegmentUsage Usage { get; } = new();

    /// <summary>The log position up to which the rows are current. It changes with them, under the <see cref="Writer"/>.</summary>
    public LogPosition Position { get; set; }

    /// <summary>How many segments the log lacked when it was opened.</summary>
    public long MissingSegments { get; set; }

    /// <summary>Counts the starts. Rows that hold for one process alone carry it.</summary>
    public long Run { get; private set; }

    public bool IsOnDisk => engine is not MemoryIndex;

    public IOException? Damage => Volatile.Read(ref _damage);

    public IEnumerable<RangeKeys> Ranges => _ranges.Values.OrderBy(static range => range.Range);

    /// <summary>Whether any partition has a head here.</summary>
    public bool HasHeads => _ranges.Any(static range => range.Value.Heads > 0);

    public RangeKeys this[int range] => _ranges.GetOrAdd(range, static (number, index) => new RangeKeys(index, number), this);

    /// <summary>Runs work that may block. Any I/O error that is not transient marks the index as damaged.</summary>
    /// <exception cref="StoreUnavailableException">The index is damaged.</exception>
    public ValueTask<T> RunAsync<T>(Func<T> work) => engine.RunAsync(() =>
    {
        var result = Guard(work);
        ThrowIfDamaged();
        return result!;
    });

    public async ValueTask RunAsync(Action work) => await RunAsync(() =>
    {
        work();
        return true;
    });

    /// <summary>Runs long scans one at a time, so that reads of keys still find a thread and a core.</summary>
    public async ValueTask<T> RunLongAsync<T>(Func<T> work)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Interlocked.Exchange(ref _longScan, done.Task);
        try
        {
            return await RunAsync(work);
        }
        finally
        {
            done.SetResult();
        }
    }

    /// <summary>Brings up to a few thousand keys into the cache. Several threads wait for the disk at once.</summary>
    /// <exception cref="StoreUnavailableException">The index is damaged.</exception>
    public Task PrefetchAsync(IEnumerable<(int Range, ObjectKey Key)> keys) => Task.WhenAll(keys.Chunk(KeysPerThread)
        .Select(async some => await RunAsync(() => Array.ForEach(some, each => this[each.Range].Find(each.Key)))));

    /// <summary>Changes rows, on a thread that may block. It does not throw for damage: the rebuild will bring the change.</summary>
    public void Change(Action change) => Change(change, static change => change());

    /// <summary>The same without a closure, for each batch of the log.</summary>
    public void Change<TState>(TState state, Action<TState> change)
    {
        lock (Writer)
        {
            try
            {
                if (Damage is null) change(state);
            }
            catch (Exception exception) when (exception is not ObjectDisposedException)
            {
                // Whatever stops a change halfway, its rows must not be read or written.
                Interlocked.CompareExchange(ref _damage, new IOException(exception.Message, exception), null);
            }
        }

        if (Rows.IsSpillDue(bufferBytes) && Interlocked.Exchange(ref _isSpilling, 1) == 0) _ = SpillAsideAsync();
    }

    /// <summary><see cref="MakeRoom"/> and <see cref="Change"/>, from any thread.</summary>
    public ValueTask ChangeAsync(Action change) => RunAsync(() =>
    {
        MakeRoom();
        Change(change);
    });

    /// <summary>Blocks while the buffers are full.</summary>
    /// <exception cref="StoreFullException">The disk has no space for them.</exception>
    /// <exception cref="StoreUnavailableException">The index is damaged.</exception>
    public void MakeRoom()
    {
        if (Rows.UnwrittenBytes > MaxBuffers * bufferBytes) Guard(Spill);
        ThrowIfDamaged();
    }

    /// <summary>Makes all changes durable, and returns the log position that they cover.</summary>
    public ValueTask<LogPosition> FlushAsync() => RunAsync(() =>
    {
        var position = Spill();
        engine.Flush();
        return position;
    });

    /// <summary>Reads the position and the totals, before any other use. False if the engine is empty.</summary>
    public bool Load()
    {
        var marker = new RowReader(engine.Get(RowWriter.Key(RowKind.Marker, 0).Span));
        using (var any = engine.Seek([0], [byte.MaxValue]))
            if (!any.MoveNext()) return false;
        if (marker.Rest.IsEmpty || marker.Number() is < OldestFormat or > Format) throw new IOException("It has another format.");
        (Run, Position) = (marker.Number() + 1, new LogPosition((int)marker.Number(), (int)marker.Number(), marker.Fixed64()));
        MissingSegments = marker.Number();
        foreach (var kind in new[] { RowKind.Bucket, RowKind.Segment })
        {
            using var rows = engine.Seek([(byte)kind], [(byte)(kind + 1)]);
            while (rows.MoveNext())
            {
                var key = new RowReader(rows.Key[1..]);
                var number = (int)key.Fixed32();
                if (kind == RowKind.Segment) Usage.Load(number, new RowReader(rows.Value));
                else this[number].Load(RowReader.TextOf(key.Rest), BucketTotals.Read(new RowReader(rows.Value)));
            }
        }

        return true;
    }

    /// <summary>Ends this index, and returns another on the same engine: an empty one, or one to <see cref="Load"/>.</summary>
    /// <exception cref="IOException">The engine cannot be cleared.</exception>
    public ValueTask<KeyIndex> RestartAsync(bool keepsRows = false) => engine.RunAsync(() =>
    {
        Interlocked.CompareExchange(ref _damage, new IOException("It is out of date."), null);
        lock (_spillLock)
            if (!keepsRows) engine.Clear();
        return new KeyIndex(engine, bufferBytes);
    });

    /// <summary>Says that no rebuild will come. Reads and writes then report the failure, which ends the node.</summary>
    public IOException Fail(StoreFailedException failure) => _damage = failure;

    public void ThrowIfDamaged()
    {
        if (Damage is StoreFailedException failure) throw new StoreFailedException(failure.Message, failure);
        if (Damage is { } damage) throw new StoreUnavailableException($"The index is being rebuilt: {damage.Message}", damage);
    }

    private T? Guard<T>(Func<T> work)
    {
        try
        {
            if (Damage is null) return work();
        }
        catch (IOException exception) when (exception is not (StoreFullException or StoreUnavailableException))
        {
            Interlocked.CompareExchange(ref _damage, exception, null);
        }

        return default;
    }

    private LogPosition Spill()
    {
        lock (_spillLock)
        {
            LogPosition at;
            lock (Writer)
            {
                ThrowIfDamaged();
                at = Position;
                foreach (var range in _ranges.Values) range.SaveTotals();
                Usage.Save(Rows);
                var marker = RowWriter.Value().Number(Format).Number(Run).Number(at.Segment).Number(at.Offset).Fixed64(at.Chain)
                    .Number(MissingSegments).ToArray();
                Rows.Put(RowWriter.Key(RowKind.Marker, 0).ToArray(), marker);
                Rows.Seal();
            }

            Rows.WriteSealed();
            return at;
        }
    }

    private async Task SpillAsideAsync()
    {
        try
        {
            await RunAsync(Spill);
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            // The rows stay buffered. The next writer hears of damage, and of a full disk once the buffers are full.
        }
        finally
        {
            Volatile.Write(ref _isSpilling, 0);
        }
    }
}
