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
    private readonly KeyPlaces _places = new();
    private readonly BallotCeilings _ballots = new();

    /// <summary>Removed keys among those of the index: the log may have older records of them.</summary>
    private int _removed;
    private readonly Dictionary<int, int> _removedBySegment = [];
    private long _liveBytes;

    /// <summary>The bucket of the last record. All keys of a bucket share one string.</summary>
    private string _lastBucket = "";

    public int Range { get; } = range;

    /// <summary>The keys that are there, damaged ones included.</summary>
    public int Count { get { lock (_lock) return _places.Count - _removed; } }

    /// <summary>Bytes of the keys' newest records.</summary>
    public long LiveBytes { get { lock (_lock) return _liveBytes; } }

    /// <summary>The keys that were removed, and are remembered for that.</summary>
    public int RemovedCount { get { lock (_lock) return _removed; } }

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

    /// <summary>The place of a key's newest record, unless that is damaged or a removal.</summary>
    public bool TryFindHeld(ObjectKey key, out RecordPlace place) => TryFind(key, out place) && !place.IsDamaged && !Removal.Is(key, place);

    /// <inheritdoc cref="IBallotBounds.HoldsLower"/>
    public bool HoldsLower(ObjectKey key, long ballot)
    {
        lock (_lock) return TryFindHeld(key, out var place) && _ballots.IsBelow(key.Bucket, place, ballot);
    }

    public ObjectKey? NameOf(ulong hash)
    {
        lock (_lock) return _places.NameOf(hash);
    }

    /// <summary>Enters a record unless the key has a later one.</summary>
    public void Apply(ObjectKey key, RecordPlace place, VersionSet? set)
    {
        lock (_lock)
        {
            if (key.Bucket != _lastBucket) _lastBucket = buckets.GetOrAdd(key.Bucket, key.Bucket);
            _ballots.NoteWrite(_lastBucket, place, set);
            ref var known = ref _places.FindOrAdd(key with { Bucket = _lastBucket }, out var isKnown);
            if (isKnown)
            {
                if (known.Position > place.Position) return;
                Note(key, known, -1);
                // What nobody has read is not worth the place of another: the system's cache has it, and each value that lives on costs
                // the collector more than a first read.
                if (set is not null) cache.Put(Range, key, set, place.Length, onlyInPlace: true);
            }

            known = place;
            Note(key, place, 1);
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

    /// <summary>True when a key's newest record is there, and not known to be damaged.</summary>
    public bool IsAt(ObjectKey key, RecordPlace place)
    {
        lock (_lock) return _places.TryFind(key, out var known) && known == place;
    }

    /// <summary>Makes a copy what reads see, unless the key has been written since. Damage found meanwhile at the old place matters no more.</summary>
    public void Move(ObjectKey key, RecordPlace from, RecordPlace to, ReadOnlySpan<byte> record)
    {
        lock (_lock)
        {
            _ballots.NoteCopy(key.Bucket, from, to, record);
            if (_places.TryFind(key, out var known) && known.Position == from.Position) Replace(key, known, to);
        }
    }

    /// <summary>The keys whose newest record is at one of some places.</summary>
    public List<(ObjectKey Key, RecordPlace Place)> Where(Func<RecordPlace, bool> isWanted)
    {
        List<KeyValuePair<KeyText, RecordPlace>> found = [];
        lock (_lock)
        {
            foreach (var entry in _places)
                if (isWanted(entry.Value)) found.Add(entry);
        }

        return found.ConvertAll(static entry => (entry.Key.ToKey(), entry.Value));
    }

    /// <summary>The same without the keys.</summary>
    public List<RecordPlace> PlacesWhere(Func<RecordPlace, bool> isWanted)
    {
        List<RecordPlace> found = [];
        lock (_lock)
        {
            foreach (var (_, place) in _places)
                if (isWanted(place)) found.Add(place);
        }

        return found;
    }

    /// <summary>The keys whose newest record is in a segment up to one. That is most of them, so they get no strings.</summary>
    public List<(KeyText Key, RecordPlace Place)> UpTo(int segment)
    {
        lock (_lock)
        {
            var found = new List<(KeyText, RecordPlace)>(_places.Count);
            foreach (var (key, place) in _places)
                if (place.Segment <= segment) found.Add((key, place));
            return found;
        }
    }

    /// <summary>The keys that are there and not known to be damaged.</summary>
    public IReadOnlyList<StoredKey> List()
    {
        // The strings are made outside the lock, so that reads and writes do not wait for them.
        var entries = UpTo(int.MaxValue);
        var keys = new List<StoredKey>(entries.Count);
        foreach (var (key, place) in entries)
            if (!place.IsDamaged && !Removal.Is(key, place)) keys.Add(new StoredKey(key.ToKey(), place.Digest));
        return keys;
    }

    /// <summary>How many removed keys are remembered because of segments up to one.</summary>
    public int RemovedUpTo(int segment)
    {
        lock (_lock) return _removedBySegment.Sum(removed => removed.Key <= segment ? removed.Value : 0);
    }

    /// <summary>Forgets a key that was removed, unless it has been written since: no segment has an older record of it any more.</summary>
    public void Forget(ObjectKey key, RecordPlace place)
    {
        lock (_lock)
        {
            if (!_places.TryFind(key, out var known) || known != place) return;
            Note(key, place, -1);
            cache.Remove(Range, key);
            _places.Remove(key);
        }
    }

    public void Reserve(int count)
    {
        lock (_lock) _places.Reserve(count);
    }

    private void Replace(ObjectKey key, RecordPlace known, RecordPlace place)
    {
        Note(key, known, -1);
        Note(key, place, 1);
        _places.FindOrAdd(key, out _) = place;
    }

    /// <summary>Notes that a record is its key's newest now, or no longer.</summary>
    private void Note(ObjectKey key, RecordPlace place, int by)
    {
        usage.Count(place, by);
        _liveBytes += by * place.Length;
        if (!Removal.Is(key, place)) return;
        _removed += by;
        ref var ofSegment = ref CollectionsMarshal.GetValueRefOrAddDefault(_removedBySegment, place.Segment, out _);
        if ((ofSegment += by) == 0) _removedBySegment.Remove(place.Segment);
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
/// included, as each segment begins with all that still matters of them.
/// </summary>
internal sealed class SegmentUsage
{
    private readonly Lock _lock = new();
    private readonly Dictionary<int, Use> _uses = [];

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
            use = new Use(use.LiveBytes + (by * place.Length), use.DamagedKeys + (place.IsDamaged ? by : 0));
        }
    }

    /// <summary>What a segment holds that nothing later has replaced.</summary>
    /// <param name="LiveBytes">Bytes of whole records.</param>
    /// <param name="DamagedKeys">Keys that read as damaged because of the segment.</param>
    internal readonly record struct Use(long LiveBytes, int DamagedKeys)
    {
        /// <summary>True when the store is the same without the segment.</summary>
        public bool IsDead => LiveBytes == 0 && DamagedKeys == 0;
    }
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
    internal static bool Is(ObjectKey key, RecordPlace place) => Is(KeyText.Of(key), place);

    /// <inheritdoc cref="Is(ObjectKey, RecordPlace)"/>
    internal static bool Is(KeyText key, RecordPlace place) =>
        Array.IndexOf(Digests, place.Digest) >= 0 && !place.IsDamaged
        && place.Length <= RecordFormat.LengthOf(RecordCodec.KeyLengthOf(key) + SlackBytes, EmptyBytes);
}
