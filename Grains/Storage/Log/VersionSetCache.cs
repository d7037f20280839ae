namespace OrleansKv.Storage.Log;

/// <summary>
/// The version sets used lately, bounded by their bytes as stored. The oldest one goes first, but gets a second chance if it was used
/// meanwhile (the CLOCK algorithm). So a hit sets a flag, and moves nothing. Safe for concurrent use.
/// </summary>
/// <param name="maxBytes">How many bytes there may be.</param>
/// <param name="isForHotKeys">
/// Whether only sets are kept that are used again soon. Where it costs little to read a set again, to keep one that leaves unused costs more, most of
/// all in the garbage collector.
/// </param>
internal sealed class VersionSetCache(long maxBytes, bool isForHotKeys = false)
{
    /// <summary>What an entry takes beside the bytes as stored, roughly.</summary>
    internal const int EntryBytes = 256;

    /// <summary>The second chances that one call gives at most: all readers of the store wait for it.</summary>
    internal const int MaxChances = 64;

    private const int HashesPerPlace = 4;

    /// <summary>Hashes of keys that came lately and were not kept.</summary>
    private readonly ulong[] _lately = new ulong[isForHotKeys ? 4_096 : 0];

    private readonly Lock _lock = new();
    private readonly Dictionary<(int Range, ObjectKey Key), LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _byAge = [];

    internal long Bytes { get; private set; }

    /// <summary>The set that was kept under a tag, such as the position of its record.</summary>
    internal VersionSet? Find(int range, ObjectKey key, ulong tag = 0)
    {
        lock (_lock)
        {
            if (!_entries.TryGetValue((range, key), out var node) || node.Value.Tag != tag) return null;
            node.ValueRef.IsUsed = true;
            return node.Value.Set;
        }
    }

    /// <summary>Keeps a set in place of the key's earlier one; if told so, only where that is here: nobody asked for others lately.</summary>
    internal void Put(int range, ObjectKey key, VersionSet set, int storedBytes, bool onlyInPlace = false, ulong tag = 0)
    {
        var bytes = storedBytes + EntryBytes;
        lock (_lock)
        {
            if (_entries.TryGetValue((range, key), out var old))
            {
                if (old.Value.Tag > tag) return;
                // In place, since most writes are of keys that are here.
                Bytes += bytes - old.Value.Bytes;
                old.Value = old.Value with { Set = set, Bytes = bytes, IsUsed = true, Tag = tag };
                if (bytes > maxBytes) Remove(old);
                else ShrinkTo(maxBytes);
            }
            else if (!onlyInPlace && bytes <= maxBytes && (!isForHotKeys || ComesAgain(key)))
            {
                // Before it is added: if all others were used, the new one would be the first to go.
                ShrinkTo(maxBytes - bytes);
                _entries.Add((range, key), _byAge.AddFirst(new Entry(range, key, set, bytes, IsUsed: false, tag)));
                Bytes += bytes;
            }
        }
    }

    internal void Remove(int range, ObjectKey key)
    {
        lock (_lock)
        {
            if (_entries.TryGetValue((range, key), out var node)) Remove(node);
        }
    }

    private void ShrinkTo(long bytes)
    {
        var chances = MaxChances;
        while (Bytes > bytes)
        {
            var oldest = _byAge.Last!;
            if (oldest.Value.IsUsed && chances-- > 0)
            {
                oldest.ValueRef.IsUsed = false;
                _byAge.RemoveLast();
                _byAge.AddFirst(oldest);
            }
            else Remove(oldest);
        }
    }

    private bool ComesAgain(ObjectKey key)
    {
        // The same in every process, as the simulator needs it.
        var hash = KeyHash.Of(key);
        // Several share a place: else two hot keys that come in turn would push each other out for ever.
        var place = _lately.AsSpan((int)(hash % (ulong)(_lately.Length / HashesPerPlace)) * HashesPerPlace, HashesPerPlace);
        if (place.Contains(hash)) return true;
        place[..^1].CopyTo(place[1..]);
        place[0] = hash;
        return false;
    }

    private void Remove(LinkedListNode<Entry> node)
    {
        _byAge.Remove(node);
        _entries.Remove((node.Value.Range, node.Value.Key));
        Bytes -= node.Value.Bytes;
    }

    private record struct Entry(int Range, ObjectKey Key, VersionSet Set, int Bytes, bool IsUsed, ulong Tag);
}
