using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Values.CollectionFormat;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>The entries of a leaf. Those of its page stay there, so a command on thousands of leaves allocates little.</summary>
internal sealed class LeafEntries
{
    private readonly byte[] _page;

    /// <summary>For each entry its offset in the page, or the complement of its index among the added ones.</summary>
    private readonly List<int> _places;

    /// <summary>It only grows, so copies share it.</summary>
    private readonly List<Entry> _added;

    public LeafEntries(List<Entry> entries) : this([], [.. Enumerable.Range(0, entries.Count).Select(static index => ~index)], entries) =>
        Bytes = BytesOf(0, Count);

    private LeafEntries(byte[] page, List<int> places, List<Entry> added) => (_page, _places, _added) = (page, places, added);

    public int Count => _places.Count;

    /// <summary>What the entries take in a page.</summary>
    public long Bytes { get; private set; }

    public Entry this[int index] => _places[index] is >= 0 and var at ? TreeNode.ReadEntry(_page, ref at) : _added[~_places[index]];

    /// <summary>The entries follow the page's first byte. They have the form of a hash's fields.</summary>
    public static LeafEntries Read(byte[] page)
    {
        var places = new List<int>(Math.Min(page.Length / 16, 256));
        for (var at = 1; at < page.Length; at = EndOf(KeyType.Hash, page, at)) places.Add(at);
        return new(page, places, []) { Bytes = page.Length - 1 };
    }

    public int BytesAt(int index) =>
        _places[index] is >= 0 and var at ? EndOf(KeyType.Hash, _page, at) - at : TreeNode.BytesOf(this[index]);

    public void Insert(int index, Entry entry)
    {
        _places.Insert(index, ~_added.Count);
        _added.Add(entry);
        Bytes += TreeNode.BytesOf(entry);
    }

    public void RemoveRange(int start, int count)
    {
        Bytes -= BytesOf(start, count);
        _places.RemoveRange(start, count);
    }

    public LeafEntries Copy(int start, int count) =>
        new(_page, _places.GetRange(start, count), _added) { Bytes = count == Count ? Bytes : BytesOf(start, count) };

    private long BytesOf(int start, int count)
    {
        var bytes = 0L;
        for (var i = start; i < start + count; i++) bytes += BytesAt(i);
        return bytes;
    }
}
