using OrleansKv.Storage;
using OrleansKv.Storage.Index;

namespace OrleansKv.Replicas;

/// <summary>Which keys a node still adds to those that it holds. The numbers are those of a metric.</summary>
internal enum MemoryLevel
{
    Normal,

    /// <summary>None from clients. A reserve is left for repair and deletes: replicas must agree on a key before they forget it.</summary>
    Full,

    /// <summary>None: the reserve is used up too.</summary>
    Exhausted,
}

/// <summary>
/// Decides whether the node has memory for another key. Only a full garbage collection changes the level, so garbage refuses nothing.
/// Keys in an index on disk take no memory, and are never refused or delayed. Safe for concurrent use.
/// </summary>
internal sealed class NodeMemory(
    CoordinationOptions options, IHeap heap, TimeProvider time, ILogger<NodeMemory> logger, NodeIndex? index = null)
{
    /// <summary>A fast import must not run far between two of the node's regular checks.</summary>
    internal const int KeysPerCheck = 1_024;

    /// <summary>A level ends below this share of its threshold.</summary>
    private const double Hysteresis = 0.93;

    /// <summary>Just below a threshold, the heap must grow by this share of the limit before it is collected again.</summary>
    private const double GrowthToCollect = 0.02;

    private static readonly TimeSpan LeastPause = TimeSpan.FromSeconds(1);

    /// <summary>A short-lived key is reaped within about ten seconds, and a node also holds those that two others create.</summary>
    private static readonly TimeSpan FillTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Burst = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Lock _paceLock = new();
    private volatile MemoryLevel _level;
    private long _collectedAt = time.GetTimestamp();
    private int _newKeys;
    private long _addedBytes;
    private long _freedBytes;
    private long _roomBytes = long.MaxValue;
    private long _paidUntil;

    /// <summary>Unknown until the first check, because the store opens after this is created.</summary>
    private bool? _areKeysOnDisk;

    public MemoryLevel Level => _level;

    public long UsedBytes => heap.LiveBytes;

    /// <summary>The live bytes at which the node is full.</summary>
    public long LimitBytes => (long)(heap.LimitBytes * options.MaxMemoryShare);

    /// <summary>True when dead keys should be reaped in a hurry.</summary>
    public bool IsNearlyFull => _areKeysOnDisk != true && heap.LiveBytes > LimitBytes / 4 * 3;

    /// <summary>An estimate of the memory that all new keys have asked for since the start.</summary>
    public long AddedBytes => Volatile.Read(ref _addedBytes);

    private long ReserveEnd => LimitBytes + ((heap.LimitBytes - LimitBytes) / 3);

    /// <summary>Nothing but a collection shows that a full node has room again. It takes longer on a large heap.</summary>
    private TimeSpan PauseWhileFull => TimeSpan.FromSeconds(10 + (heap.LiveBytes >> 25));

    /// <summary>False for a delete, and for a further cell of a counter that exists.</summary>
    public static bool AddsValue(ObjectKey key, VersionSet set) => CellNames.IsBucket(key.Bucket)
        ? CellExpiry.EndOf(set) > 0 && !CellNames.IsShare(key.Key)
        : set.Siblings.Any(static sibling => !sibling.Content.IsTombstone);

    /// <summary>Whether a replica may add a key that it does not hold. The cluster's own records always fit.</summary>
    public bool Admits(ObjectKey key, bool mayUseReserve)
    {
        Interlocked.Add(ref _addedBytes, BytesOf(key));
        if (Interlocked.Increment(ref _newKeys) % KeysPerCheck == 0) Check();
        return _level <= (mayUseReserve ? MemoryLevel.Full : MemoryLevel.Normal)
            || key.Bucket == SyncedWrites.Buckets || RegisterRecords.IsInternal(key.Bucket);
    }

    /// <summary>Notes a client's new key. If it expires soon, it counts toward <see cref="PauseBefore"/>.</summary>
    public void Created(ObjectKey key, ValueContent content)
    {
        if (content.ExpiresAt is null || !content.HasExpired(time.GetUtcNow() + FillTime)) return;
        var (now, cost) = (time.GetElapsedTime(0).Ticks, FillTime.Ticks * BytesOf(key) / Volatile.Read(ref _roomBytes));
        lock (_paceLock) _paidUntil = Math.Min(Math.Max(_paidUntil, now) + cost, now + Burst.Ticks + (options.ReplicaTimeout.Ticks / 4));
    }

    /// <summary>
    /// How long to hold back a client's new key. Clients that would fill the free memory with short-lived keys before reaping frees it
    /// are slowed down, and so not refused. The deadline is in Unix milliseconds.
    /// </summary>
    public TimeSpan PauseBefore(long deadline)
    {
        var pause = Volatile.Read(ref _paidUntil) - Burst.Ticks - time.GetElapsedTime(0).Ticks;
        if (pause <= 0) return TimeSpan.Zero;
        var left = deadline - time.GetUtcNow().ToUnixTimeMilliseconds();
        return TimeSpan.FromMilliseconds(Math.Clamp(left / 2, 0, pause / TimeSpan.TicksPerMillisecond));
    }

    /// <summary>Notes a reaped key. After many, a full node checks at once whether it has room.</summary>
    public void Freed(ObjectKey key) => Interlocked.Add(ref _freedBytes, BytesOf(key));

    /// <summary>Sets the level by the last full collection, and starts another if that could change the level.</summary>
    public void Check()
    {
        lock (_lock)
        {
            _areKeysOnDisk ??= index?.Current.IsOnDisk ?? false;
            var (before, live, survived) = (_level, heap.LiveBytes, heap.SurvivedBytes);
            _level = LevelAt(live);
            if (_areKeysOnDisk == false) Volatile.Write(ref _roomBytes, Math.Max(LimitBytes - live, LimitBytes / 32));
            if (before == MemoryLevel.Normal && _level != before) logger.MemoryFull(live >> 20, heap.LimitBytes >> 20);
            if (before != MemoryLevel.Normal && _level == MemoryLevel.Normal) logger.MemoryFreed(live >> 20, heap.LimitBytes >> 20);

            var pause = time.GetElapsedTime(_collectedAt);
            var mayRise = LevelAt(survived) > _level && survived - live >= GrowthToCollect * heap.LimitBytes && pause >= LeastPause;
            var hasFreed = Volatile.Read(ref _freedBytes) >= GrowthToCollect * heap.LimitBytes;
            var mayFall = _level != MemoryLevel.Normal && pause >= (hasFreed ? LeastPause : PauseWhileFull);
            // An idle process collects nothing by itself, and would keep the memory of reaped keys.
            var mayShrink = Volatile.Read(ref _freedBytes) >= Math.Max(survived / 16, 1 << 20) && pause >= PauseWhileFull * 3;
            if (!mayRise && !mayFall && !mayShrink) return;
            Volatile.Write(ref _freedBytes, 0);
            _collectedAt = time.GetTimestamp();
            heap.Collect();
        }
    }

    private static long BytesOf(ObjectKey key) => 128 + (sizeof(char) * key.Key.Length);

    private MemoryLevel LevelAt(long bytes) =>
        _areKeysOnDisk == true ? MemoryLevel.Normal
        : bytes >= ReserveEnd * (_level == MemoryLevel.Exhausted ? Hysteresis : 1) ? MemoryLevel.Exhausted
        : bytes >= LimitBytes * (_level == MemoryLevel.Normal ? 1 : Hysteresis) ? MemoryLevel.Full
        : MemoryLevel.Normal;
}
