using OrleansKv.Admission.Memory;
using OrleansKv.Handoff;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Handoff;

/// <summary>
/// The hints for one node, the oldest first. A commit must not wait for the index, so new hints pass through a small buffer. Any thread
/// may add, find and view hints. One sender at a time does the rest. All tasks throw an <see cref="IOException"/> if the index fails.
/// </summary>
internal sealed class HintQueue(string target, HandoffOptions options, Func<KeyIndex> index, TimeProvider time, ILogger logger)
{
    /// <summary>What a hint takes beside its values, roughly.</summary>
    private const int EntryBytes = 256;

    /// <summary>Among this many of the oldest hints, those of one range are sent together.</summary>
    private const int BatchWindow = 2_048;
    private const int MaxPutOff = 2 * BatchWindow;

    private readonly Lock _lock = new();
    private readonly Queue<Hint> _buffer = [];

    /// <summary>How many hints the rows have, by what decides their home replicas.</summary>
    private readonly Dictionary<(int Range, int N), long> _counts = [];
    private readonly SortedDictionary<long, (Hint Hint, TimeSpan Until, TimeSpan Wait)> _putOff = [];
    private HashSet<int> _left = [];
    private HintRows? _rows;
    private RingSnapshot? _ring;
    private DateTimeOffset? _oldest;
    private long _count, _bytes, _bufferedHeap, _numbers, _delivered, _dropped;
    private bool _isStoring, _hasRefused;

    /// <summary>All hints before this number have ended or are put off. Deleted rows would slow down a scan from the start.</summary>
    private long _next;

    public bool IsEmpty { get { lock (_lock) return _count + _buffer.Count == 0; } }

    /// <summary>True when <see cref="TakeLeft"/> has something to tell.</summary>
    public bool HasLeft { get { lock (_lock) return _left.Count > 0; } }

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>Notes a write, unless too much waits already. A new arrival waits from now on: a restore brings old versions.</summary>
    public void Add(int range, ObjectKey key, VersionSet set, int n, bool isNew = false)
    {
        var (since, bytes) = (isNew ? time.GetUtcNow() : WrittenAt(set), EntryBytes + set.ValueBytes());
        lock (_lock)
        {
            if (_bufferedHeap >= ProcessMemory.Limit(4 << 20))
            {
                Refuse(range);
                return;
            }

            _buffer.Enqueue(new Hint(range, key, n, since, bytes, _numbers++));
            _bufferedHeap += HeapOf(key);
            if (_isStoring) return;
            _isStoring = true;
        }

        _ = StoreAsideAsync();
    }

    /// <summary>Those of some keys that have a hint.</summary>
    public async ValueTask<List<ObjectKey>> FindAsync(List<ObjectKey> keys)
    {
        if (IsEmpty) return [];
        var rows = await StoreAsync();
        return await rows.Index.RunAsync(() => keys.FindAll(key => rows.Find(key) is not null));
    }

    /// <summary>The oldest hints that are to be sent now, as many as may go at once.</summary>
    public async ValueTask<List<Hint>> DueAsync()
    {
        if (IsEmpty) return [];
        var (rows, now) = (await StoreAsync(), Now);
        List<Hint> retries;
        lock (_lock) retries = [.. _putOff.Values.Where(each => now >= each.Until).Select(static each => each.Hint)];
        var oldest = await rows.Index.RunAsync(() => retries.Select(hint => rows.Find(hint.Key)).OfType<Hint>().Take(options.MaxConcurrent)
            .Concat(ReadOldest(rows, BatchWindow)).ToList());
        var (due, bytes) = (new List<Hint>(), 0L);
        foreach (var hint in oldest.GroupBy(static hint => hint.Range).SelectMany(static range => range))
        {
            if (due.Count == options.MaxConcurrent || (due.Count > 0 && bytes + hint.Bytes > options.MaxBytesInFlight)) break;
            due.Add(hint);
            bytes += hint.Bytes;
        }

        return due;
    }

    public bool WasPutOff(Hint hint)
    {
        lock (_lock) return _putOff.ContainsKey(hint.Number);
    }

