using System.Diagnostics.CodeAnalysis;
using Orleans.Serialization;
using Orleans.Streams;

namespace OrleansKv.Providers.Streams;

/// <summary>
/// Follows one queue for the silo that Orleans has given it to. It keeps the checkpoint, and trims what the retention no longer needs.
/// For the turns of the queue's agent.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Its source has no timer.")]
internal sealed class QueueReader : IQueueAdapterReceiver
{
    /// <summary>So many streams that rewind are noted in a checkpoint. The others go on with their next event.</summary>
    private const int MaxRewinding = 256;

    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1), StoreWait = TimeSpan.FromSeconds(30);

    /// <summary>The agent forgets inactive streams between two calls.</summary>
    private static readonly TimeSpan LongestCall = TimeSpan.FromSeconds(10);
    private static readonly Backoff Pauses = Backoff.FromMilliseconds(50, 2_000);

    private readonly QueueStore _store;
    private readonly KvStreamOptions _options;
    private readonly StreamTelemetry _telemetry;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private Task<List<QueueEntry>>? _reading;
    private Task _tick = Task.CompletedTask, _saving = Task.CompletedTask;
    private Checkpoint? _saved;
    private Retention _retention = null!;
    private List<StreamId> _rewinding = [];
    private volatile QueueLag _lag = new(0, null);

    public QueueReader(QueueStore store, KvStreamOptions options, Serializer serializer, StreamTelemetry telemetry, TimeProvider time)
    {
        (_store, _options, _telemetry, _time) = (store, options, telemetry, time);
        Cache = new QueueCache(
            options, serializer, (from, before) => InsistAsync(token => store.ReadAsync(from, before, TimeSpan.Zero, token)),
            batch => SetAsideAsync(batch.StreamId, batch.SequenceToken.SequenceNumber, batch.Events));
    }

    public QueueCache Cache { get; }

    public int Number => _store.Number;

    /// <summary>On any thread.</summary>
    public QueueLag Lag => _lag;

    /// <summary>The first read fetches the checkpoint, because Orleans does not repeat an initialization that has failed.</summary>
    public Task Initialize(TimeSpan timeout)
    {
        _telemetry.Add(this);
        return Task.CompletedTask;
    }

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) => GetQueueMessagesAsync(maxCount, CancellationToken.None);

    /// <summary>Waits for news. The token is cancelled when the agent begins to stop, and its cursors last until this returns.</summary>
    public async Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        var began = _time.GetTimestamp();
        while (!cancellationToken.IsCancellationRequested && _time.GetElapsedTime(began) < LongestCall)
        {
            if (_tick.IsCompleted) Tick();
            if (_reading is { IsCompleted: true } read) Add(await read);
            _reading ??= ReadAsync();
            if (Cache.TakeNews() is { Count: > 0 } news) return news;
            await ((Task)Task.WhenAny(_reading, Cache.HasNews, _tick)).WaitAsync(cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        }

        if (cancellationToken.IsCancellationRequested) Advance();
        return [];
    }

    /// <summary>Never called: the cache purges nothing.</summary>
    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages) => Task.CompletedTask;

    public async Task Shutdown(TimeSpan timeout)
    {
        _telemetry.Remove(this);
        await _stop.CancelAsync();
        if (_saved is null || CheckpointAt(Cache.Delivered).IsSame(_saved)) return;
        using var patience = new CancellationTokenSource(timeout, _time);
        await _store.SaveAsync(CheckpointAt(Cache.Delivered), patience.Token);
    }

    private async Task<List<QueueEntry>> ReadAsync()
    {
        if (_saved is null)
        {
            _saved = await InsistAsync(_store.ReadCheckpointAsync);
            _retention = new Retention(_options.Retention, _options.RetentionBytes, _saved.Segments);
            Cache.Start(_saved);
        }

        var from = Cache.Next;
        var entries = await InsistAsync(token => _store.ReadAsync(from, before: null, StoreWait, token));
        foreach (var entry in entries)
        {
            if (entry.IsMissing) _telemetry.Missing(Number, entry.Next - entry.Number);
            if (entry.Unreadable is { } bytes) await SetAsideAsync(stream: null, QueueEntry.SequenceOf(entry.Number), bytes);
        }

        return entries;
    }

    private void Add(List<QueueEntry> entries)
    {
        _reading = null;
        var now = _time.GetUtcNow();
        foreach (var entry in entries)
        {
            Cache.Add(entry);
            _retention.Note(entry, now);
        }

        // The agent may now wait for a new consumer, and no tick comes meanwhile.
        if (_lag.OldestSentAt is null && entries.Find(static entry => entry.Sends.Length > 0) is { } first)
            _lag = new(Cache.Next - Cache.Delivered, first.SentAt);
    }

    /// <summary>The checkpoint is one tick old, because the agent has no cursor for a new subscriber during their handshake.</summary>
    private void Tick()
    {
        _tick = Task.Delay(TickInterval, _time, CancellationToken.None);
        if (_saved is null) return;
        if (_saving.IsCompleted) _saving = SaveAsync(Cache.Delivered);
        Advance();
    }

    private void Advance()
    {
        if (_saved is null) return;
        (var oldest, _rewinding) = Cache.Advance();
        _lag = new(Cache.Next - Cache.Delivered, oldest);
    }

    private Checkpoint CheckpointAt(long next) => new(next, _retention.Segments, [.. _rewinding.Distinct().Take(MaxRewinding)]);

    /// <summary>Only what lies below the stored checkpoint is trimmed. A trim that fails does not hold the checkpoint up.</summary>
    private async Task SaveAsync(long next)
    {
        try
        {
            if (CheckpointAt(next) is var checkpoint && !checkpoint.IsSame(_saved!))
            {
                await Task.Run(() => _store.SaveAsync(checkpoint, _stop.Token), _stop.Token);
                _saved = checkpoint;
            }

            if (_retention.FindExpired(next, _time.GetUtcNow()) is not { } before) return;
            await Task.Run(() => _store.Log.TrimAsync(before, _stop.Token), _stop.Token);
            _retention.Forget(before);
            Cache.NoteTrim(before);
        }
        catch (Exception failure) when (!_stop.IsCancellationRequested)
        {
            _telemetry.Failed(failure);
        }
    }

    private async Task SetAsideAsync(StreamId? stream, long sequence, ReadOnlyMemory<byte> data)
    {
        var send = new SetAsideSend(stream?.ToString(), sequence, _time.GetUtcNow(), data.Length);
        await InsistAsync(async token =>
        {
            await _store.SetAsideAsync(send, data, token);
            return true;
        });
        _telemetry.SetAside(Number, sequence);
    }

    /// <summary>Repeats a call until it succeeds or the reader stops. It runs outside the agent's turns, which deliveries need.</summary>
    private async Task<T> InsistAsync<T>(Func<CancellationToken, Task<T>> call)
    {
        for (var failures = 0; ; failures++)
        {
            try
            {
                return await Task.Run(() => call(_stop.Token), _stop.Token);
            }
            catch (Exception failure) when (!_stop.IsCancellationRequested)
            {
                _telemetry.Failed(failure);
            }

            await Task.Delay(Pauses.Pause(failures), _time, _stop.Token);
        }
    }
}

/// <summary>How far a queue's consumers are behind.</summary>
/// <param name="Entries">From the oldest undelivered entry to the newest.</param>
/// <param name="OldestSentAt">When the former was sent; null if all is delivered.</param>
internal sealed record QueueLag(long Entries, DateTimeOffset? OldestSentAt);
