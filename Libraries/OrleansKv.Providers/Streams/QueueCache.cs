// What Orleans' pulling agent sees of a queue. The agent hears only which streams have news, and its cursors take the events from here. An
// entry that is not in memory is read from the store again, so no consumer holds the queue up. These invariants hold:
//
// 1. Every send in an entry below Delivered has been acknowledged by all consumers that the agent had for it, or is stored as set aside.
// 2. Delivered never falls, and never passes a cursor. A cursor that begins below it is a rewind, and holds nothing back until it arrives.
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
    private readonly EntryCache _entries = new(options.CacheBytes);
    private readonly Dictionary<StreamId, StreamTrack> _tracks = [];
    private readonly HashSet<StreamCursor> _waiting = [];
    private readonly List<(long Number, Task Storing)> _settingAside = [];

    /// <summary>For each stream that the agent is to look at, where a new consumer of it begins.</summary>
    private readonly Dictionary<StreamId, long> _news = [];
    private TaskCompletionSource _hasNews = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _loading = Task.CompletedTask;
    private (StreamId Stream, long Number)? _skipped;
    private long _trimmedBefore;

    public Serializer Serializer => serializer;

    public int BatchSize => options.BatchSize;

    /// <summary>The first entry that has not been added.</summary>
    public long Next { get; private set; }

    public long Delivered { get; private set; }

    public Task HasNews => _hasNews.Task;

    private IEnumerable<StreamCursor> Cursors => _tracks.Values.SelectMany(static track => track.Cursors);

    public void Start(Checkpoint checkpoint)
    {
        (Next, Delivered) = (checkpoint.Next, checkpoint.Next);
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
        if (_hasNews.Task.IsCompleted) _hasNews = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return news;
    }

    /// <summary>Raises <see cref="Delivered"/>. Mind invariant 3.</summary>
    /// <returns>When the oldest undelivered entry was sent, and the streams that have a consumer further behind.</returns>
    public (DateTimeOffset? OldestSentAt, List<StreamId> Rewinding) Advance()
    {
        _settingAside.RemoveAll(static each => each.Storing.IsCompletedSuccessfully);
        var held = _settingAside.Select(static each => each.Number).Concat(_news.Values.Select(static at => at / QueueEntry.MaxSends));
        var (lowest, oldest, rewinding) = (held.Append(Next).Min(), (DateTimeOffset?)null, new List<StreamId>());
        foreach (var cursor in Cursors)
        {
            if (cursor.Needed is not { } needed) continue;
            // After some errors the agent leaves a cursor alone until its stream has news.
            Wake(cursor.Track.Stream);
            if (needed < Delivered) rewinding.Add(cursor.Track.Stream);
            else (lowest, oldest) = (Math.Min(lowest, needed), oldest is null || cursor.SentAt < oldest ? cursor.SentAt : oldest);
        }

        Delivered = Math.Max(Delivered, lowest);
        return (oldest, rewinding);
    }

    /// <summary>What a rewind finds must not depend on what happens to be in memory.</summary>
    public void NoteTrim(long before) => _trimmedBefore = before;

    /// <summary>The cursor's entry. If that is not at hand, its stream is woken once it is.</summary>
    public QueueEntry? FindOrLoad(StreamCursor cursor)
    {
        var entry = cursor.Number < _trimmedBefore ? QueueEntry.Missing(cursor.Number, _trimmedBefore) : _entries.Find(cursor.Number);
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
        if (cursor.Track.Cursors.Remove(cursor) && cursor.Track.Cursors.Count == 0) _tracks.Remove(cursor.Track.Stream);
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
        track.Cursors.Add(new StreamCursor(this, track, start, tellsOfGap));
        return track.Cursors[^1];
    }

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
