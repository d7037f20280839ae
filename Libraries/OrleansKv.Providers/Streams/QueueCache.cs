// What Orleans' pulling agent sees of a queue. The agent hears only which streams have news, and its cursors take the events from here. An
// entry that is not in memory is read from the store again, so no consumer holds the queue up. These invariants hold:
//
// 1. Every send in an entry below Delivered has been acknowledged by all consumers that the agent had for it, or is stored as set aside.
// 2. Delivered never falls. It passes no send that a cursor, or a subscriber in its handshake, has yet to get for the first time. A cursor
//    that begins below it is a rewind, and holds back only such sends.
// 3. Delivered is raised only while the agent waits for news. At other times a new stream may have no cursor yet, or a stopping agent may
//    have disposed of its cursors.
// 4. A cursor passes no send of its stream in silence: where entries are gone, its consumer gets an error first.
using System.Diagnostics.CodeAnalysis;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace OrleansKv.Providers.Streams;

/// <summary>For the turns of the queue's agent.</summary>
/// <param name="options">The provider's settings.</param>
/// <param name="serializer">For the batches.</param>
/// <param name="load">Reads the next entries from one number on and before another. It ends only with success.</param>
/// <param name="setAside">Stores a send that was not delivered. It ends only with success.</param>
internal sealed class QueueCache(
    KvStreamOptions options, Serializer serializer, Func<long, long, Task<List<QueueEntry>>> load, Func<StreamBatch, Task> setAside)
    : IQueueCache
{
    /// <summary>Orleans does not report every handshake that fails. At a call a second, this is long after it has given up.</summary>
    private const int HandshakeAdvances = 600;

    private readonly EntryCache _entries = new(options.CacheBytes);
    private readonly Dictionary<StreamId, StreamTrack> _tracks = [];
    private readonly HashSet<StreamCursor> _waiting = [];
    private readonly List<(long Number, Task Storing)> _settingAside = [];

    /// <summary>For each stream that the agent is to look at, where a new consumer of it begins.</summary>
    private readonly Dictionary<StreamId, long> _news = [];
    private readonly Dictionary<(StreamId Stream, Guid Subscription), (long From, long EndsAt)> _handshakes = [];

    /// <summary>The checkpoint's streams that rewind, until the agent has heard of them.</summary>
    private IReadOnlyList<StreamId> _inherited = [];
    private TaskCompletionSource _hasNews = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _loading = Task.CompletedTask;
    private (StreamId Stream, long Number)? _skipped;
    private long _trimmedBefore, _advances;

    public Serializer Serializer => serializer;

    public int BatchSize => options.BatchSize;

    /// <summary>The first entry that has not been added.</summary>
    public long Next { get; private set; }

    public long Delivered { get; private set; }

    /// <summary>How often the queue's own calls to the store have failed.</summary>
    public long StoreFailures { get; set; }

    public Task HasNews => _hasNews.Task;

    private IEnumerable<StreamCursor> Cursors => _tracks.Values.SelectMany(static track => track.Cursors);

    public void Start(Checkpoint checkpoint)
    {
        (Next, Delivered, _inherited) = (checkpoint.Next, checkpoint.Next, checkpoint.Rewinding);
        foreach (var stream in checkpoint.Rewinding) Wake(stream);
    }

    /// <summary>Adds the entry with the number <see cref="Next"/>.</summary>
    public void Add(QueueEntry entry)
    {
        _entries.Add(entry);
        foreach (var (place, send) in entry.Sends.Index())
        {
            _news.TryAdd(send.Stream, QueueEntry.SequenceOf(entry.Number, place));
            if (send.Count > 0) _tracks.GetValueOrDefault(send.Stream)?.Add(entry.Number);
        }

        Next = entry.Next;
    }

    /// <summary>Has the agent move the stream's cursors, or find its consumers.</summary>
    public void Wake(StreamId stream)
    {
        _news.TryAdd(stream, QueueEntry.SequenceOf(Next));
        _hasNews.TrySetResult();
    }

    /// <summary>An empty batch for each stream with news.</summary>
    public List<IBatchContainer> TakeNews()
    {
        List<IBatchContainer> news =
        [
            .. _news.Select(each =>
                new StreamBatch(serializer) { StreamId = each.Key, SequenceToken = new EventSequenceTokenV2(each.Value) }),
        ];
        _news.Clear();
        _inherited = [];
        if (_hasNews.Task.IsCompleted) _hasNews = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return news;
    }

    /// <summary>The agent has no cursor for a new subscriber until that has answered.</summary>
    public void BeginHandshake(StreamId stream, Guid subscription) =>
        _handshakes[(stream, subscription)] = (FirstNewOf(stream), _advances + HandshakeAdvances);

    public void EndHandshake(StreamId stream, Guid subscription) => _handshakes.Remove((stream, subscription));

    /// <summary>Raises <see cref="Delivered"/>. Mind invariant 3.</summary>
    /// <returns>When the oldest undelivered entry was sent, and the streams that have a consumer further behind.</returns>
    public (DateTimeOffset? OldestSentAt, List<StreamId> Rewinding) Advance()
    {
        _settingAside.RemoveAll(static each => each.Storing.IsCompletedSuccessfully);
        _advances++;
        foreach (var failed in _handshakes.Where(each => each.Value.EndsAt < _advances).ToList()) _handshakes.Remove(failed.Key);
        var lowest = _settingAside.Select(static each => each.Number)
            .Concat(_news.Values.Select(static at => at / QueueEntry.MaxSends))
            .Concat(_handshakes.Values.Select(static each => each.From))
            .Append(Next).Min();
        var (oldest, rewinding) = ((DateTimeOffset?)null, _inherited.ToList());
        foreach (var cursor in Cursors)
        {
            if (cursor.Needed is not { } needed) continue;
            // After some errors the agent leaves a cursor alone until its stream has news.
            Wake(cursor.Track.Stream);
            if (needed < Delivered) rewinding.Add(cursor.Track.Stream);
            if (cursor.Held is { } held)
                (lowest, oldest) = (Math.Min(lowest, held), oldest is null || cursor.SentAt < oldest ? cursor.SentAt : oldest);
        }

        Delivered = Math.Max(Delivered, lowest);
        return (oldest, rewinding);
    }

    /// <summary>What a rewind finds must not depend on what happens to be in memory.</summary>
    public void NoteTrim(long before) => _trimmedBefore = before;

    /// <summary>The cursor's entry. If that is not at hand, its stream is woken once it is.</summary>
    public QueueEntry? FindOrLoad(StreamCursor cursor)
    {
        // A cursor that replaces another must find the send that it is to skip, or the agent would replace it for ever.
        var entry = cursor.Number < _trimmedBefore
            ? QueueEntry.Missing(cursor.Number, _trimmedBefore)
            : _entries.Find(cursor.Number) ?? cursor.Track.Cursors.Find(other => other.Entry?.Number == cursor.Number)?.Entry;
        if (entry is not null)
        {
            _waiting.Remove(cursor);
            return entry;
        }

        _waiting.Add(cursor);
        if (_loading.IsCompleted) _loading = LoadAsync();
        return null;
    }

    /// <summary>The error for a cursor at a gap. The agent asks for a new cursor at once, which then begins behind the gap.</summary>
    public QueueCacheMissException Skip(StreamCursor cursor, QueueEntry gap)
    {
        _skipped = (cursor.Track.Stream, gap.Next);
        return new(TokenOf(gap.Number), TokenOf(gap.Next), TokenOf(Next));
    }

    public void SetAside(StreamBatch batch)
    {
        var number = batch.SequenceToken.SequenceNumber / QueueEntry.MaxSends;
        // A rewind has been delivered once already, and must not hold the checkpoint.
        _settingAside.Add((number < Delivered ? long.MaxValue : number, setAside(batch)));
    }

    public void Remove(StreamCursor cursor)
    {
        _waiting.Remove(cursor);
        if (!cursor.Track.Cursors.Remove(cursor)) return;
        if (cursor.Track.Cursors.Count == 0) _tracks.Remove(cursor.Track.Stream);
        // The agent may have forgotten a stream that only looked inactive. This has it find the consumers again.
        if (cursor.Held is not { } held) return;
        _news[cursor.Track.Stream] = QueueEntry.SequenceOf(Math.Min(held, FirstNewOf(cursor.Track.Stream)));
        _hasNews.TrySetResult();
    }

    public IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token) => CreateCursor(streamId, token switch
    {
        null => TokenOf(Next),
        LiveToken when token.SequenceNumber < QueueEntry.SequenceOf(Delivered) => TokenOf(Delivered),
        { SequenceNumber: < QueueEntry.MaxSends } => TokenOf(1),
        _ => token,
    });

    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursorAtPosition(
        StreamId streamId, StreamSubscriptionStartPosition startPosition) => QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(
        CreateCursor(streamId, TokenOf(startPosition == StreamSubscriptionStartPosition.Latest ? Next : 1), tellsOfGap: false));

    /// <summary>The agent passes on the empty batches of <see cref="TakeNews"/>.</summary>
    public void AddToCache(IList<IBatchContainer> messages)
    {
    }

    /// <summary>The checkpoint stands for acknowledgements.</summary>
    public bool TryPurgeFromCache([MaybeNullWhen(false)] out IList<IBatchContainer> purgedItems)
    {
        purgedItems = null;
        return false;
    }

    public bool IsUnderPressure() => false;

    public int GetMaxAddCount() => QueueAdapterConstants.UNLIMITED_GET_QUEUE_MSG;

    private static EventSequenceTokenV2 TokenOf(long number) => new(QueueEntry.SequenceOf(number));

    private StreamCursor CreateCursor(StreamId stream, StreamSequenceToken start, bool tellsOfGap = true)
    {
        if (_skipped is { } skipped && skipped.Stream == stream) (start, tellsOfGap) = (TokenOf(skipped.Number), false);
        _skipped = null;
        if (!_tracks.TryGetValue(stream, out var track)) _tracks[stream] = track = new StreamTrack(stream, Next);
        var firstNew = start.SequenceNumber >= QueueEntry.SequenceOf(Delivered) ? Delivered : track.Cursors
            .Select(static other => other.Held ?? long.MaxValue)
            .Concat(_handshakes.Where(each => each.Key.Stream == stream).Select(static each => each.Value.From))
            .Append(FirstNewOf(stream)).Min();
        track.Cursors.Add(new StreamCursor(this, track, start, firstNew, tellsOfGap));
        return track.Cursors[^1];
    }

    /// <summary>The first entry that may have a send of the stream of which the agent has not heard.</summary>
    private long FirstNewOf(StreamId stream) => _news.TryGetValue(stream, out var at) ? at / QueueEntry.MaxSends : Next;

    /// <summary>Goes through the waiting cursors in ascending order, and then begins again. So neighbors share a page.</summary>
    private async Task LoadAsync()
    {
        for (var behind = 0L; _waiting.Count > 0;)
        {
            var numbers = _waiting.Select(static cursor => cursor.Number).Order().ToList();
            var page = await load(numbers.FirstOrDefault(number => number >= behind, numbers[0]), Next);
            behind = page[^1].Next;
            // The first ones are needed first, so the cache is to drop them last.
            foreach (var entry in Enumerable.Reverse(page)) _entries.Add(entry);
            var byNumber = page.ToDictionary(static entry => entry.Number);
            foreach (var cursor in _waiting.Where(cursor => cursor.TryTake(byNumber)).ToList())
            {
                _waiting.Remove(cursor);
                Wake(cursor.Track.Stream);
            }
        }
    }
}
