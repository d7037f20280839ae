using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Commands.Data.FromRedis.Rdb;

/// <summary>Collects a hash, list, set or sorted set in its stored form. Beyond the limit, it only adds up the size.</summary>
internal sealed class CollectionBuilder(KeyType type, RdbInput input, int maxBytes, int maxElementBytes, long now)
{
    private readonly List<Entry> _entries = [];
    private long _size = sizeof(byte);
    private long _expiringFields;

    public KeyType Type => type;

    /// <summary>The longest element that could still fit.</summary>
    public int Room => (int)Math.Max(0, maxBytes - _size);

    public void Add(RdbString element) => Add(new Entry(element.Bytes), element.Length - element.Bytes.Length);

    public void Add(RdbString member, double score) => Add(
        double.IsNaN(score) ? throw input.Damaged("a score is not a number") : Entry.Scored(member.Bytes, score),
        member.Length - member.Bytes.Length);

    /// <summary>An expiry of 0 or less is none. A field that has expired is left out, as Redis would do.</summary>
    public void Add(RdbString field, RdbString value, long expiresAt)
    {
        if (expiresAt > now) _expiringFields++;
        else if (expiresAt > 0) return;
        Add(new Entry(field.Bytes, value.Bytes), field.Length - field.Bytes.Length + value.Length - value.Bytes.Length);
    }

    /// <summary>Counts bytes that were too many to read.</summary>
    public void AddUnread(long bytes) => _size = Math.Min(_size + bytes, long.MaxValue / 2);

    public RedisValue Build()
    {
        if (_expiringFields > 0)
            return RedisValue.Unfit($"{_expiringFields:N0} field(s) of the hash have an expiry, and OrleansKv has no field expiry.");
        var name = CollectionFormat.NameOf(type);
        if (_size > maxBytes && maxBytes == maxElementBytes) return RedisValue.TooLarge($"the {name} takes about", _size, maxBytes);
        if (_size > maxBytes)
            return RedisValue.Unfit($"too large: the {name} takes about {_size:N0} bytes, and an import takes {maxBytes:N0}.");
        if (_entries.Max(static entry => (int?)Math.Max(entry.Name.Length, entry.Value.Length)) is { } longest && longest > maxElementBytes)
            return RedisValue.TooLarge($"an element of the {name} has", longest, maxElementBytes);
        if (_entries.Count == 0) return default;
        var names = _entries.Select(static entry => Encoding.Latin1.GetString(entry.Name.Span));
        if (type != KeyType.List && names.Distinct().Count() < _entries.Count) throw input.Damaged("a collection has a member twice");
        if (type == KeyType.ZSet) _entries.Sort();
        var bytes = new byte[_size];
        using var output = new MemoryStream(bytes);
        output.WriteByte(CollectionFormat.Version);
        foreach (var entry in _entries) output.Write(CollectionFormat.Encode(type, entry));
        return new(bytes, CollectionFormat.MediaTypeOf(type));
    }

    private void Add(Entry entry, long unread)
    {
        AddUnread(CollectionFormat.Encode(type, entry).Length + unread);
        if (_size <= maxBytes) _entries.Add(entry);
    }
}
