using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Where the newest record of each key of a range is. A batch brings what all have written, so that there is a
/// lock, which almost never finds anybody.
/// </summary>
internal sealed class RangeIndex(int range, VersionSetCache cache, SegmentUsage usage, ConcurrentDictionary<string, string> buckets)
{
    private readonly Lock _lock = new();
    private readonly KeyParts _places = new();
    private readonly BallotCeilings _ballots = new();
    private long _liveBytes;

    /// <summary>The bucket of the last record. All keys of a bucket share one string.</summary>
    private string _lastBucket = "";

    public int Range { get; } = range;

    /// <summary>The keys that are there, damaged ones included.</summary>
    public int Count { get { lock (_lock) return _places.Count; } }

    /// <summary>Bytes of the keys' newest records.</summary>
    public long LiveBytes { get { lock (_lock) return _liveBytes; } }

    /// <summary>The place of a key's newest record.</summary>
    public bool TryFind(ObjectKey key, out RecordPlace place)
    {
        lock (_lock) return _places.TryFind(key, out place);
    }

    /// <summary>The place of a key's newest record, and its set if that is in the cache.</summary>
    public bool TryFind(ObjectKey key, out RecordPlace place, out VersionSet? cached)
    {
        lock (_lock)
        {
            cached = null;
            if (!_places.TryFind(key, out place)) return false;
            if (!place.IsDamaged) cached = cache.Find(Range, key);
            return true;
        }
    }

    /// <summary>The place of a key's newest record, unless that is damaged.</summary>
    public bool TryFindHeld(ObjectKey key, out RecordPlace place) => TryFind(key, out place) && !place.IsDamaged;

    /// <inheritdoc cref="IRangeStore.HoldsLower"/>
    public bool HoldsLower(ObjectKey key, long ballot)
    {
        lock (_lock) return TryFindHeld(key, out var place) && _ballots.IsBelow(key.Bucket, place, ballot);
    }

    public ObjectKey? NameOf(ulong hash)
    {
        lock (_lock) return _places.NameOf(hash);
    }

    /// <summary>Enters a record unless the key has a later one. A removal takes its key out, so no earlier record may follow it.</summary>
    public void Apply(ObjectKey key, RecordPlace place, VersionSet? set)
    {
        lock (_lock)
        {
            if (Removal.Is(key, place))
            {
                Remove(key, place);
                return;
            }

            if (key.Bucket != _lastBucket) _lastBucket = buckets.GetOrAdd(key.Bucket, key.Bucket);
            _ballots.NoteWrite(_lastBucket, place, set);
            ref var known = ref _places.FindOrAdd(key with { Bucket = _lastBucket }, out var isKnown);
            if (isKnown)
            {
                if (known.Position > place.Position) return;
                Note(known, -1);
                // What nobody has read is not worth the place of another: the system's cache has it, and each value that lives on costs
                // the collector more than a first read.
                if (set is not null) cache.Put(Range, key, set, place.Length, onlyInPlace: true);
            }

            known = place;
            Note(place, 1);
        }
    }

    /// <summary>Keeps what was read of a key, unless it has been written since.</summary>
    public void Keep(ObjectKey key, RecordPlace place, VersionSet set)
    {
        lock (_lock)
        {
            if (_places.TryFind(key, out var known) && known == place) cache.Put(Range, key, set, place.Length);
        }
    }

    /// <summary>Marks a key whose newest record turned out to be damaged; false when that is not its newest any more, or is marked already.</summary>
    public bool TryMarkDamaged(ObjectKey key, RecordPlace place)
    {
        lock (_lock)
        {
            if (!_places.TryFind(key, out var known) || known != place) return false;
            Replace(key, known, place with { Length = 0 });
            return true;
        }
    }

    /// <summary>True for a key's newest record, unless it is known to be damaged, and for a removal of a key that is absent.</summary>
    public bool IsAt(ObjectKey key, RecordPlace place) => TryFind(key, out var known) ? known == place : Removal.Is(key, place);

    /// <summary>Makes a copy what reads see, unless the key has been written since. Damage found meanwhile at the old place matters no more.</summary>
    public void Move(ObjectKey key, RecordPlace from, RecordPlace to, ReadOnlySpan<byte> record)
    {
        lock (_lock)
        {
            if (Removal.Is(key, to)) usage.AddRemovals(to.Segment, to.Length);
            _ballots.NoteCopy(key.Bucket, from, to, record);
            if (_places.TryFind(key, out var known) && known.Position == from.Position) Replace(key, known, to);
        }
    }

    /// <summary>The keys whose newest record is at one of some places.</summary>
    public List<(ObjectKey Key, RecordPlace Place)> Where(Func<RecordPlace, bool> isWanted) =>
        [.. Scan(isWanted).Select(static entry => (entry.Key.ToKey(), entry.Place))];

    /// <summary>The same, in little memory and without strings. Keys that are written or removed meanwhile may show either state.</summary>
    public IEnumerable<(KeyText Key, RecordPlace Place)> Scan(Func<RecordPlace, bool> isWanted)
    {
        List<(KeyText, RecordPlace)> found = [];
        for (ulong? next = 0; next is { } from; found.Clear())
        {
            lock (_lock)
            {
                (var part, next) = _places.PartAt(from);
                foreach (var (key, place) in part)
                    if (isWanted(place)) found.Add((key, place));
            }

            foreach (var entry in found) yield return entry;
        }
    }

    /// <summary>A scan of the keys that are not known to be damaged.</summary>
    public IEnumerable<StoredKey> List() =>
        Scan(static place => !place.IsDamaged).Select(static entry => new StoredKey(entry.Key.ToKey(), entry.Place.Digest));

