using System.Numerics;
using OrleansKv.Redis.Commands.Lua.Runtime;

namespace OrleansKv.Redis.Commands.Lua.Values;

/// <summary>
/// An array for the keys 1, 2, 3 and so on, and <see cref="LuaFields"/> for all others. Only a new key moves entries, so a traversal may
/// change and clear them.
/// </summary>
/// <param name="meter">Null if all scripts share the table.</param>
internal sealed class LuaTable(LuaMeter? meter) : LuaObject
{
    public const string ReadOnly = "Attempt to modify a readonly table";

    private const int LongestSharedKey = 32;

    private LuaValue[] _array = [];
    private LuaFields? _fields;

    // The keys 1 to _size belong to the array, even if they are nil. The key _size + 1 never has a value.
    private int _size;

    // Lists change at their end, so the next length is near the last one.
    private int _lastLength;

    public LuaTable? Metatable { get; set; }

    public bool IsReadOnly { get; set; }

    /// <summary>An index whose value is followed by nil. The end of the array is preferred, so that <c>#{1, nil, 3}</c> is 3.</summary>
    public int Length
    {
        get
        {
            if (_size == 0) return 0;
            var length = this[_size].IsNil ? Math.Min(_lastLength, _size) : _size;
            while (length > 0 && this[length].IsNil) length--;
            return _lastLength = length == _size ? length : EndOfRun(length);
        }
    }

    /// <summary>Reads and writes without metamethods.</summary>
    public LuaValue this[LuaValue key]
    {
        get => InArray(key) is >= 0 and var index ? _array[index] : FieldsFor(key)?[key] ?? default;
        set
        {
            if (WriteError(key) is { } error) throw new LuaError(error);
            if (InArray(key) is >= 0 and var index) _array[index] = value;
            else if (key.Number == _size + 1 && !value.IsNil) Append(value);
            else SetField(key, value);
        }
    }

    /// <summary>A read-only table that all scripts share.</summary>
    public static LuaTable Library(params ReadOnlySpan<(string Name, LuaValue Value)> members)
    {
        var table = new LuaTable(null);
        foreach (var (name, value) in members)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(name.Length, LongestSharedKey);
            if (value.Reference is LuaObject { Id: 0 } member)
                member.Id = (int)name.Aggregate(0u, static (sum, letter) => BitOperations.Crc32C(sum, (byte)letter)) | int.MinValue;
            table[name] = value;
        }
        table.IsReadOnly = true;
        return table;
    }

    public LuaTable Copy(LuaMeter owner) => owner.Add(new LuaTable(owner)
    {
        _array = [.. _array],
        _size = _size,
        _fields = _fields is null ? null : new(owner, _fields),
        Metatable = Metatable,
    });

    public string? WriteError(LuaValue key) =>
        IsReadOnly ? ReadOnly : key.IsNil ? "table index is nil" : double.IsNaN(key.Number) ? "table index is NaN" : null;

    public IEnumerable<(LuaValue Key, LuaValue Value)> Pairs()
    {
        for (var position = 0; NextFrom(ref position) is { } pair; position++) yield return pair;
    }

    public (LuaValue Key, LuaValue Value)? Next(LuaValue key)
    {
        var position = key.IsNil ? 0
            : InArray(key) is >= 0 and var index ? index + 1
            : FieldsFor(key)?.PositionOf(key) is >= 0 and int entry ? _size + entry + 1
            : throw new LuaError("invalid key to 'next'");
        return NextFrom(ref position);
    }

    /// <summary>Gives the keys 1 to <paramref name="size"/> to the array, whether they will have values or not.</summary>
    public void GrowArray(int size)
    {
        if (size > _size) ExtendTo(EndOfRun(size));
    }

    /// <summary>Makes room in a new table.</summary>
    public void Resize(int arraySize, int hashSize)
    {
        if (arraySize > _array.Length) SetCapacity(arraySize);
        if (hashSize > 0) _fields ??= new(meter, hashSize);
    }

    public override void AddTo(MemoryCount count)
    {
        count.Add(Metatable);
        count.AddAll(_array);
        _fields?.AddTo(count);
    }

    private int InArray(LuaValue key)
    {
        meter?.Spend(1);
        return key.Number >= 1 && key.Number <= _size && (int)key.Number == key.Number ? (int)key.Number - 1 : -1;
    }

    // A shared table cannot charge for hashing a long key.
    private LuaFields? FieldsFor(LuaValue key) => meter is null && key.String?.Length > LongestSharedKey ? null : _fields;

    private void SetField(LuaValue key, LuaValue value)
    {
        if (!value.IsNil) _fields ??= new(meter, 2);
        _fields = _fields?.Set(key, value);
    }

    /// <summary>The first index from here on that is followed by nil.</summary>
    private int EndOfRun(int index)
    {
        while (!this[index + 1].IsNil) index++;
        return index;
    }

    private void Append(LuaValue value)
    {
        var key = _size + 1;
        var size = EndOfRun(key);
        if (size > _array.Length && CountHoles() > size - size / 4)
        {
            // A queue leaves holes behind it, and would make the array grow without end.
            CutAtFirstHole();
            SetField(key, value);
            return;
        }
        ExtendTo(size);
        _array[key - 1] = value;
    }

    private int CountHoles()
    {
        meter?.Spend(_size);
        return _array.Take(_size).Count(static value => value.IsNil);
    }

    private void CutAtFirstHole()
    {
        var kept = EndOfRun(0);
        for (var i = kept; i < _size; i++)
        {
            if (!_array[i].IsNil) SetField(i + 1, _array[i]);
        }
        SetCapacity(kept);
        _size = kept;
    }

    private void ExtendTo(int size)
    {
        if (size > _array.Length) SetCapacity(Math.Max(size, 2 * _array.Length));
        for (var i = _size; i < size && _fields is not null; i++)
        {
            if ((_array[i] = _fields[i + 1]).IsNil) continue;
            SetField(i + 1, default);
            if (_fields.Count == 0) _fields = null;
        }
        _size = size;
    }

    private void SetCapacity(int capacity)
    {
        meter?.Allocate((long)capacity * LuaValue.Bytes);
        Array.Resize(ref _array, capacity);
    }

    /// <summary>The positions of the fields follow those of the array.</summary>
    private (LuaValue, LuaValue)? NextFrom(ref int position)
    {
        for (; position < _size; position++)
        {
            meter?.Spend(1);
            if (!_array[position].IsNil) return (position + 1, _array[position]);
        }
        var entry = position - _size;
        var pair = _fields?.NextFrom(ref entry);
        position = _size + entry;
        return pair;
    }
}
