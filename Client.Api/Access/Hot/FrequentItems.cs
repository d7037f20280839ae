namespace OrleansKv.Client.Api.Access.Hot;

/// <summary>
/// Counts the most frequent of any number of things in bounded memory: the Space-Saving algorithm (Metwally, Agrawal and El Abbadi,
/// "Efficient Computation of Frequent and Top-k Elements in Data Streams", ICDT 2005). What is new takes the place of what was seen least,
/// and its count: so no count is too low, and each says by how much it may be too high. Safe for concurrent use.
/// </summary>
/// <param name="capacity">How many things are counted. What is seen more often than once in so many times is among them.</param>
internal sealed class FrequentItems<T>(int capacity) where T : notnull
{
    private readonly Lock _lock = new();
    private readonly Dictionary<T, int> _places = new(capacity);
    private readonly T[] _items = new T[capacity];
    private readonly long[] _counts = new long[capacity];
    private readonly long[] _errors = new long[capacity];

    /// <summary>Counts a thing.</summary>
    public void Add(T item)
    {
        lock (_lock)
        {
            if (!_places.TryGetValue(item, out var place))
            {
                place = _places.Count;
                if (place == capacity)
                {
                    place = Array.IndexOf(_counts, _counts.Min());
                    _places.Remove(_items[place]);
                    _errors[place] = _counts[place];
                }
                _places.Add(item, place);
                _items[place] = item;
            }
            _counts[place]++;
        }
    }

    /// <summary>The most frequent ones: how often each was seen at most, and at least.</summary>
    public IReadOnlyList<(T Item, long Most, long Least)> Top(int count)
    {
        lock (_lock)
        {
            return [.. _places.Values.Select(place => (_items[place], Most: _counts[place], _counts[place] - _errors[place]))
                .OrderByDescending(static entry => entry.Most).Take(count)];
        }
    }
}
