using System.Collections.Immutable;
using System.Globalization;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Api.Access.Hot;

/// <summary>
/// Shows which keys are requested most at this front door. It counts only while somebody looks; keys are in this answer alone, and in no
/// log and no metric.
/// </summary>
internal sealed class HotKeys(ProblemWriter problems, TimeProvider time)
{
    private const int Capacity = 1_000;
    private const int MaxSeconds = 60;
    private const int MaxKeys = 100;

    /// <summary>Looks at once: each counts for itself.</summary>
    private const int MaxLooks = 4;

    private ImmutableArray<FrequentItems<ObjectKey>> _looks = [];

    /// <summary>Whether somebody looks.</summary>
    public bool IsCounting => !_looks.IsEmpty;

    /// <summary>Counts the key that a request is about, if it is about one.</summary>
    public void Note(HttpContext context)
    {
        var path = RawPath.Of(context);
        if (path.Route is RawRoute.Object or RawRoute.Touch && path.TryGetKey(out var key, out _))
            Note(key);
    }

    public void Note(ObjectKey key)
    {
        foreach (var look in _looks)
            look.Add(key);
    }

    /// <summary>GET: counts for some seconds, then answers.</summary>
    public async Task GetAsync(HttpContext context)
    {
        if (!TryParse(context.Request.QueryString.Value, out var seconds, out var limit))
            throw new BadInputException(
                $"seconds must be 1 to {MaxSeconds}, limit 1 to {MaxKeys}, and there are no other query parameters.");
        var look = new FrequentItems<ObjectKey>(Capacity);
        if (!ImmutableInterlocked.Update(ref _looks, static (looks, look) => looks.Length < MaxLooks ? looks.Add(look) : looks, look))
        {
            await problems.WriteAsync(
                context, ProblemKind.Overloaded, $"{MaxLooks} others look at the same time. Try again when they have ended.");
            return;
        }
        try
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds), time, context.RequestAborted);
        }
        finally
        {
            ImmutableInterlocked.Update(ref _looks, static (looks, look) => looks.Remove(look), look);
        }
        var keys = look.Top(limit).Select(
            entry => new HotKeyDocument(entry.Item.Bucket, entry.Item.Key, RateOf(entry.Most), RateOf(entry.Least)));
        await JsonText.WriteAsync(context, new HotKeysDocument(seconds, [.. keys]), ApiJson.Default.HotKeysDocument);

        double RateOf(long count) => Math.Round((double)count / seconds, 2);
    }

    private static bool TryParse(string? query, out int seconds, out int limit)
    {
        (seconds, limit) = (10, 20);
        var reader = new QueryReader(query);
        while (reader.Read())
        {
            if (!reader.TryDecodeValue(out var text, out _)
                || !int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value))
                return false;
            if (reader.Name is "seconds")
                seconds = value;
            else if (reader.Name is "limit")
                limit = value;
            else
                return false;
        }
        return seconds is >= 1 and <= MaxSeconds && limit is >= 1 and <= MaxKeys;
    }
}

/// <summary>The keys that were requested most.</summary>
/// <param name="Seconds">How long was counted.</param>
/// <param name="Keys">The keys, the most requested first.</param>
internal sealed record HotKeysDocument(int Seconds, ImmutableArray<HotKeyDocument> Keys);

/// <summary>A key that was requested often.</summary>
/// <param name="Bucket">Its bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="PerSecond">Requests a second, at most.</param>
/// <param name="AtLeast">Requests a second, at least.</param>
internal sealed record HotKeyDocument(string Bucket, string Key, double PerSecond, double AtLeast);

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
