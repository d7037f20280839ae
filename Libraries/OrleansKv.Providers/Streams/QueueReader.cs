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

    public CancellationToken Stopping => _stop.Token;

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
            _rewinding = [.. _saved.Rewinding];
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

    private void Tick()
    {
        _tick = Task.Delay(TickInterval, _time, CancellationToken.None);
        if (_saved is null) return;
        Advance();
        if (_saving.IsCompleted) _saving = SaveAndTrimAsync(CheckpointAt(Cache.Delivered));
    }

    private void Advance()
    {
        if (_saved is null) return;
        (var oldest, _rewinding) = Cache.Advance();
        _lag = new(Cache.Next - Cache.Delivered, oldest);
    }

    private Checkpoint CheckpointAt(long next) => new(next, _retention.Segments, [.. _rewinding.Distinct().Take(MaxRewinding)]);

    /// <summary>Only what lies below the stored checkpoint is trimmed. A full bucket refuses a new checkpoint, but takes a trim.</summary>
    private async Task SaveAndTrimAsync(Checkpoint checkpoint)
    {
        if (!checkpoint.IsSame(_saved!) && await TryAsync(token => _store.SaveAsync(checkpoint, token))) _saved = checkpoint;
        if (_retention.FindExpired(_saved!.Next, _time.GetUtcNow()) is not { } before) return;
        if (!await TryAsync(token => _store.Log.TrimAsync(before, token))) return;
        _retention.Forget(before);
        Cache.NoteTrim(before);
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

    /// <summary>Repeats a call until it succeeds or the reader stops.</summary>
    private async Task<T> InsistAsync<T>(Func<CancellationToken, Task<T>> call)
    {
        T result = default!;
        for (var failures = 0; !await TryAsync(async token => result = await call(token)); failures++)
            await Task.Delay(Pauses.Pause(failures), _time, _stop.Token);
        return result;
    }

    /// <summary>Reports a failure. The call runs outside the agent's turns, which deliveries need.</summary>
    private async Task<bool> TryAsync(Func<CancellationToken, Task> call)
    {
        try
        {
            await Task.Run(() => call(_stop.Token), _stop.Token);
            return true;
        }
        catch (Exception failure) when (!_stop.IsCancellationRequested)
        {
            Cache.StoreFailures++;
            _telemetry.Failed(failure);
            return false;
        }
    }
}

/// <summary>How far a queue's consumers are behind.</summary>
/// <param name="Entries">From the oldest undelivered entry to the newest.</param>
/// <param name="OldestSentAt">When the former was sent; null if all is delivered.</param>
internal sealed record QueueLag(long Entries, DateTimeOffset? OldestSentAt);
