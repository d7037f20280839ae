using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Hosting;
using OrleansKv.Storage;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>
/// A node's journals, one for each bucket with a feed. They are loaded before the silo takes calls, so that no commit goes unnumbered
/// after a restart. Safe for concurrent use.
/// </summary>
internal sealed class NodeJournals(
    INodeStore nodeStore, JournalStore store, NodeCatalog catalog, DeletionTable deletions, FirstCopies firstCopies, TimeProvider time,
    Random random, IHostApplicationLifetime? lifetime = null) : ICommitJournal, ILifecycleParticipant<ISiloLifecycle>
{
    private const int MaxExpiries = 65_536;

    /// <summary>Under the name of the bucket, and that of its cells.</summary>
    private readonly ConcurrentDictionary<string, Journal> _journals = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _stopping = new();

    /// <summary>Expired states that have their entry, so that reaping makes no second one. To forget one costs a duplicate.</summary>
    private readonly HashSet<ulong> _expiries = [];
    private volatile bool _isUsed;

    /// <summary>False while the node has had no journal. It then needs no journal grain.</summary>
    public bool IsUsed => _isUsed;

    /// <summary>Those of the journal grain, in which all reading runs; null while it is not active.</summary>
    public Turns? Turns { get; set; }

    /// <summary>The requests for changes that run or wait here.</summary>
    public int Readers { get; set; }

    /// <summary>Completes when the node begins to stop. That ends all waits.</summary>
    public Task Stopping => _stopping.Task;

    public IEnumerable<Journal> All => _journals.Values.Distinct().OrderBy(static journal => journal.Head.Bucket, StringComparer.Ordinal);

    /// <summary>The journal of all buckets, while backups need it.</summary>
    public Journal? History => Find(JournalHead.History);

    public Journal? Find(string bucket) => _isUsed && _journals.TryGetValue(bucket, out var journal) ? journal : null;

    public bool Follows(string bucket) => Find(bucket) is not null;

    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe(nameof(NodeJournals), ServiceLifecycleStage.RuntimeServices + 1, _ => LoadAsync());
        lifecycle.Subscribe(
            nameof(Stopping), ServiceLifecycleStage.Active + 1, static _ => Task.CompletedTask,
            _ => Task.FromResult(_stopping.TrySetResult()));
        lifetime?.ApplicationStopping.Register(() => _stopping.TrySetResult());
    }

    public INumberedCommit? Begin(int range, ObjectKey key, VersionSet? held, VersionSet set, CommitCause cause)
    {
        if (Find(key.Bucket) is not { } journal) return null;
        if (cause == CommitCause.Removal && JournalEntry.NextExpiry(key, set, after: 0) == 0) return null;
        // What is held is unknown while another commit of the key is in flight, such as the copy itself.
        var isFirstCopy = cause == CommitCause.Exchange
            ? held is { IsNothing: true }
            : held is null or { IsNothing: true } && IsAcceptedAgain(set);
        if (PartitionNames.IsPage(key.Key) || (isFirstCopy && firstCopies.IsUnderWay(range, journal.Head))) return null;
        if (held is not null && set.IsRegister() && ShowsSame(held, set)) return null;
        var now = JournalEntry.NumberAt(time.GetUtcNow());
        var entry = JournalEntry.Of(key, set, deletions.CutoffOf(key), now / 1_000);
        if (cause is not (CommitCause.Expiry or CommitCause.Removal)) return journal.Append(entry, now);
        lock (_expiries)
        {
            var state = KeyHash.Of(key) ^ entry.Stamp;
            if (cause == CommitCause.Removal) return _expiries.Remove(state) ? null : journal.Append(entry, now);
            var numbered = journal.Append(entry, now);
            if (_expiries.Count == MaxExpiries) _expiries.Clear();
            _expiries.Add(state);
            return numbered;
        }
    }

    /// <summary>Opens or closes a bucket's journal, as the latest known properties say.</summary>
    public void Follow(string bucket)
    {
        lock (store.Lock)
        {
            var (journal, known) = (Find(bucket), catalog.FindWritten(bucket));
            if (journal is { Head.Written: var written }
                && (deletions.IsDropped(bucket, new(written))
                    || (known is { Properties.Changes: false } && known.Written.Value > written)))
            {
                Close(journal);
                journal = null;
            }

            if (known is not { Properties: { Changes: true, N: var n }, Written.Value: var at }
                || deletions.IsDropped(bucket, known.Written))
                return;
            if (journal is not null) journal.Update(head => at > head.Written ? head with { Written = at, N = n } : head);
            else Open(new JournalHead(bucket, NextId(), at, n, []), [], JournalEntry.NumberAt(time.GetUtcNow()), isDamaged: false);
        }
    }

    /// <remarks><paramref name="isWhole"/>: whether the node has had no commit before.</remarks>
    public void OpenHistory(bool isWhole)
    {
        lock (store.Lock)
        {
            if (History is not null) return;
            var now = JournalEntry.NumberAt(time.GetUtcNow());
            var head =
                new JournalHead(JournalHead.History, NextId(), Written: 0, N: 0, []) { IsHistory = true, OpenedAt = isWhole ? 0 : now };
            Open(head, [], now, isDamaged: false);
        }
    }

    public void CloseHistory()
    {
        lock (store.Lock)
            if (History is { } history) Close(history);
    }

    /// <summary>A read has a register accepted again, and so may bring a new replica its first copy.</summary>
    private static bool IsAcceptedAgain(VersionSet set) =>
        RegisterRecords.ProposalOf(set) is { } record && !RegisterNotes.Read(record.Notes).Lineage.Contains(record.Ballot);

    /// <summary>Reads, failed conditions, prepares and aborts also make a replica accept a record.</summary>
    private static bool ShowsSame(VersionSet held, VersionSet accepted)
    {
        var (before, after) = (RegisterRecords.ProposalOf(held), RegisterRecords.ProposalOf(accepted)!);
        return (before?.Content ?? RegisterRecords.Nothing).Checksum == after.Content.Checksum
            && (after.Content.IsTombstone || before?.Written == after.Written)
            && (before is null ? 0 : RegisterNotes.Read(before.Notes).Revision) == RegisterNotes.Read(after.Notes).Revision;
    }

    private uint NextId() => (uint)random.NextInt64(1, uint.MaxValue);

    private void Open(JournalHead head, List<JournalPage> pages, long end, bool isDamaged)
    {
        ImmutableArray<JournalRun> runs = [.. head.Runs.TakeLast(JournalHead.MaxRuns - 1), new JournalRun(NextId(), end, isDamaged)];
        var journal = new Journal(store, head with { Runs = runs, WasDamaged = head.WasDamaged || isDamaged }, pages);
        lock (store.Lock)
        {
            _journals[head.Bucket] = _journals[CellNames.BucketOf(head.Bucket)] = journal;
            _isUsed = true;
            store.Changed(journal);
        }
    }

    private void Close(Journal journal)
    {
        _journals.TryRemove(journal.Head.Bucket, out _);
        _journals.TryRemove(CellNames.BucketOf(journal.Head.Bucket), out _);
        journal.Close();
    }

    private async Task LoadAsync()
    {
        var keys = await store.OpenAsync();
        var unused = keys.Where(static key => key.Bucket == JournalHead.PageBucket).ToHashSet();
        var starts = unused.Select(JournalHead.ParsePageKey).ToLookup(static page => page.Id, static page => page.After);
        foreach (var key in keys.Where(static key => key.Key.StartsWith(JournalHead.KeyPrefix, StringComparison.Ordinal)))
        {
            if (await store.ReadAsync(key) is not { } json) continue;
            var head = JsonSerializer.Deserialize<JournalHead>(json.Span)!;
            var kept = starts[head.Id].Where(after => after >= head.TrimmedUpTo).Order().ToList();
            unused.ExceptWith(kept.Select(head.PageKey));
            await LoadAsync(head, kept.ConvertAll(after => new JournalPage(after) { Due = head.ExpiredUpTo + 1 }));
        }

        store.Discard(unused);
        _isUsed |= unused.Count > 0;
        if (History is { Head.IsHistory: false }) CloseHistory();
        // The torn record may have been the page with their entries. Their stamps are not known, so the entries count as unsure.
        foreach (var key in _isUsed ? nodeStore.KeysAfterTornWrite() : [])
        {
            Begin(range: 0, key, held: null, VersionSet.Empty, CommitCause.Write)?.End(isStored: false);
            if (JournalEntry.OfHistory(key) is { } entry)
                History?.Append(entry, JournalEntry.NumberAt(time.GetUtcNow()))?.End(isStored: false);
        }

        catalog.Learned += Follow;
        deletions.Dropped += Follow;
        foreach (var journal in All) Follow(journal.Head.Bucket);
    }

    private async Task LoadAsync(JournalHead head, List<JournalPage> pages)
    {
        var (end, isDamaged) = (Math.Max(head.Runs[^1].After, head.TrimmedUpTo), nodeStore.MayHaveLostVotes);
        for (var i = 1; i < pages.Count; i++) pages[i - 1].Last = pages[i].After;
        if (pages is [.., var last])
        {
            var bytes = await store.ReadAsync(head.PageKey(last.After));
            isDamaged |= bytes is null;
            last.Last = end = Math.Max(end, bytes is null ? last.After + 1 : JournalEntry.Unpack(bytes.Value.Span, last.After)[^1].Number);
        }
        Open(head, pages, end, isDamaged);
    }
}
