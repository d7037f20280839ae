using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace OrleansKv.Providers.Streams;

/// <summary>
/// One consumer's place in a queue. Orleans moves a cursor again only when it is done with what it got, so that move is the
/// acknowledgement. A move cannot wait: where an entry must be loaded, it finds nothing, and the stream is woken later.
/// </summary>
/// <param name="cache">The queue.</param>
/// <param name="track">The stream.</param>
/// <param name="start">The first event that the consumer gets.</param>
/// <param name="firstNew">The first entry that may have a send which the consumer has never had.</param>
/// <param name="tellsOfGap">Whether the consumer hears of it if that has been trimmed.</param>
internal sealed class StreamCursor(QueueCache cache, StreamTrack track, StreamSequenceToken start, long firstNew, bool tellsOfGap)
    : IQueueCacheCursor
{
    private readonly List<StreamBatch> _current = [];
    private int _place = (int)(start.SequenceNumber % QueueEntry.MaxSends);
    private bool _tellsOfGap = tellsOfGap, _hasMoved, _hasFailed;
    private long _storeFailures;

    public StreamTrack Track => track;

    /// <summary>The entry that it stands at.</summary>
    public long Number { get; private set; } = start.SequenceNumber / QueueEntry.MaxSends;

    /// <summary>That entry, once it is at hand.</summary>
    public QueueEntry? Entry { get; private set; }

    /// <summary>The first entry that its consumer may still need; null if it has had all.</summary>
    public long? Needed => _current is [var first, ..] ? first.SequenceToken.SequenceNumber / QueueEntry.MaxSends : track.FirstFrom(Number);

    /// <summary>The entry at which it holds the checkpoint; null for none.</summary>
    public long? Held => Needed is { } needed && needed < cache.Delivered ? track.FirstFrom(Math.Max(firstNew, cache.Delivered)) : Needed;

    /// <summary>When the entry was sent that it has come to; null if it has had all.</summary>
    public DateTimeOffset? SentAt { get; private set; }

    public IBatchContainer? GetCurrent(out Exception? exception)
    {
        exception = null;
        return _current.Count > 1 ? new BatchContainerBatch([.. _current]) : _current.FirstOrDefault();
    }

    public bool MoveNext() => MoveNextWithResult().Kind == QueueCacheCursorMoveResultKind.Success;

    /// <exception cref="QueueCacheMissException">
    /// Its next events are trimmed. Orleans passes an exception on to the consumer, but would skip a returned miss in silence.
    /// </exception>
    public QueueCacheCursorMoveResult MoveNextWithResult()
    {
        // A consumer that uses the store fails with it, which is not the fault of the send.
        var isRepeated = _hasFailed && _storeFailures != cache.StoreFailures && _current.Count > 0;
        _storeFailures = cache.StoreFailures;
        if (isRepeated)
        {
            _hasFailed = false;
            return QueueCacheCursorMoveResult.Success;
        }

        // Not at the failure itself: a silo that stops gives a delivery up too, and its successor must repeat that.
        if (_hasFailed) _current.ForEach(cache.SetAside);
        _current.Clear();
        // Orleans may use the first move to skip one send that the consumer has had. It handles an exception there differently too.
        var (isFirst, most) = (!_hasMoved, _hasMoved ? cache.BatchSize : 1);
        (_hasMoved, _hasFailed) = (true, false);
        while (_current.Count < most && TakeNext(mayThrow: !isFirst && _current.Count == 0) is { } batch) _current.Add(batch);
        return _current.Count > 0 ? QueueCacheCursorMoveResult.Success : QueueCacheCursorMoveResult.NoData;
    }

    /// <summary>Takes its entry from a page. The cache may drop that before the next move.</summary>
    public bool TryTake(Dictionary<long, QueueEntry> page) => (Entry ??= page.GetValueOrDefault(Number)) is not null;

    public void RecordDeliveryFailure() => _hasFailed = true;

    /// <summary>The track knows of new entries already.</summary>
    public void Refresh(StreamSequenceToken token)
    {
    }

    public void Dispose() => cache.Remove(this);

    private StreamBatch? TakeNext(bool mayThrow)
    {
        while (track.FirstFrom(Number) is { } number)
        {
            if (number > Number) MoveTo(number);
            if ((Entry ??= cache.FindOrLoad(this)) is not { } entry) return null;
            if (entry.IsMissing && _tellsOfGap)
            {
                if (mayThrow) throw cache.Skip(this, entry);
                cache.Wake(track.Stream);
                return null;
            }

            _tellsOfGap |= !entry.IsMissing;
            if (_current.Count == 0 && entry.Sends.Length > 0) SentAt = entry.SentAt;
            for (; _place < entry.Sends.Length; _place++)
            {
                var send = entry.Sends[_place];
                if (send.Count > 0 && send.Stream == track.Stream) return BatchOf(send, QueueEntry.SequenceOf(Number, _place++));
            }

            MoveTo(entry.Next);
        }

        if (_current.Count == 0) SentAt = null;
        return null;
    }

    private void MoveTo(long number) => (Number, _place, Entry) = (number, 0, null);

    private StreamBatch BatchOf(Send send, long sequence) => new(cache.Serializer)
    {
        StreamId = send.Stream,
        SequenceToken = Number >= cache.Delivered
            ? new LiveToken(sequence, send.Count - 1)
            : new EventSequenceTokenV2(sequence, send.Count - 1),
        Events = send.Events,
        Context = send.Context,
        FirstEvent = sequence == start.SequenceNumber && start is not LiveToken ? start.EventIndex : 0,
    };
}
