using System.Runtime.InteropServices;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

/// <summary>
/// One key range of a <see cref="KeyIndex"/>. Its totals and Merkle leaves are in memory, and all else is rows. It shows a write just
/// before the writer hears that it is durable. Safe for concurrent use.
/// </summary>
internal sealed partial class RangeKeys(KeyIndex index, int range)
{
    public const int LeafBits = 10;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Bucket> _buckets = new(StringComparer.Ordinal);
    private readonly List<Bucket> _unsaved = [];

    /// <summary>The sum of each leaf over the buckets with exactly so many home replicas.</summary>
    private readonly ulong[]?[] _leaves = new ulong[BucketRules.MaxN + 1][];
    private Bucket? _lastBucket;
    private long _count;
    private long _intents;
    private long _heads;

    public KeyIndex Index => index;

    public int Range => range;

    /// <summary>The keys, damaged ones included.</summary>
    public long Count => Volatile.Read(ref _count);

    /// <summary>The keys that a transaction holds.</summary>
    public long Intents => Volatile.Read(ref _intents);

    /// <inheritdoc cref="BucketTotals.Heads"/>
    public long Heads => Volatile.Read(ref _heads);

    /// <summary>The buckets that have keys here, if only damaged ones.</summary>
    public List<(string Name, BucketTotals Totals)> Buckets
    {
        get
        {
            lock (_lock)
            {
                var held = new List<(string, BucketTotals)>(_buckets.Count);
                foreach (var (name, bucket) in _buckets)
                    if (bucket.Totals != default) held.Add((name, bucket.Totals));
                return held;
            }
        }
    }

    public static int LeafOf(ulong hash) => (int)(hash >> (64 - LeafBits));

    public BucketTotals TotalsOf(string bucket)
    {
        lock (_lock) return _buckets.GetValueOrDefault(bucket)?.Totals ?? default;
    }

    public bool Holds(string bucket) => TotalsOf(bucket) != default;

    public long Sum(Func<BucketTotals, long> figure)
    {
        lock (_lock) return _buckets.Values.Sum(bucket => figure(bucket.Totals));
    }

    /// <summary>Finds a key at once, also a damaged one. False if that would block.</summary>
    public bool TryFind(ObjectKey key, out PlacedKey? found)
    {
        var (hash, row) = (KeyHash.Of(key), default(byte[]));
        var isKnown = IsKnownAbsent(hash) ? index.Damage is null : TryGet(KeyRow(hash), out row);
        found = PlacedKey.Find(row, key, out _);
        return isKnown;
    }

    public ValueTask<PlacedKey?> FindAsync(ObjectKey key) => TryFind(key, out var found) ? new(found) : FindAsideAsync(key);

    /// <summary>The counts of the value that a cell belongs to.</summary>
    public async ValueTask<CellCounts> CountCellsAsync(ObjectKey cell)
    {
        if (!TryGet(ValueRow(RowKind.Value, cell), out var row)) row = await index.RunAsync(() => Get(ValueRow(RowKind.Value, cell)));
        return CellCounts.Read(new RowReader(row));
    }

    /// <summary>Runs scans and lookups on a thread that may block. They must end within the call, and touch no state of a grain.</summary>
    /// <exception cref="IOException">The index cannot be read.</exception>
    public ValueTask<T> ScanAsync<T>(Func<RangeScan, T> read) => index.RunAsync(() => read(new RangeScan(this)));

    /// <inheritdoc cref="RangeScan.TrimmedHeads"/>
    public ValueTask<ImmutableArray<string>> FindTrimmedHeadsAsync(string bucket) =>
        TotalsOf(bucket).Heads == 0 ? new(ImmutableArray<string>.Empty) : ScanAsync(scan => scan.TrimmedHeads(bucket));

    /// <summary>The keys whose newest record is at a wanted place, in pages.</summary>
    /// <exception cref="IOException">The index cannot be read.</exception>
    public async IAsyncEnumerable<List<PlacedKey>> PagePlacesAsync(Func<RecordPlace, bool> isWanted)
    {
        for (ulong? next = Count > 0 ? 0UL : null; next is { } first;)
        {
            (var page, next) = await ScanAsync(scan => scan.PageOfPlaces(isWanted, first));
            if (page.Count > 0) yield return page;
        }
    }

    /// <summary>The number of home replicas under which the leaves have a bucket's keys; 0 while they lack them.</summary>
    public int ReplicasOf(string bucket)
    {
        lock (_lock) return _buckets.GetValueOrDefault(bucket) is { IsCounted: true } counted ? counted.Replicas : 0;
    }

    /// <summary>A leaf's sum over the buckets with so many home replicas or more.</summary>
    public ulong Leaf(int sharedBy, int leaf)
    {
        var sum = 0UL;
        foreach (var leaves in _leaves.AsSpan(sharedBy)) sum = unchecked(sum + (leaves?[leaf] ?? 0));
        return sum;
    }

