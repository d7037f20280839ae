namespace OrleansKv.Providers.Streams;

/// <summary>The cursors of one stream, and the entries that it appears in. With those, a cursor need not look at the others.</summary>
/// <param name="stream">The stream.</param>
/// <param name="knownFrom">The next entry that the queue's reader will get.</param>
internal sealed class StreamTrack(StreamId stream, long knownFrom)
{
    /// <summary>A grain that is activated by an event often resumes from the one before. So a few numbers outlast their use.</summary>
    private const int KeptBehind = 8;

    /// <summary>A consumer that is further behind looks at all entries.</summary>
    private const int MaxNumbers = 65_536;

    private readonly List<long> _numbers = [];
    private long _knownFrom = knownFrom;
    private int _pruneAt = 2 * KeptBehind;

    public StreamId Stream => stream;

    public List<StreamCursor> Cursors { get; } = [];

    /// <summary>The first entry from a number on that may have a send of the stream; null if there is none yet.</summary>
    public long? FirstFrom(long number) =>
        number < _knownFrom ? number : PlaceOf(number) is var place && place < _numbers.Count ? _numbers[place] : null;

    public void Add(long number)
    {
        if (_numbers is [.., var last] && last == number) return;
        _numbers.Add(number);
        if (_numbers.Count < _pruneAt) return;
        var unused = Math.Max(PlaceOf(Cursors.Min(static cursor => cursor.Number)) - KeptBehind, _numbers.Count - (MaxNumbers / 2));
        if (unused > 0)
        {
            _knownFrom = _numbers[unused - 1] + 1;
            _numbers.RemoveRange(0, unused);
        }

        _pruneAt = 2 * Math.Max(_numbers.Count, KeptBehind);
    }

    private int PlaceOf(long number) => _numbers.BinarySearch(number) is var place && place < 0 ? ~place : place;
}
