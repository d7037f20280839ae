using System.Collections.Concurrent;
using OrleansKv.Configuration;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Handoff;

/// <summary>
/// Which writes this node keeps for nodes that could not be reached (DeCandia et al., "Dynamo", section 4.6). The writes themselves are
/// durable in the node's replicas, so that after a restart the table is made again from them. Used by all replicas of the silo.
/// </summary>
public sealed class HintTable(HandoffOptions options, ILocalSiloDetails silo, TimeProvider time, ILogger<HintTable> logger)
    : ICommitObserver
{
    private readonly ConcurrentDictionary<string, HintQueue> _queues = new(StringComparer.Ordinal);

    /// <summary>Bounds the heap that all hints take. Exchanges and hand-over move the writes that get no hint.</summary>
    internal HintMemory Memory { get; init; } = new(2 * ProcessMemory.Limit(16 << 20));

    /// <summary>True when there is no hint, and nothing is left of any that <see cref="TakeLeft"/> has not told yet.</summary>
    internal bool IsEmpty => _queues.Values.All(static queue => queue.IsEmpty && !queue.HasLeft);

    /// <summary>The hints for each node that there ever were some for, in the order of the names.</summary>
    internal IEnumerable<KeyValuePair<string, HintQueue>> Queues => _queues.OrderBy(static queue => queue.Key, StringComparer.Ordinal);

    /// <summary>The hints for a node.</summary>
    internal HintQueue For(string target) => _queues.GetOrAdd(target, name => new HintQueue(name, options, Memory, time, logger));

    /// <summary>True when a key is kept for somebody.</summary>
    internal bool Has(ObjectKey key) => _queues.Any(queue => queue.Value.Has(key));

    internal bool HasAnyFor(string target) => _queues.TryGetValue(target, out var queue) && !queue.IsEmpty;

    void ICommitObserver.OnCommitted(in Commit commit) => Add(commit.Range, commit.Key, commit.Set, commit.StandIn);

    /// <summary>Notes a write that is durable in this node's replica and that others are to have, if there are any.</summary>
    internal void Add(int range, ObjectKey key, VersionSet set, StandIn? standIn)
    {
        if (standIn is null) return;
        foreach (var target in standIn.Targets)
            if (target != silo.Name) For(target).Add(range, key, set, standIn.N);
    }

    /// <inheritdoc cref="HintQueue.TakeLeft"/>
    internal IEnumerable<int> TakeLeft() => _queues.Values.SelectMany(static queue => queue.TakeLeft());

    /// <summary>What is kept for whom.</summary>
    internal ImmutableArray<HintsView> View() => [.. Queues.Select(static queue => queue.Value.View())];
}

/// <summary>The heap that the hints for all nodes share. Safe for concurrent use.</summary>
internal sealed class HintMemory(long maxBytes)
{
    private long _free = maxBytes;

    /// <summary>A queue grows only while it is smaller than what is free, so one dead node leaves room for the next.</summary>
    public bool HasRoomFor(long queueBytes) => queueBytes < Volatile.Read(ref _free);

    public void Add(long bytes) => Interlocked.Add(ref _free, -bytes);
}

/// <summary>The hints for one node, the oldest first. Safe for concurrent use.</summary>
internal sealed class HintQueue(string target, HandoffOptions options, HintMemory memory, TimeProvider time, ILogger logger)
{
    /// <summary>What a hint takes beside its values, roughly.</summary>
    private const int EntryBytes = 256;

    /// <summary>Among this many of the oldest hints, those of one range are sent together.</summary>
    private const int BatchWindow = 2_048;

    private readonly Lock _lock = new();
    private readonly LinkedList<Hint> _hints = [];
    private readonly Dictionary<ObjectKey, LinkedListNode<Hint>> _byKey = [];
    private readonly Dictionary<ObjectKey, (TimeSpan Until, TimeSpan Wait)> _putOff = [];
    private HashSet<int> _left = [];
    private RingSnapshot? _ring;
    private long _bytes;
    private long _heapBytes;
    private long _delivered;
    private long _dropped;

    public bool IsEmpty => View().Count == 0;

    /// <summary>True when <see cref="TakeLeft"/> has something to tell.</summary>
    public bool HasLeft
    {
        get
        {
            lock (_lock) return _left.Count > 0;
        }
    }

    private TimeSpan Now => time.GetElapsedTime(0);

    public bool Has(ObjectKey key)
    {
        lock (_lock) return _byKey.ContainsKey(key);
    }

    /// <summary>Notes a write, unless too much waits already.</summary>
    public void Add(int range, ObjectKey key, VersionSet set, int n)
    {
        var bytes = EntryBytes + set.ValueBytes();
        lock (_lock)
        {
            if (!_byKey.TryGetValue(key, out var place))
            {
                if ((_bytes + bytes > options.MaxBytesPerTarget || !memory.HasRoomFor(_heapBytes)) && _hints.Count > 0)
                {
                    _left.Add(range);
                    Drop();
                    if (_dropped == 1) logger.HintsDropped(target, _bytes);
                    return;
                }

                _byKey.Add(key, place = _hints.AddLast(new Hint(range, key, n, WrittenAt(set))));
                CountHeap(key, 1);
            }

            _bytes += bytes - place.Value.Bytes;
            place.Value.Bytes = bytes;
            place.Value.Writes++;
        }
    }

