using System.Runtime.InteropServices;
using OrleansKv.AntiEntropy;
using OrleansKv.Replicas;

namespace OrleansKv.Storage.Log;

/// <summary>
/// A dictionary from keys to the places of their records. It copies the text of its keys into shared arrays. If it kept a string for each
/// key, the garbage collector would have to find each among the dead objects of its request, and move it twice. Not thread-safe.
/// </summary>
internal sealed class KeyPlaces
{
    /// <summary>The size of a shared array. A longer key gets an array of its own size.</summary>
    internal const int ArrayChars = 2_048;

    /// <summary>The text of removed keys stays until the table shrinks, or it is longer than this and than all other text.</summary>
    internal const int MaxDeadChars = 16 * ArrayChars;

    private Dictionary<KeyText, RecordPlace> _places = new(ByHash.Instance);
    private Memory<char> _free;
    private long _liveChars;
    private long _deadChars;

    public int Count => _places.Count;

    public IEnumerable<KeyValuePair<KeyText, RecordPlace>> All => _places;

    public bool TryFind(ObjectKey key, out RecordPlace place) => _places.TryGetValue(KeyText.Of(key), out place);

    /// <summary>The key with a <see cref="KeyHash"/>; null if there is none.</summary>
    public ObjectKey? NameOf(ulong hash) => _places.GetAlternateLookup<ulong>().TryGetValue(hash, out var key, out _) ? key.ToKey() : null;

    /// <summary>The same as <see cref="All"/>, without interface calls for each key.</summary>
    public Dictionary<KeyText, RecordPlace>.Enumerator GetEnumerator() => _places.GetEnumerator();

    /// <summary>The place of a key, to be read and set. A new key is added, with the default place.</summary>
    public ref RecordPlace FindOrAdd(ObjectKey key, out bool isKnown) => ref FindOrAdd(KeyText.Of(key), out isKnown);

    public bool Remove(ObjectKey key)
    {
        if (!_places.Remove(KeyText.Of(key))) return false;
        _liveChars -= key.Key.Length;
        _deadChars += key.Key.Length;
        if (_deadChars > Math.Max(_liveChars, MaxDeadChars) || Count == 0 || _places.IsSparse()) CopyLiveKeys();
        return true;
    }

    /// <summary>A table with some of the keys, and with arrays of its own.</summary>
    public KeyPlaces Copy(int capacity, Func<KeyText, bool> isWanted)
    {
        var copy = new KeyPlaces();
        copy._places.EnsureCapacity(capacity);
        foreach (var (text, place) in _places)
            if (isWanted(text)) copy.FindOrAdd(text, out _) = place;
        return copy;
    }

    private ref RecordPlace FindOrAdd(KeyText text, out bool isKnown)
    {
        var length = text.Key.Length;
        if (_free.Length < length) _free = new char[Math.Max(ArrayChars, length)];
        // The text is copied first, so that one look-up is enough. If the key is known, the next copy overwrites this one.
        text.Key.CopyTo(_free);
        _places.GrowGently();
        ref var place = ref CollectionsMarshal.GetValueRefOrAddDefault(_places, text with { Key = _free[..length] }, out isKnown);
        if (!isKnown) (_free, _liveChars) = (_free[length..], _liveChars + length);
        return ref place;
    }

    /// <summary>One key keeps its whole array alive. After this the collector can free all old arrays.</summary>
    private void CopyLiveKeys()
    {
        // Aside, so that no key is lost if memory runs out.
        var copy = Copy(Count, static _ => true);
        (_places, _free, _deadChars) = (copy._places, copy._free, 0);
    }

    private sealed class ByHash : IEqualityComparer<KeyText>, IAlternateEqualityComparer<ulong, KeyText>
    {
        public static readonly ByHash Instance = new();

        public bool Equals(KeyText x, KeyText y) => x.Equals(y);

        public bool Equals(ulong alternate, KeyText other) => alternate == other.Hash;

        public int GetHashCode(KeyText obj) => GetHashCode(obj.Hash);

        /// <summary>Seeded at random in each process, so that only keys with the same 64 bits are sure to collide.</summary>
        public int GetHashCode(ulong alternate) => HashCode.Combine((uint)alternate, (uint)(alternate >> 32));

        public KeyText Create(ulong alternate) => throw new NotSupportedException("A key cannot be made from its hash.");
    }
}

/// <summary>A key whose text may be a part of a larger array. The text never changes.</summary>
internal readonly record struct KeyText(string Bucket, ReadOnlyMemory<char> Key)
{
    public ulong Hash => KeyHash.Of(Bucket, Key.Span);

    public static KeyText Of(ObjectKey key) => new(key.Bucket, key.Key.AsMemory());

    /// <summary>The key with a string of its own.</summary>
    public ObjectKey ToKey() => new(Bucket, Key.ToString());

    public bool Equals(KeyText other) => Key.Span.SequenceEqual(other.Key.Span) && Bucket == other.Bucket;

    public override int GetHashCode() => Hash.GetHashCode();
}
