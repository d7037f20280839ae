using System.Buffers;
using OrleansKv.Admission.Memory;
using OrleansKv.Changes;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Pinning;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>Serves and trims a node's journals, and numbers the keys that expire; pinned to the node.</summary>
internal sealed class JournalGrain(
    NodeJournals journals, JournalStore store, BucketLookup buckets, Peers peers, RangeCompleteness completeness, ChangesOptions options,
    INodeStore nodeStore, NodeHistory history, ConsensusCalls consensus, AcknowledgedIntents intents, ILogger<JournalGrain> logger)
    : PinnedGrain, IJournalGrain
{
    /// <summary>Bound the work for one call, or for one journal in one tick.</summary>
    private const int MaxPages = 256, MaxReplyBytes = 128 << 10;
    private const int ReadsAtOnce = 16;

    /// <summary>Enough for a backup that runs while only deletes pass.</summary>
    private const long HistoryOnFullDisk = 1 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly ServedEntries _served = new();
    private readonly long _maxBytes = Limit(nodeStore, options.MaxBytes), _maxBackupBytes = Limit(nodeStore, options.MaxBackupBytes);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        journals.Turns ??= new Turns();
        this.RegisterGrainTimer(TickAsync, new GrainTimerCreationOptions(TimeSpan.Zero, Interval) { Interleave = true });
        return Task.CompletedTask;
    }

    public ValueTask StartAsync() => ValueTask.CompletedTask;

    public async ValueTask<JournalReply> ReadAsync(JournalRequest request)
    {
        var bucket = request.Bucket.Bucket;
        var isPoll = request.Wait > TimeSpan.Zero;
        // This node may have missed that the feed was switched on. A poll is no sign of that, since it outlives its readers.
        if (!isPoll && journals.Find(bucket) is null)
            await buckets.ReadAsync(bucket, peers.Time.GetUtcNow() + peers.Options.ReplicaTimeout);
        if (journals.Find(bucket) is not { } journal) return new(JournalStatus.Off);
        var settling = request.SettlesIntents ? await intents.SettleAsync(bucket) : Settling.Needless;
        var acknowledged = journal.LastEnded;
        if (journal.HighWatermark < 0) _ = store.FlushAsync();
        await WaitAsync(journal, acknowledged - 1, peers.Options.ReplicaTimeout * 0.8);
        if (request.After is { } last && last.Run == journal.Run) await WaitAsync(journal, last.Number, request.Wait);
        var end = journal.HighWatermark;
        if (journal.IsClosed) return new(JournalStatus.Off);
        if (end < 0 || journals.Stopping.IsCompleted) return new(JournalStatus.Unavailable);
        if (request.After is not { } after)
        {
            // A write that was just acknowledged may still be on its way to a replica. It is no news there.
            foreach (var page in isPoll || journal.Head.IsHistory ? [] : journal.RecentPages())
                foreach (var entry in await journal.ReadAsync(page))
                    if (entry.Number <= end) _served.Add(journal, entry);
            return new(JournalStatus.Ok, new(journal.Run, end), new([]), end, IsEnd: true);
        }

        var (from, isGap) = journal.Head.Resolve(after, end);
        // The reader has not met this node, so it cannot know of the journal that was lost.
        isGap |= after.Run == 0 && completeness.LostDisk == true && after.Number < journal.Head.Runs[0].After;
        var reply = await ScanAsync(journal, request, from, end, isGap) with { MetIntents = settling == Settling.Done };
        if (journal.IsClosed) return new(JournalStatus.Off);
        if (settling == Settling.Failed) return reply with { IsEnd = false };
        return end >= acknowledged ? reply : reply.UpTo > from ? reply with { IsEnd = false } : new(JournalStatus.Unavailable);
    }

    public async ValueTask<ImmutableArray<HeldState>> FetchAsync(StatesRequest request)
    {
        var (journal, began, bytes) = (journals.Find(request.Bucket), peers.Time.GetTimestamp(), 0L);
        var states = ImmutableArray.CreateBuilder<HeldState>();
        var reads = new Queue<Task<(ReadReply Reply, VoteKind Vote)>>();
        foreach (var wanted in request.Keys)
        {
            while (reads.Count < Math.Min(ReadsAtOnce, request.Keys.Length - states.Count))
                reads.Enqueue(ReadWithVoteAsync(request.Bucket, request.Keys[states.Count + reads.Count]));
            var (reply, vote) = await reads.Dequeue();
            if (reply.Status == ReadStatus.Corrupt) journal?.Doubt();
            if (reply.Set?.HasIntent() == true) reply = reply with { Set = reply.Set.WithoutIntent() };
            if (!request.WithValues && reply.Set is { } set) reply = reply with { Set = WithoutValues(set) };
            var (entry, stamp) = journal is null ? default : _served.Find(journal, wanted.Key);
            states.Add(new HeldState(reply, entry, stamp, vote));
            bytes += ExchangeSize.Of((request.Bucket, wanted.Key), reply.Set ?? VersionSet.Empty);
            if (bytes >= request.MaxBytes || peers.Time.GetElapsedTime(began) > peers.Options.ReplicaTimeout / 4) break;
        }
        return states.DrainToImmutable();
    }

    private static long Limit(INodeStore store, long bytes) => store is MemoryNodeStore ? ProcessMemory.Limit(bytes) : bytes;

    /// <summary>A register keeps its notes, which have its revision.</summary>
    private static VersionSet WithoutValues(VersionSet set) =>
        set.IsRegister() ? set with { Siblings = [set.WithoutValues().Siblings[0], set.Siblings[1]] } : set.WithoutValues();

    private async Task<ReadReply> ReadAsync(string bucket, WantedKey key) =>
        await (await peers.OpenOwnAsync(key.Range)).ReadAsync((bucket, key.Key), key.RingVersion);

    private async Task<(ReadReply Reply, VoteKind Vote)> ReadWithVoteAsync(string bucket, WantedKey key)
    {
        var reply = await ReadAsync(bucket, key);
        if (reply.Set is not { } set || !set.IsRegister()) return (reply, VoteKind.Accepted);
        return (reply, await consensus.JudgeAsync(key.Range, (bucket, key.Key), RegisterRecords.BallotOf(set)));
    }

    private async ValueTask WaitAsync(Journal journal, long past, TimeSpan wait)
    {
        var began = peers.Time.GetTimestamp();
        while (journal.HighWatermark <= past && !journal.IsClosed && !journals.Stopping.IsCompleted)
        {
            if (wait - peers.Time.GetElapsedTime(began) is not { Ticks: > 0 } left) return;
            await Pauses.UntilAsync(journal.WhenPast(past), journals.Stopping, left, peers.Time);
        }
    }

    private async ValueTask<JournalReply> ScanAsync(Journal journal, JournalRequest request, long from, long end, bool isGap)
    {
        var (packed, names, began) = (new ArrayBufferWriter<byte>(), new HashSet<string>(), peers.Time.GetTimestamp());
        var (upTo, previous) = (from, from);
        for (var pages = 0; upTo < end && pages < MaxPages && packed.WrittenCount < MaxReplyBytes; pages++)
        {
            var page = journal.PageAfter(upTo);
            var last = Math.Min(page?.Last ?? end, end);
            var entries = page is null ? [] : await journal.ReadAsync(page);
            var head = journal.Head;
            var isWhole = page?.After <= Math.Max(upTo, head.Runs[0].After) && entries is [.., var final] && final.Number >= last;
            isGap |= !isWhole && (head.WasDamaged || upTo < head.TrimmedUpTo);
            foreach (var entry in entries)
            {
                if (entry.Number <= upTo || entry.Number > last) continue;
                if (entry.Name is var name && !name.StartsWith(request.Prefix, StringComparison.Ordinal)) continue;
                if (request.Wait == TimeSpan.Zero && !head.IsHistory)
                {
                    if (names.Add(name) && names.Count > request.MaxKeys) return Reply(entry.Number - 1);
                    _served.Add(journal, entry);
                }
                entry.Pack(packed, previous);
                previous = entry.Number;
            }

            upTo = last;
            if (peers.Time.GetElapsedTime(began) > peers.Options.ReplicaTimeout / 4) break;
        }
        return Reply(upTo);

        JournalReply Reply(long number) =>
            new(isGap ? JournalStatus.Gap : JournalStatus.Ok, new(journal.Run, from), new([.. packed.WrittenSpan]), number, number >= end);
    }

    private async Task TickAsync()
    {
        if (await Fallible.FailureOfAsync(MaintainAsync) is { } reason && !journals.Stopping.IsCompleted) logger.JournalNotKept(reason);
    }

    private async Task MaintainAsync()
    {
        // An unchecked clock may be far ahead, and would empty the journal.
        var knowsTime = peers.Clocks?.IsChecked != false;
        foreach (var journal in journals.All.Where(static journal => !journal.Head.IsHistory))
        {
            if (knowsTime) await NumberExpiredAsync(journal);
            journal.Trim(Before(options.Retention), _maxBytes);
        }

        history.Maintain(knowsTime);
        // A full disk needs the space more than the next increment needs the history.
        var isFull = nodeStore.Disk?.Level > DiskLevel.Normal;
        journals.History?.Trim(Before(options.BackupRetention), isFull ? Math.Min(_maxBackupBytes, HistoryOnFullDisk) : _maxBackupBytes);
        await store.FlushAsync();
        await store.CollectGarbageAsync();

        long Before(TimeSpan retention) => knowsTime ? JournalEntry.NumberAt(peers.Time.GetUtcNow() - retention) : 0;
    }

    /// <summary>Nothing is committed when a value expires. So entries carry their expiry, and their pages serve as timers.</summary>
    private async Task NumberExpiredAsync(Journal journal)
    {
        var now = peers.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var (due, numbered) = (journal.PagesDue(now, MaxPages), new HashSet<ObjectKey>());
        foreach (var page in due)
        {
            var (from, last, end, next) = (page.Due, page.Last, journal.HighWatermark, long.MaxValue);
            foreach (var entry in await journal.ReadAsync(page))
            {
                if (entry.Expiry < from) continue;
                if (entry.Expiry > now || entry.Number > end) next = Math.Min(next, entry.Expiry);
                else await NumberAsync(entry.KeyIn(journal.Head.Bucket), entry.Expiry);
            }
            journal.Postpone(page, last, next, now);
            _ = store.FlushAsync();
            await Task.Yield();
        }

        if (numbered.Count > 0 && due.Count < MaxPages) journal.Update(head => head with { ExpiredUpTo = now });

        async ValueTask NumberAsync(ObjectKey key, long expiry)
        {
            var range = peers.RangeOf(key);
            var reply = await ReadAsync(key.Bucket, new WantedKey(key.Key, range, peers.Ring.Snapshot.VersionOf(range)));
            if (reply.Set is { } set && JournalEntry.NextExpiry(key, set, expiry - 1) == expiry && numbered.Add(key))
                journals.Begin(range, key, held: null, peers.Deletions.Apply(key, set), CommitCause.Expiry)?.End(isStored: true);
        }
    }
}