    /// <summary>The oldest hints that are to be sent now, as many as may go at once, with the writes that each stands for.</summary>
    public List<(Hint Hint, int Writes)> Due()
    {
        lock (_lock)
        {
            var (due, bytes, now) = (new List<(Hint Hint, int Writes)>(), 0L, Now);
            // One that was put off holds up no other.
            var oldest = _hints.Where(hint => !_putOff.TryGetValue(hint.Key, out var wait) || now >= wait.Until).Take(BatchWindow);
            foreach (var hint in oldest.GroupBy(static hint => hint.Range).SelectMany(static range => range))
            {
                if (due.Count == options.MaxConcurrent || (due.Count > 0 && bytes + hint.Bytes > options.MaxBytesInFlight)) break;
                due.Add((hint, hint.Writes));
                bytes += hint.Bytes;
            }

            return due;
        }
    }

    public bool WasPutOff(Hint hint)
    {
        lock (_lock) return _putOff.ContainsKey(hint.Key);
    }

    /// <summary>Has a hint wait that the target did not take: each time twice as long.</summary>
    public void PutOff(Hint hint)
    {
        lock (_lock)
        {
            var wait = new Backoff(options.RetryInterval, options.MaxRetryInterval).After(_putOff.GetValueOrDefault(hint.Key).Wait);
            if (_byKey.ContainsKey(hint.Key)) _putOff[hint.Key] = (Now + wait, wait);
        }
    }

    /// <summary>Ends a hint, unless it stands for more writes by now than it did then.</summary>
    public void End(Hint hint, int writes, bool isDelivered)
    {
        lock (_lock)
        {
            if (hint.Writes != writes || !Remove(hint) || !isDelivered) return;
            _delivered++;
            HandoffMetrics.Hints.Add(1, "delivered");
        }
    }

    /// <summary>Gives up hints for a node that is away, if they are too old. What it did not take before, it may take once back.</summary>
    public void DropOlderThan(DateTimeOffset oldest)
    {
        lock (_lock)
        {
            _putOff.Clear();
            while (_hints.First is { Value: var hint } && hint.Since < oldest)
            {
                Remove(hint);
                Drop();
            }
        }
    }

    /// <summary>Ends the hints for keys of which the target is no home replica any more.</summary>
    public void Follow(RingSnapshot ring)
    {
        lock (_lock)
        {
            if (ReferenceEquals(ring, _ring)) return;
            _ring = ring;
            foreach (var hint in _hints.Where(hint => !IsHome(hint)).ToList()) Remove(hint);
        }

        bool IsHome(Hint hint) => !ring.IsRemoved(target) && ring.LayoutOf(hint.Range).PlaceOf(target) < hint.N;
    }

    /// <summary>The ranges of keys that hints have ended of, or were not made for, since this was last asked.</summary>
    public IReadOnlySet<int> TakeLeft()
    {
        lock (_lock) return Interlocked.Exchange(ref _left, []);
    }

    public HintsView View()
    {
        lock (_lock) return new HintsView(target, _hints.Count, _bytes, _hints.First?.Value.Since, _delivered, _dropped);
    }

    private bool Remove(Hint hint)
    {
        // There may be another one for the key by now.
        if (!_byKey.TryGetValue(hint.Key, out var place) || !ReferenceEquals(place.Value, hint)) return false;
        _hints.Remove(place);
        _byKey.Remove(hint.Key);
        _putOff.Remove(hint.Key);
        _left.Add(hint.Range);
        _bytes -= hint.Bytes;
        CountHeap(hint.Key, -1);
        return true;
    }

    private void CountHeap(ObjectKey key, int sign)
    {
        var bytes = sign * (EntryBytes + (sizeof(char) * (key.Bucket.Length + key.Key.Length)));
        _heapBytes += bytes;
        memory.Add(bytes);
    }

    private void Drop()
    {
        _dropped++;
        HandoffMetrics.Hints.Add(1, "dropped");
    }

    /// <summary>When the last write of the key was made. A value that was touched has an older time than that.</summary>
    private DateTimeOffset WrittenAt(VersionSet set) => set.Siblings.IsEmpty
        ? time.GetUtcNow()
        : DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(
            set.Siblings.Max(static sibling => sibling.Written.UnixMilliseconds),
            set.Context.Vector.Select(static entry => entry.TouchedAt).DefaultIfEmpty().Max()));
}

/// <summary>A key that this node keeps for another one. The write itself is in the node's replica of the range.</summary>
/// <param name="Range">The range of the key.</param>
/// <param name="Key">The key.</param>
/// <param name="N">The number of home replicas of the key's bucket.</param>
/// <param name="Since">When the write was made.</param>
internal sealed record Hint(int Range, ObjectKey Key, int N, DateTimeOffset Since)
{
    /// <summary>Bytes of the values as of the last write, roughly.</summary>
    public long Bytes { get; set; }

    /// <summary>Counts the writes of the key that came in: what was read before the last one is not the newest.</summary>
    public int Writes { get; set; }
}
