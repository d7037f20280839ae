using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.States;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>
/// Keeps a node's journals beside its states, where backups, repair and key counts do not look. New entries lead the store's next batch.
/// So an entry is durable no later than its commit, and costs no sync of its own.
/// </summary>
internal sealed class JournalStore(INodeStore store, StoreFailure failure, ILogger<JournalGrain> logger) : IBatchPrefix
{
    private const int Range = NodeStates.FirstRange;
    private const int RemovalsAtOnce = 4_096;

    /// <summary>Never stored. Its removal starts a batch where no commit does.</summary>
    private static readonly ObjectKey Trigger = new(JournalHead.PageBucket, "0/0");

    /// <summary>These records are never merged, so one dot does for all.</summary>
    private static readonly Dot OnlyDot = new(new Actor(JournalHead.PageBucket, 0), 1);
    private static readonly CausalContext OnlyContext = CausalContext.Empty.WithAllUpTo(OnlyDot, default, 0);

    /// <summary>In order: the removal of a closed journal's head must precede the head of the bucket's next one.</summary>
    private readonly List<Journal> _changed = [];
    private readonly Queue<ObjectKey> _garbage = new();
    private List<(Journal Journal, Func<bool> Confirm)> _taken = [];
    private IRangeStore _range = null!;
    private bool? _isAttached;
    private IOException? _refusal;
    private Task _flushing = Task.CompletedTask;

    /// <summary>Guards this and all journals of the node.</summary>
    public Lock Lock { get; } = new();

    /// <summary>Returns the keys of the range, among them all heads and pages.</summary>
    public async ValueTask<List<ObjectKey>> OpenAsync()
    {
        _range = await store.OpenRangeAsync(Range, CancellationToken.None);
        return [.. (await _range.ListAsync()).Select(static stored => stored.Key).OrderBy(static key => key.Key, StringComparer.Ordinal)];
    }

    /// <summary>Null if the record is missing or damaged.</summary>
    public async ValueTask<ReadOnlyMemory<byte>?> ReadAsync(ObjectKey key)
    {
        try
        {
            return (await _range.ReadAsync(key))?.Siblings[0].Content.Value.AsMemory();
        }
        catch (RecordDamagedException)
        {
            logger.JournalDamaged();
            return null;
        }
    }

    /// <summary>Called under the lock.</summary>
    public void Changed(Journal journal)
    {
        if (!_changed.Contains(journal)) _changed.Add(journal);
        if (!(_isAttached ??= store.TryAttach(this))) _ = WriteAsync();
    }

    public void Discard(IEnumerable<ObjectKey> pages)
    {
        lock (Lock)
            foreach (var page in pages) _garbage.Enqueue(page);
    }

    /// <exception cref="IOException">The store refused the journals' last write.</exception>
    public void ThrowIfRefusing()
    {
        if (_refusal is { Message: var why } refusal)
            throw refusal is StoreFullException ? new StoreFullException(why, refusal) : new StoreOverloadedException(why);
    }

    /// <summary>Writes what no commit has taken along. For the turns of the journal grain.</summary>
    public Task FlushAsync() => _flushing.IsCompleted ? _flushing = WriteAsync() : _flushing;

    /// <summary>Removes some discarded pages. For the turns of the journal grain.</summary>
    /// <exception cref="IOException">The store did not take it.</exception>
    public async Task CollectGarbageAsync()
    {
        List<ObjectKey> some;
        lock (Lock) some = _refusal is null ? [.. _garbage.Take(RemovalsAtOnce)] : [];
        await Task.WhenAll(some.Select(page => StoreAsync(page, VersionSet.Empty)));
        lock (Lock) some.ForEach(_ => _garbage.Dequeue());
    }

    public IReadOnlyList<(int Range, ObjectKey Key, VersionSet Set)> Take()
    {
        lock (Lock)
        {
            if (_changed.Count == 0) return [];
            var records = new List<(int, ObjectKey, VersionSet)>();
            _taken = _changed.ConvertAll(journal => (journal, journal.Collect((key, bytes) => records.Add((Range, key, SetOf(bytes))))));
            return records;
        }
    }

    public void Confirm() => Confirm(_taken);

    private static VersionSet SetOf(ImmutableArray<byte>? bytes) =>
        bytes is { } value ? new(OnlyContext, [new VersionedValue(OnlyDot, default, ValueChecksum.Create(value, null))]) : VersionSet.Empty;

    private void Confirm(List<(Journal Journal, Func<bool> Confirm)> taken)
    {
        lock (Lock)
        {
            _refusal = null;
            foreach (var (journal, confirm) in taken)
                if (confirm()) _changed.Remove(journal);
        }
    }

    /// <summary>Unlike <c>AsTask</c>, this completes in the caller's turns.</summary>
    private async Task StoreAsync(ObjectKey key, VersionSet set) => await _range.WriteAsync(key, set);

    private async Task WriteAsync()
    {
        try
        {
            Task? direct;
            lock (Lock)
            {
                if (_changed.Count == 0) return;
                direct = _isAttached == true ? null : WriteDirectlyAsync();
            }
            await (direct ?? StoreAsync(Trigger, VersionSet.Empty));
        }
        catch (IOException exception)
        {
            _refusal = exception;
            if (exception is StoreFailedException failed) failure.Report(failed);
            logger.JournalNotKept(exception.Reason());
        }
    }

    /// <summary>For a store without batches. All writes begin under the lock, which keeps them in order.</summary>
    private async Task WriteDirectlyAsync()
    {
        var (records, taken) = (Take(), _taken);
        await Task.WhenAll(records.Select(record => StoreAsync(record.Key, record.Set)));
        Confirm(taken);
    }
}
