using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using OrleansKv.Redis.Commands.Lua.Runtime;

namespace OrleansKv.Redis.Commands.Lua.Values;

/// <summary>
/// The entries of a table outside its array, in the order of insertion. Neither that order nor the steps depend on hash codes.
/// A cleared entry keeps its key and position until a new key needs the room, so that <c>next</c> can go on from it.
/// </summary>
internal sealed class LuaFields
{
    // Up to here, a scan is as fast as an index and takes less memory.
    private const int MostWithoutIndex = 8;

    // An entry and a bucket of a dictionary take 36 bytes, and it rounds its capacity up by as much as a fifth.
    private const int IndexEntryBytes = 44;
    private const int OwnBytes = 80, IndexBytes = 128;

    private readonly LuaMeter? _meter;
    private readonly (LuaValue Key, LuaValue Value)[] _entries;
    private readonly Dictionary<LuaValue, int>? _index;

    // All entries with a value lie in this range.
    private int _start, _end;

    public LuaFields(LuaMeter? meter, int capacity)
    {
        meter?.Allocate(BytesFor(capacity));
        (_meter, _entries) = (meter, new (LuaValue, LuaValue)[capacity]);
        if (capacity > MostWithoutIndex) _index = new(capacity, KeyComparer.Instance);
    }

    public LuaFields(LuaMeter meter, LuaFields original)
    {
        (_meter, _entries, _end, Count) = (meter, [.. original._entries], original._end, original.Count);
        if (original._index is { } index) _index = new(index, KeyComparer.Instance);
    }

    /// <summary>The entries that have a value.</summary>
    public int Count { get; private set; }

    public LuaValue this[LuaValue key] => PositionOf(key) is >= 0 and var position ? _entries[position].Value : default;

    /// <summary>-1 if the key has no entry.</summary>
    public int PositionOf(LuaValue key)
    {
        PayFor(key);
        if (_index is not null) return _index.TryGetValue(key, out var found) ? found : -1;
        var position = _end - 1;
        while (position >= 0 && !_entries[position].Key.Is(key)) position--;
        return position;
    }

    /// <summary>Returns this object, or its replacement if a new key found it full.</summary>
    public LuaFields Set(LuaValue key, LuaValue value)
    {
        if (PositionOf(key) is >= 0 and var position)
        {
            Count += (value.IsNil ? 0 : 1) - (_entries[position].Value.IsNil ? 0 : 1);
            _entries[position].Value = value;
            if (!value.IsNil) _start = Math.Min(_start, position);
            return this;
        }
        if (value.IsNil) return this;
        var target = _end < _entries.Length ? this : Compacted();
        target.Append(key, value);
        return target;
    }

    /// <summary>Finds the first entry with a value, at this position or later.</summary>
    public (LuaValue Key, LuaValue Value)? NextFrom(ref int position)
    {
        for (position = Math.Max(position, _start); position < _end; position++)
        {
            _meter?.Spend(1);
            if (!_entries[position].Value.IsNil) return _entries[position];
            if (position == _start) _start++;
        }
        return null;
    }

    public void AddTo(MemoryCount count)
    {
        count.Bytes += BytesFor(_entries.Length);
        foreach (var (key, value) in _entries.AsSpan(0, _end))
        {
            count.Add(key);
            count.Add(value);
        }
    }

    private static long BytesFor(long capacity) =>
        OwnBytes + capacity * 2 * LuaValue.Bytes + (capacity > MostWithoutIndex ? IndexBytes + capacity * IndexEntryBytes : 0);

    private void PayFor(LuaValue key) => _meter?.Spend(3 + (key.String?.Length ?? 0) / 4);

    private void Append(LuaValue key, LuaValue value)
    {
        PayFor(key);
        _index?.Add(key, _end);
        _entries[_end++] = (key, value);
        Count++;
    }

    /// <summary>Half of the result is free, so the insertions that fill it pay for the next copy.</summary>
    private LuaFields Compacted()
    {
        var fields = new LuaFields(_meter, Math.Max(2 * Count, 2));
        for (var position = 0; NextFrom(ref position) is var (key, value); position++) fields.Append(key, value);
        return fields;
    }

    /// <summary>Numbers use the randomly seeded hash of strings too, so that a script cannot choose keys that collide.</summary>
    private sealed class KeyComparer : IEqualityComparer<LuaValue>
    {
        public static KeyComparer Instance { get; } = new();

        public bool Equals(LuaValue x, LuaValue y) => x.Is(y);

        public int GetHashCode(LuaValue key)
        {
            if (!key.IsNumber) return key.String?.GetHashCode() ?? RuntimeHelpers.GetHashCode(key.Reference);

            // 0 and -0 are one key.
            ReadOnlySpan<long> bits = [key.Number == 0 ? 0 : BitConverter.DoubleToInt64Bits(key.Number)];
            return string.GetHashCode(MemoryMarshal.Cast<long, char>(bits));
        }
    }
}
