// The log of a JournaledGrain, in a partition of its own. Orleans' base class keeps the unconfirmed events and the tentative state. These
// invariants hold:
//
// 1. An entry is appended only if the partition's last number is the one that this activation has read. So of two activations at one
//    version only one wins. The other reads the winner's events first.
// 2. The confirmed state has had exactly the events up to the position, in their order. A journal that lacks events is an error.
// 3. The events of one call lie in one entry.
// 4. A clear is an entry too, and numbers are never given again. So an activation from before a clear cannot write behind it unawares.
// 5. A copy from LogStorage is complete before the grain sees it or adds to it.
using Orleans.EventSourcing;
using Orleans.EventSourcing.Common;
using OrleansKv.Client;

namespace OrleansKv.Providers.Journals;

/// <summary>For the turns of its grain.</summary>
/// <param name="host">The grain.</param>
/// <param name="initialState">Its state at version 0.</param>
/// <param name="services">Orleans' services for it.</param>
/// <param name="context">Its activation.</param>
/// <param name="journal">Its events.</param>
/// <param name="snapshots">Its snapshot.</param>
/// <param name="readLogStorage">Reads the events that are to be taken over.</param>
internal sealed class JournalAdaptor<TState, TEvent>(
    ILogViewAdaptorHost<TState, TEvent> host, TState initialState, ILogConsistencyProtocolServices services, IGrainContext context,
    Journal<TEvent> journal, Snapshots<TState> snapshots, Func<Task<List<TEvent>>> readLogStorage)
    : PrimaryBasedLogViewAdaptor<TState, TEvent, Submission<TEvent>>(host, initialState, services), ILogViewAdaptor<TState, TEvent>
    where TState : class, new()
    where TEvent : class
{
    /// <summary>Calls share an entry up to this size.</summary>
    private const int SharedBytes = 256 << 10;

    private TState _state = null!;
    private JournalPosition _position;
    private bool _isLoaded, _isCopying;

    /// <summary>The call that is being submitted, and how many of its events are left.</summary>
    private (EventFrame Frame, int Left)? _submitting;
    private long _submitted;

    // These refuse events that cannot be stored before any of them is submitted, and wait for as many entries as the events take.
    void ILogViewUpdate<TEvent>.Submit(TEvent entry) => SubmitRange(Prepare([entry]));

    void ILogViewUpdate<TEvent>.SubmitRange(IEnumerable<TEvent> entries) => SubmitRange(Prepare(entries));

    Task<bool> ILogViewUpdate<TEvent>.TryAppend(TEvent entry) => TryAppendAsync([entry]);

    Task<bool> ILogViewUpdate<TEvent>.TryAppendRange(IEnumerable<TEvent> entries) => TryAppendAsync(entries);

    Task ILogViewUpdate<TEvent>.ConfirmSubmittedEntries() => ConfirmAllAsync(ConfirmSubmittedEntries());

    Task ILogViewUpdate<TEvent>.Synchronize() => ConfirmAllAsync(Synchronize());

    public override Task<IReadOnlyList<TEvent>> RetrieveLogSegment(int fromVersion, int length) =>
        journal.ReadEventsAsync(fromVersion, to: length, _position);

    protected override void InitializeConfirmedView(TState initialstate) => _state = initialstate;

    protected override TState LastConfirmedView() => _state;

    protected override int GetConfirmedVersion() => _position.Version;

    protected override Submission<TEvent> MakeSubmissionEntry(TEvent entry)
    {
        var (frame, left) = _submitting!.Value;
        _submitting = left > 1 ? (frame, left - 1) : null;
        return new(++_submitted, left == frame.Count ? frame : null) { Entry = entry };
    }

    protected override async Task ReadAsync()
    {
        await InsistAsync(async () =>
        {
            if (!_isLoaded && _position == default && await snapshots.ReadAsync() is { } snapshot) (_state, _position) = snapshot;
            await CatchUpAsync();
            if ((!_isLoaded && _position == default) || _isCopying) await TakeOverAsync();
            return _isLoaded = true;
        });
        snapshots.SaveIfDue(_state, _position);
    }

    /// <summary>Returns how many of the unconfirmed events it has stored; 0 if it has read those of another activation instead.</summary>
    protected override async Task<int> WriteAsync()
    {
        if (!_isLoaded || _isCopying)
        {
            await ReadAsync();
            return 0;
        }

        var (pending, frames, bytes) = (GetCurrentBatchOfUpdates(), new List<EventFrame>(), 0);
        foreach (var frame in pending.Select(static each => each.Frame).OfType<EventFrame>())
        {
            if ((bytes += frame.Stored.Length + 16) > SharedBytes && frames.Count > 0) break;
            frames.Add(frame);
        }

        var entry = NextEntry(EntryKind.Events, frames);
        var events = pending.Take(entry.End - entry.Version).Select(static each => each.Entry!).ToList();
        if (!await InsistAsync(() => TryAppendAsync(entry, events))) return 0;
        snapshots.SaveIfDue(_state, _position);
        // Orleans takes one write for all, and would leave the rest until the next event.
        if (events.Count < pending.Length) Synchronize().Ignore();
        return events.Count;
    }

    protected override async Task ClearPrimaryLogAsync(CancellationToken cancellationToken)
    {
        if (!_isLoaded) await ReadAsync();
        for (var isDone = false; !isDone;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var entry = NextEntry(EntryKind.Cleared, []);
            isDone = await InsistAsync(() => TryAppendAsync(entry, []));
        }

        await InsistAsync(async () =>
        {
            await journal.Log.TrimAsync(_position.Number, CancellationToken.None);
            await snapshots.ClearAsync(CancellationToken.None);
            return true;
        });
    }

    private List<TEvent> Prepare(IEnumerable<TEvent> entries)
    {
        if (_submitting is not null) throw new InvalidOperationException("An event cannot be raised among those of another call.");
        List<TEvent> events = [.. entries];
        if (events.Count == 0) return events;
        var frame = journal.Pack(events);
        if (frame.Stored.Length > EventFrame.MaxBytes)
        {
            throw new KvException(
                KvCodes.ValueTooLarge,
                $"The events of one call have {frame.Stored.Length} bytes when compressed; {EventFrame.MaxBytes} is the limit. "
                + "None was raised.");
        }

        _submitting = (frame, events.Count);
        return events;
    }

    /// <summary>Orleans' own task would never end after a failure.</summary>
    private async Task<bool> TryAppendAsync(IEnumerable<TEvent> entries)
    {
        var isWon = TryAppendRange(Prepare(entries));
        await ConfirmAllAsync(ConfirmSubmittedEntries());
        return await isWon;
    }

    private async Task ConfirmAllAsync(Task firstWrite)
    {
        var last = _submitted;
        await firstWrite;
        while (GetNumberPendingUpdates() > 0 && GetCurrentBatchOfUpdates()[0].Serial <= last) await Synchronize();
    }

    private JournalEntry NextEntry(EntryKind kind, List<EventFrame> frames) =>
        new(_position.Number + 1, Guid.NewGuid(), kind, kind == EntryKind.Cleared ? 0 : _position.Version, frames);

    /// <summary>False if another activation was first. Its events are then applied. Safe to repeat with the same entry.</summary>
    private async Task<bool> TryAppendAsync(JournalEntry entry, List<TEvent> events)
    {
        if (await journal.TryAppendAsync(entry) is not { } last)
        {
            Apply(entry, events);
            return true;
        }

        await CatchUpAsync();
        if (_position.Number >= entry.Number) return false;
        // An administrator has deleted the partition. Its numbers go on.
        _position = _position.Version == 0
            ? new(last, last, 0)
            : throw new InvalidDataException($"The journal ends at entry {last}, but does not continue entry {_position.Number}.");
        return false;
    }

    private async Task CatchUpAsync()
    {
        await foreach (var entry in journal.ReadAsync(_position.Number + 1)) Apply(entry, [.. entry.Frames.SelectMany(journal.Unpack)]);
    }

    private void Apply(JournalEntry entry, List<TEvent> events)
    {
        (_position, _isCopying) = (_position.After(entry), entry.Kind == EntryKind.Copied);
        if (entry.Kind == EntryKind.Cleared) _state = InitialState;
        snapshots.Note(entry);
        foreach (var each in events)
        {
            try
            {
                Host.UpdateView(_state, each);
            }
            catch (Exception exception)
            {
                // As with Orleans' own providers, the event is logged and counts.
                Services.CaughtUserCodeException(nameof(Host.UpdateView), nameof(Apply), exception);
            }
        }
    }

    /// <summary>Copies the events of <c>LogStorage</c>, or the rest of them after a crash.</summary>
    private async Task TakeOverAsync()
    {
        var all = await readLogStorage();
        for (var most = 4_096; _position.Version < all.Count && (_isCopying || _position == default);)
        {
            var events = all.GetRange(_position.Version, Math.Min(most, all.Count - _position.Version));
            var frame = journal.Pack(events);
            var kind = _position.Version + events.Count < all.Count ? EntryKind.Copied : EntryKind.Events;
            if (frame.Stored.Length > SharedBytes && events.Count > 1) most = events.Count / 2;
            else await TryAppendAsync(NextEntry(kind, [frame]), events);
        }

        if (_isCopying) throw new InvalidDataException("The journal has only the first events of LogStorage, and the rest is not found.");
    }

    /// <summary>
    /// Outlasts an outage, as Orleans' own providers do. Any other failure ends the activation, with its unconfirmed events, and reaches
    /// the caller.
    /// </summary>
    private async Task<T> InsistAsync<T>(Func<Task<T>> call)
    {
        while (true)
        {
            try
            {
                var result = await call();
                LastPrimaryIssue.Resolve(Host, Services);
                return result;
            }
            catch (KvException outage) when (outage is { IsTransient: true, Code: not (KvCodes.StoreFull or KvCodes.ValueDamaged) })
            {
                LastPrimaryIssue.Record(new JournalUnavailable { Exception = outage }, Host, Services);
            }
            catch (Exception failure)
            {
                context.Deactivate(new(DeactivationReasonCode.ApplicationError, failure, "The grain's journal has failed."));
                throw;
            }

            await LastPrimaryIssue.DelayBeforeRetry();
        }
    }
}

/// <summary>An unconfirmed event.</summary>
/// <param name="serial">Rises with each.</param>
/// <param name="frame">With the first event of a call: all events of that.</param>
internal sealed class Submission<TEvent>(long serial, EventFrame? frame) : SubmissionEntry<TEvent>
{
    public long Serial => serial;

    public EventFrame? Frame => frame;
}

/// <summary>What the grain's <c>OnConnectionIssue</c> gets.</summary>
[GenerateSerializer, Alias("kv.JournalUnavailable")]
internal sealed class JournalUnavailable : PrimaryOperationFailed
{
    public override string ToString() => $"The journal is unavailable. {Exception.Message}";
}
