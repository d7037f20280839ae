namespace OrleansKv.Coordination.DataTypes;

/// <summary>Decides where a page of a set's elements or a map's fields ends. A field's cells are never split. No I/O.</summary>
/// <param name="stem">What the paths begin with, up to the name of an element or field.</param>
/// <param name="limit">The most elements or fields.</param>
internal sealed class ItemPage(string stem, int limit)
{
    /// <summary>A page ends early beyond this size.</summary>
    private const int MaxBytes = 1 << 20;

    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);

    /// <summary>After <see cref="Cut"/>, the last name that the page covers; null if it covers the rest of the value.</summary>
    public string? Last { get; private set; }

    public string? First => _names.Min;

    public void Add(string path) => _names.Add(NameOf(path));

    /// <summary>Only a later name shows that the cells of a field are complete.</summary>
    public bool IsFull(long bytes) => _names.Count > (bytes < MaxBytes ? limit : 1);

    /// <summary>The paths that lie beyond the page.</summary>
    /// <param name="paths">Those that were added.</param>
    /// <param name="isEnd">Whether the value has no further ones.</param>
    public List<string> Cut(IEnumerable<string> paths, bool isEnd)
    {
        if (isEnd && _names.Count <= limit) return [];
        Last = _names.ElementAt(Math.Min(limit, _names.Count - 1) - 1);
        return [.. paths.Where(path => string.CompareOrdinal(NameOf(path), Last) > 0)];
    }

    private string NameOf(string path) => path[stem.Length..(path.IndexOf(CellNames.End, stem.Length) is >= 0 and var end ? end : ^0)];
}