    /// <summary>Has a hint wait that the target did not take: each time twice as long. It holds up no other meanwhile.</summary>
    public void PutOff(Hint hint)
    {
        lock (_lock)
        {
            if (!_putOff.TryGetValue(hint.Number, out var last) && (_putOff.Count == MaxPutOff || hint.Number < _next)) return;
            var wait = new Backoff(options.RetryInterval, options.MaxRetryInterval).After(last.Wait);
            _putOff[hint.Number] = (hint, Now + wait, wait);
        }
    }

    /// <summary>Ends hints, but for those that stand for more writes by now.</summary>
    public async Task EndAsync(IEnumerable<Hint> hints, Func<Hint, bool> isDelivered)
    {
        var delivered = (await RemoveAsync(await StoreAsync(), hints, unlessWritten: true)).Count(isDelivered);
        lock (_lock) _delivered += delivered;
        HandoffMetrics.Hints.Add(delivered, "delivered");
    }

    /// <summary>Gives up hints for a node that is away, if they are too old. What it did not take before, it may take once back.</summary>
    public async Task DropOlderThanAsync(DateTimeOffset oldest)
    {
        if (IsEmpty) return;
        var rows = await StoreAsync();
        lock (_lock)
        {
            _next = _putOff.Keys.Append(_next).Min();
            _putOff.Clear();
        }

        for (var most = 1; ; most = BatchWindow)
        {
            var old = await rows.Index.RunAsync(() => ReadOldest(rows, most).TakeWhile(hint => hint.Since < oldest).ToList());
            if (old.Count == 0) return;
            var removed = await RemoveAsync(rows, old, unlessWritten: false);
            lock (_lock) Drop(removed.Count);
        }
    }

    /// <summary>Ends the hints for keys of which the target is no home replica any more.</summary>
    public async Task FollowAsync(RingSnapshot ring)
    {
        if (ReferenceEquals(ring, _ring)) return;
        long end;
        // Later hints may be by a later ring.
        lock (_lock) end = _numbers;
        var rows = await StoreAsync();
        for (var from = 0L; from < end && HasForeign();)
        {
            var page = await rows.Index.RunAsync(() => rows.From(from).TakeWhile(hint => hint.Number < end).Take(BatchWindow).ToList());
            await RemoveAsync(rows, page.Where(hint => !IsHome(hint.Range, hint.N)), unlessWritten: false);
            from = page is [.., var last] ? last.Number + 1 : end;
        }

        _ring = ring;

        bool IsHome(int range, int n) => !ring.IsRemoved(target) && ring.LayoutOf(range).PlaceOf(target) < n;

        bool HasForeign()
        {
            lock (_lock) return _counts.Any(each => each.Value > 0 && !IsHome(each.Key.Range, each.Key.N));
        }
    }

    /// <summary>The ranges of keys that hints have ended of, or were not made for, since this was last asked.</summary>
    public IReadOnlySet<int> TakeLeft()
    {
        lock (_lock) return Interlocked.Exchange(ref _left, []);
    }

    public HintsView View()
    {
        lock (_lock)
        {
            return new HintsView(
                target, _count + _buffer.Count, _bytes + _buffer.Sum(static hint => hint.Bytes),
                _count > 0 ? _oldest : _buffer.FirstOrDefault()?.Since, _delivered, _dropped);
        }
    }

    private static int HeapOf(ObjectKey key) => EntryBytes + (sizeof(char) * (key.Bucket.Length + key.Key.Length));

    private async Task StoreAsideAsync()
    {
        for (var hasMore = true; hasMore;)
        {
            // After a failure the hints stay buffered, and the sender's next round tries again.
            var failure = await Fallible.FailureOfAsync(async () => await StoreAsync());
            if (failure is not null) logger.HandOverFailed(target, failure);
            lock (_lock) hasMore = _isStoring = failure is null && _buffer.Count > 0;
        }
    }

