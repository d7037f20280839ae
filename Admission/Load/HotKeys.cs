namespace OrleansKv.Admission.Load;

/// <summary>Counts which keys are requested most, by any protocol. It counts only while somebody looks.</summary>
internal sealed class HotKeys(TimeProvider time)
{
    /// <summary>Looks at once: each counts for itself.</summary>
    public const int MaxLooks = 4;

    private const int Capacity = 1_000;

    private ImmutableArray<FrequentItems<ObjectKey>> _looks = [];

    /// <summary>Whether somebody looks.</summary>
    public bool IsCounting => !_looks.IsEmpty;

    public void Note(ObjectKey key)
    {
        foreach (var look in _looks) look.Add(key);
    }

    /// <summary>Counts for a while. Null if too many others look.</summary>
    public async Task<FrequentItems<ObjectKey>?> CountAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        var look = new FrequentItems<ObjectKey>(Capacity);
        if (!ImmutableInterlocked.Update(ref _looks, static (looks, look) => looks.Length < MaxLooks ? looks.Add(look) : looks, look))
            return null;
        try
        {
            await Task.Delay(duration, time, cancellationToken);
            return look;
        }
        finally
        {
            ImmutableInterlocked.Update(ref _looks, static (looks, look) => looks.Remove(look), look);
        }
    }
}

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