    /// <summary>
    /// Enters buckets into the leaves. The store does not know their N, so this costs a scan of each after a start, and after a change.
    /// </summary>
    /// <exception cref="IOException">The index cannot be read.</exception>
    public async ValueTask SetReplicasAsync(IEnumerable<KeyValuePair<string, int>> replicas)
    {
        index.ThrowIfDamaged();
        var changed = replicas.Where(each => ReplicasOf(each.Key) != each.Value).ToList();
        if (changed.Count > 0) await index.RunLongAsync(() => changed.Sum(each => Recount(each.Key, each.Value)));
    }

    /// <summary>Reads all of the range's keys, and compares them with its totals. Returns their number.</summary>
    /// <exception cref="StoreUnavailableException">The index is damaged.</exception>
    public ValueTask<long> VerifyAsync() => index.RunLongAsync(() =>
    {
        IRowCursor cursor;
        List<(string Name, BucketTotals Totals)> buckets;
        lock (index.Writer) (buckets, cursor) = (Buckets, new RangeScan(this).SeekHashes(0, ulong.MaxValue));
        var checksum = buckets.Aggregate(0UL, static (sum, bucket) => sum ^ bucket.Totals.Checksum);
        foreach (var (key, _) in RangeScan.Entries(() => cursor, static place => !place.IsDamaged))
            checksum ^= BucketTotals.TermOf(key.Hash, key.Digest);
        return checksum == 0 ? buckets.Sum(static bucket => bucket.Totals.Keys) : throw new IOException("Its keys differ from its totals.");
    });

    /// <summary>Finds a key, also a damaged one, on a thread that may block.</summary>
    public PlacedKey? Find(ObjectKey key) => PlacedKey.Find(GetKeyRow(KeyHash.Of(key)), key, out _);

    public RowWriter KeyRow(ulong hash) => RowWriter.Key(RowKind.Key, range).Fixed64(hash);

    public RowWriter ValueRow(RowKind kind, ObjectKey cell) =>
        RowWriter.Key(kind, range).Text(cell.Bucket).Byte(0).Text(CellNames.ValueOf(cell.Key)).Byte(0);

    public byte[]? Get(RowWriter key) => index.Rows.TryGet(key.Span, mayBlock: true, out var value) ? value : null;

    private byte[]? GetKeyRow(ulong hash) => IsKnownAbsent(hash) ? null : Get(KeyRow(hash));

    private bool TryGet(RowWriter key, out byte[]? value) =>
        index.Rows.TryGet(key.Span, mayBlock: false, out value) && index.Damage is null;

    private ValueTask<PlacedKey?> FindAsideAsync(ObjectKey key) => index.RunAsync(() => Find(key));

    /// <summary>Writes go to the new leaves from one moment on. A scan of that moment then moves the rest, and returns how many.</summary>
    private long Recount(string name, int replicas)
    {
        if (ReplicasOf(name) == replicas) return 0;
        var (sums, count, checksum) = (new ulong[1 << LeafBits], 0L, 0UL);
        IRowCursor cursor;
        Bucket bucket;
        int before;
        lock (index.Writer)
        {
            cursor = new RangeScan(this).SeekNames(RowKind.Name, name, "", null);
            lock (_lock)
            {
                bucket = BucketOf(name);
                (before, checksum, bucket.Replicas, bucket.IsCounted) = (bucket.Replicas, bucket.Totals.Checksum, replicas, false);
            }
        }

        foreach (var key in new RangeScan(this).States(() => cursor, RowWriter.TableBytes))
        {
            if (key.Is(KeyTraits.Damaged)) continue;
            var (hash, digest) = key.Held;
            var term = BucketTotals.TermOf(hash, digest);
            (sums[LeafOf(hash)], checksum, count) = (unchecked(sums[LeafOf(hash)] + term), checksum ^ term, count + 1);
        }

        if (checksum != 0) throw new IOException("Its names differ from its totals.");
        lock (_lock)
        {
            for (var leaf = 0; leaf < sums.Length; leaf++)
            {
                AddToLeaf(before, leaf, unchecked(0 - sums[leaf]));
                AddToLeaf(replicas, leaf, sums[leaf]);
            }

            bucket.IsCounted = true;
        }

        return count;
    }

    private void AddToLeaf(int replicas, int leaf, ulong term)
    {
        if (replicas == 0 || term == 0) return;
        ref var sum = ref (_leaves[replicas] ??= new ulong[1 << LeafBits])[leaf];
        sum = unchecked(sum + term);
    }

    private Bucket BucketOf(string name) => _lastBucket?.Name == name
        ? _lastBucket
        : _lastBucket = CollectionsMarshal.GetValueRefOrAddDefault(_buckets, name, out _) ??= new Bucket(name);

    private sealed class Bucket(string name)
    {
        public string Name => name;

        public BucketTotals Totals { get; set; }

        public int Replicas { get; set; }

        public bool IsCounted { get; set; }

        public bool IsUnsaved { get; set; }
    }
}