    private void Remove(ObjectKey key, RecordPlace removal)
    {
        usage.AddRemovals(removal.Segment, removal.Length);
        if (!_places.TryFind(key, out var known) || known.Position > removal.Position) return;
        Note(known, -1);
        cache.Remove(Range, key);
        _places.Remove(key);
    }

    private void Replace(ObjectKey key, RecordPlace known, RecordPlace place)
    {
        Note(known, -1);
        Note(place, 1);
        _places.FindOrAdd(key, out _) = place;
    }

    /// <summary>Notes that a record is its key's newest now, or no longer.</summary>
    private void Note(RecordPlace place, int by)
    {
        usage.Count(place, by);
        _liveBytes += by * place.Length;
    }
}

/// <summary>Where the newest record of a key is: 16 bytes for each key of the node.</summary>
/// <param name="Segment">The segment's number.</param>
/// <param name="Offset">Where in the segment the record begins.</param>
/// <param name="Length">The record's length in bytes; 0 when it is known to be damaged.</param>
/// <param name="Digest">The digest of the version set: equal sets have equal ones, on every node. See <see cref="RecordDigest"/>.</param>
internal readonly record struct RecordPlace(int Segment, int Offset, int Length, uint Digest)
{
    public bool IsDamaged => Length == 0;

    /// <summary>The record's place in the order of the log.</summary>
    public ulong Position => RecordFormat.Position(Segment, Offset);

    /// <summary>Where records of a list, in the order of the log, end that are near enough to each other to be read together.</summary>
    internal static int EndOfRun<T>(List<T> records, Func<T, RecordPlace> placeOf, int first, int gapBytes, int mostBytes)
    {
        var start = placeOf(records[first]);
        var behind = first + 1;
        for (var end = start.Offset + start.Length; behind < records.Count; behind++)
        {
            var next = placeOf(records[behind]);
            if (next.Segment != start.Segment || next.Offset - end > gapBytes) break;
            end = next.Offset + next.Length;
            if (end - start.Offset > mostBytes) break;
        }

        return behind;
    }
}

/// <summary>
/// How many bytes of each segment are live: those of the newest record of a key. All others are dead, the store's own records
/// included, as each segment begins with all that still matters of them. Removals are counted apart: the index does not know them.
/// </summary>
internal sealed class SegmentUsage
{
    private readonly Lock _lock = new();
    private readonly Dictionary<int, Use> _uses = [];
    private long _allRemovalBytes;

    /// <summary>Bytes of all removals that were recovered or written since the store was opened.</summary>
    internal long AllRemovalBytes { get { lock (_lock) return _allRemovalBytes; } }

    /// <summary>Live bytes of all segments.</summary>
    internal long LiveBytes { get { lock (_lock) return _uses.Values.Sum(static use => use.LiveBytes); } }

    internal Use Of(int segment)
    {
        lock (_lock) return _uses.GetValueOrDefault(segment);
    }

    /// <summary>A segment is gone.</summary>
    internal void Forget(int segment)
    {
        lock (_lock) _uses.Remove(segment);
    }

    /// <summary>Enters a record that is its key's newest now, or takes out one that is no longer.</summary>
    internal void Count(RecordPlace place, int by)
    {
        lock (_lock)
        {
            ref var use = ref CollectionsMarshal.GetValueRefOrAddDefault(_uses, place.Segment, out _);
            use = new Use(use.LiveBytes + (by * place.Length), use.DamagedKeys + (place.IsDamaged ? by : 0), use.RemovalBytes);
        }
    }

    internal void AddRemovals(int segment, long bytes)
    {
        lock (_lock)
        {
            ref var use = ref CollectionsMarshal.GetValueRefOrAddDefault(_uses, segment, out _);
            use = use with { RemovalBytes = use.RemovalBytes + bytes };
            _allRemovalBytes += Math.Max(0, bytes);
        }
    }

    /// <summary>What a segment holds that nothing later has replaced.</summary>
    /// <param name="LiveBytes">Bytes of whole records.</param>
    /// <param name="DamagedKeys">Keys that read as damaged because of the segment.</param>
    /// <param name="RemovalBytes">Bytes of removals, also of keys that were written again.</param>
    internal readonly record struct Use(long LiveBytes, int DamagedKeys, long RemovalBytes);
}

/// <summary>Tells the record of an empty version set, which says that a key was removed, by what the index has of it.</summary>
internal static class Removal
{
    /// <summary>A set with anything in it takes more bytes than the empty one by more than this.</summary>
    private const int SlackBytes = 2 * RecordFormat.Alignment;

    private static readonly int EmptyBytes = VersionSetCodec.Write(VersionSet.Empty, new byte[VersionSetCodec.MaxLengthOf(VersionSet.Empty)]);

    /// <summary>The digests of an empty set, one for each number of zeros that may fill its record up, as keys of all lengths have them.</summary>
    private static readonly uint[] Digests =
        [.. Enumerable.Range(0, RecordFormat.Alignment).Select(static length => RecordCodec.DigestOf(0, new ObjectKey("", new string('k', length)), VersionSet.Empty))];

    /// <summary>True for the record of an empty set.</summary>
    internal static bool Is(ObjectKey key, RecordPlace place) =>
        Array.IndexOf(Digests, place.Digest) >= 0 && !place.IsDamaged
        && place.Length <= RecordFormat.LengthOf(RecordCodec.KeyLengthOf(KeyText.Of(key)) + SlackBytes, EmptyBytes);
}