    /// <summary>Moves the hints that are buffered now into the rows.</summary>
    private async ValueTask<HintRows> StoreAsync()
    {
        HintRows rows;
        int buffered;
        lock (_lock) (rows, buffered) = (CurrentRows(), _buffer.Count);
        if (buffered == 0) return rows;
        await rows.Index.RunAsync(() =>
        {
            // One for each change, since a lookup may read the disk while commits wait.
            for (var i = 0; i < buffered; i++)
            {
                rows.Index.MakeRoom();
                rows.Index.Change(() => StoreNext(rows));
            }
        });
        return rows;
    }

    /// <summary>A rebuilt index has no hints, like a node after a restart. Hand-over and exchanges find their writes.</summary>
    private HintRows CurrentRows()
    {
        var current = index();
        if (_rows is { } rows && rows.Index == current) return rows;
        _left.UnionWith(_counts.Keys.Select(static each => each.Range));
        Drop(_count);
        _counts.Clear();
        _putOff.Clear();
        (_count, _bytes, _next) = (0, 0, _numbers - _buffer.Count);
        return _rows = new HintRows(current, target);
    }

    private void StoreNext(HintRows rows)
    {
        Hint? write;
        lock (_lock) write = _buffer.TryPeek(out var first) ? first : null;
        if (write is null) return;
        var old = rows.Find(write.Key);
        lock (_lock)
        {
            if (rows != _rows) return;
            _bufferedHeap -= HeapOf(_buffer.Dequeue().Key);
            if (old is not null)
            {
                rows.Put(old with { Bytes = write.Bytes, Writes = old.Writes + 1 });
                _bytes += write.Bytes - old.Bytes;
            }
            else if (_count == 0 || _bytes + write.Bytes <= options.MaxBytesPerTarget)
            {
                if (_count == 0) (_oldest, _next) = (write.Since, write.Number);
                rows.Put(write);
                Count(write, 1);
            }
            else
            {
                Refuse(write.Range);
            }
        }
    }

    /// <summary>The first hints that are not put off. It may block.</summary>
    private List<Hint> ReadOldest(HintRows rows, int most)
    {
        var hints = rows.From(Volatile.Read(ref _next)).Where(hint => !WasPutOff(hint)).Take(most).ToList();
        lock (_lock)
        {
            if (hints.Count > 0) _next = Math.Max(_next, hints[0].Number);
            var firsts = _putOff.Values.Take(1).Select(static each => each.Hint).Concat(hints.Take(1));
            _oldest = firsts.MinBy(static hint => hint.Number)?.Since ?? _oldest;
        }

        return hints;
    }

    private async Task<List<Hint>> RemoveAsync(HintRows rows, IEnumerable<Hint> hints, bool unlessWritten)
    {
        List<Hint> removed = [];
        foreach (var some in hints.Chunk(HintRows.PerChange)) await rows.Index.ChangeAsync(() => Array.ForEach(some, Remove));
        return removed;

        void Remove(Hint hint)
        {
            // There may be another one for the key by now.
            if (rows.Find(hint.Key) is not { } held || held.Number != hint.Number || (unlessWritten && held.Writes != hint.Writes)) return;
            lock (_lock)
            {
                if (rows != _rows) return;
                rows.Remove(held);
                removed.Add(held);
                _putOff.Remove(held.Number);
                _left.Add(held.Range);
                Count(held, -1);
            }
        }
    }

    private void Count(Hint hint, int sign)
    {
        (_count, _bytes) = (_count + sign, _bytes + (sign * hint.Bytes));
        _counts[(hint.Range, hint.N)] = _counts.GetValueOrDefault((hint.Range, hint.N)) + sign;
    }

    private void Refuse(int range)
    {
        _left.Add(range);
        Drop(1);
        if (!_hasRefused) logger.HintsDropped(target, _bytes);
        _hasRefused = true;
    }

    private void Drop(long count)
    {
        _dropped += count;
        HandoffMetrics.Hints.Add(count, "dropped");
    }

    /// <summary>When the last write of the key was made. A value that was touched has an older time than that.</summary>
    private DateTimeOffset WrittenAt(VersionSet set) => set.Siblings.IsEmpty
        ? time.GetUtcNow()
        : DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(
            set.Siblings.Max(static sibling => sibling.Written.UnixMilliseconds),
            set.Context.Vector.Select(static entry => entry.TouchedAt).DefaultIfEmpty().Max()));
}
