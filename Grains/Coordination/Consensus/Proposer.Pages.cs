// A large Redis collection is a head under its key, and pages under hidden keys in the same range. A page's key names its bytes, so any
// copy of it is right, and it is written without phase 1. These invariants hold:
//
// 1. A head is proposed only when each stored page that it leads to is chosen: the state before it leads to that page too, or the page
//    was stored or found in this term since a sweep could last remove it.
// 2. Commands do no I/O. One that lacks a page changes nothing, leaves its round, and joins a later one with its pages and its seed.
// 3. A page's key has at most one round under way, as any key. So no round that has read a tombstone overtakes the page's return.
// 4. Only a restore proposes a head unchecked. Its pages come in any order, and sweeps leave them.
using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Reads and writes the pages of large collections.</summary>
internal sealed partial class Proposer
{
    /// <summary>It passes intents, and changes nothing. Its round leaves the key's state stable.</summary>
    private static readonly RegisterOperation Visit = new(RegisterAction.FindIntent);

    private static readonly ConsensusReply PagesMissing = ConsensusReply.Ok with { Answer = new(AnswerKind.PagesMissing) };

    /// <summary>The head that an operation brings from elsewhere, whose pages the proposer cannot know to be stored.</summary>
    private static ValueContent? ForeignHeadOf(RegisterOperation operation) => operation switch
    {
        { Action: RegisterAction.Copy } when PageNames.IsHead(operation.Restored!.Content) => operation.Restored.Content,
        { Amount: not RegisterOperation.KeepsPages } when PageNames.IsHead(operation.Content) => operation.Content,
        { Part.Steps: var steps } => steps.Select(ForeignHeadOf).LastOrDefault(static head => head is not null),
        _ => null,
    };

    private static bool ReplacesHead(Waiting waiting) => waiting.Operation is not { Commands: not null } && waiting.Ballot > 0;

    /// <summary>Null for an operation that needs no more than its round.</summary>
    private Task<ConsensusReply>? ProposeWithPages(ConsensusRequest request)
    {
        var (operation, isPage) = (request.Operation!, PartitionNames.IsPage(request.Key.Key));
        return operation.Action switch
        {
            RegisterAction.Peek when isPage => PeekPageAsync(request),
            RegisterAction.Put or RegisterAction.Copy or RegisterAction.Restore when isPage => ReceivePageAsync(request),
            RegisterAction.SweepPages => BeginSweepAsync(request),
            RegisterAction.Evict => EvictAsync(request),
            RegisterAction.Commands when operation.Part is null => null,
            _ => ForeignHeadOf(operation) is { } head ? ReceiveHeadAsync(request, head) : null,
        };
    }

    /// <summary>Null if it needs pages.</summary>
    private RegisterAnswer? Apply(Register register, Waiting waiting, PastAnswer? past, long revision, long now)
    {
        var context = register.CommandContext;
        if (GivePages(register, waiting) is { } own) register.CommandContext = context with { Random = own };
        try
        {
            return register.Apply(waiting.Operation, past, revision, now);
        }
        catch (PagesNeededException)
        {
            waiting.Paged!.NeedsPages = true;
            return null;
        }
        finally
        {
            register.CommandContext = context;
        }
    }

    /// <summary>Returns the operation's own random numbers, if it may need pages. With others, each run would need other pages.</summary>
    private Random? GivePages(Register register, Waiting waiting)
    {
        if (!waiting.MayCopyValue || !(register.IsPaged || waiting.Operation.Part?.Steps.Length > 1)) return null;
        var run = waiting.Paged ??= new(range.Cache, waiting.Request.Key, random.Next(), waiting.IsQuick);
        (run.Register, register.Pages) = (register, run.Source);
        return register.IsPaged ? new(run.Seed) : null;
    }

    /// <summary>It waits outside the key's queue, so that a slow read holds up no other operation.</summary>
    private async Task FetchPagesAsync(Waiting waiting)
    {
        var (run, key, status) = (waiting.Paged!, waiting.Request.Key, ConsensusStatus.Ok);
        try
        {
            if (waiting.IsQuick && run.Source.HeldBytes + ((long)run.Source.Needed.Count * TreeWriter.LeafBytes) > PageCache.SmallReadBytes)
            {
                waiting.Answer = new(AnswerKind.NeedsTime);
                waiting.Reply(status, _time.GetUtcNow().ToUnixTimeMilliseconds());
                return;
            }

            foreach (var some in run.Source.Needed.ToArray().Chunk(PageWalk.AtOnce))
            {
                if (run.Source.HeldBytes > PageCache.SmallReadBytes) await run.TakePlaceAsync(waiting.Task);
                if (waiting.Operation.Deadline <= _time.GetUtcNow().ToUnixTimeMilliseconds()) status = ConsensusStatus.Late;
                if (status != ConsensusStatus.Ok || run.Source.IsFull) break;
                foreach (var (id, read) in some.Zip(await Task.WhenAll(some.Select(id => ReadPageAsync(waiting.Request, key, id)))))
                {
                    if (read.Status == ConsensusStatus.Ok) run.Source.Add(id, read.Page);
                    else status = read.Status;
                }
            }

            run.Source.Needed.Clear();
            (run.NeedsPages, run.Register) = (false, null);
            if (status == ConsensusStatus.Ok) _ = EnqueueAsync(waiting);
            else waiting.Reply(status, _time.GetUtcNow().ToUnixTimeMilliseconds());
        }
        catch (Exception exception)
        {
            waiting.TrySetException(exception);
        }
    }

    /// <summary>From the cache, the own replica, or else a quorum. A page without bytes is not stored.</summary>
    private async Task<(ConsensusStatus Status, byte[]? Page)> ReadPageAsync(ConsensusRequest request, ObjectKey owner, PageId id)
    {
        if (range.Cache.Find(owner, id) is { } cached) return (ConsensusStatus.Ok, cached);
        var (key, status) = (PageNames.KeyOf(owner, id), ConsensusStatus.Ok);
        var page = PageNames.BytesOf(key, RegisterRecords.ProposalOf(await range.Acceptor.Replica.ReadRegisterAsync(key))?.Content);
        if (page is null)
        {
            (status, var state) = await VisitAsync(request, key, term: null);
            page = PageNames.BytesOf(key, state?.Content);
        }

        if (page is not null) range.Cache.Add(owner, id, page);
        return (status, page);
    }

    /// <summary>A key's stable state. One that is lost, or that no replica has, is null.</summary>
    private async Task<(ConsensusStatus Status, Proposal? State)> VisitAsync(ConsensusRequest request, ObjectKey key, Term? term)
    {
        var waiting = new Waiting(request with { Key = key, Ballot = 0, Operation = Visit }) { Term = term };
        var reply = await EnqueueAsync(waiting);
        // Nobody knows which pages a lost head had.
        return reply.Answer?.Kind == AnswerKind.Lost && !PartitionNames.IsPage(key.Key)
            ? (ConsensusStatus.StoreFailed, null)
            : (reply.Status, reply.Status == ConsensusStatus.Ok ? waiting.State : null);
    }

    private async Task<ConsensusReply> PeekPageAsync(ConsensusRequest request)
    {
        var (status, page) = await ReadPageAsync(request, PageNames.OwnerOf(request.Key), PageNames.IdOf(request.Key.Key)!.Value);
        RegisterAnswer answer = page is null ? new(AnswerKind.Missing) : new(AnswerKind.Done, Content: PageNames.ContentOf(page));
        return status == ConsensusStatus.Ok ? ConsensusReply.Ok with { Answer = answer } : new(status);
    }

    /// <summary>Returns the ballot for the head. Reaping may have raised the floor above the earlier one meanwhile.</summary>
    private async Task<(ConsensusStatus Status, long Ballot)> StoreSpilledAsync(
        Term term, ObjectKey owner, List<KeyValuePair<PageId, byte[]>> pages, List<Waiting> batch)
    {
        var status = ConsensusStatus.Ok;
        foreach (var some in pages.Chunk(PageWalk.AtOnce).TakeWhile(_ => status == ConsensusStatus.Ok))
        {
            var stored = await Task.WhenAll(some.Select(page => StorePageAsync(term, owner, page.Key, page.Value)));
            status = stored.FirstOrDefault(static each => each != ConsensusStatus.Ok, ConsensusStatus.Ok);
        }

        var ballot = status == ConsensusStatus.Ok && !term.IsOver ? term.TakeBallots(1) ?? 0 : 0;
        // Without a proposal, no operation can have taken effect.
        foreach (var waiting in batch.Where(static waiting => waiting.Ballot > 0)) waiting.Ballot = ballot;
        return (ballot == 0 && status == ConsensusStatus.Ok ? ConsensusStatus.Conflict : status, ballot);
    }

    private Task<ConsensusStatus> StorePageAsync(Term term, ObjectKey owner, PageId id, byte[] page, bool isRestored = false)
    {
        _garbage.GetValueOrDefault(owner.Key)?.Spare(id);
        range.Cache.Add(owner, id, page);
        return OverwriteAsync(term, PageNames.KeyOf(owner, id), PageNames.ContentOf(page), isRestored);
    }

    /// <summary>The new state does not depend on the old, so a new ballot of the term is all that it needs.</summary>
    private async Task<ConsensusStatus> OverwriteAsync(Term term, ObjectKey page, ValueContent content, bool isRestored = false)
    {
        while (_queues.ContainsKey(page.Key)) await Task.Delay(ShortestRound, _time);
        if (term.IsOver || term.TakeBallots(1) is not { } ballot) return ConsensusStatus.Conflict;
        var written = new HybridTimestamp(_time.GetUtcNow().ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        var notes = new RegisterNotes { Revision = ballot, RestoredFrom = isRestored ? ballot : 0 };
        notes.NoteChange(ballot);
        var queue = _queues[page.Key] = [];
        try
        {
            // With the mark of an expiry, a tombstone gets no grace.
            return await term.AcceptAsync(
                page, new(ballot, content.IsTombstone ? RegisterRecords.AsExpiry(written) : written, content, notes.Write()));
        }
        finally
        {
            _ = DrainAsync(page, queue);
        }
    }

    private async Task<ConsensusReply> ReceivePageAsync(ConsensusRequest request)
    {
        var (operation, owner) = (request.Operation!, PageNames.OwnerOf(request.Key));
        var page = PageNames.BytesOf(request.Key, operation.Content ?? operation.Restored!.Content)
            ?? throw new InvalidDataException("A page did not match its name on arrival.");
        if (!CollectionPages.AreAllowed(range.Peers, owner.Bucket)) return PagesMissing;
        if (await EnsureTermAsync(request with { Ballot = 0 }) is not ConsensusStatus.Ok and var failure) return new(failure);
        var (term, id) = (_term!, PageNames.IdOf(request.Key.Key)!.Value);
        var garbage = operation.Action == RegisterAction.Restore ? null : GarbageOf(term, request with { Key = owner });
        garbage?.Expect(id, Elapsed);
        var status = await StorePageAsync(term, owner, id, page, isRestored: garbage is null);
        if (status == ConsensusStatus.Ok) garbage?.NoteReceived(id);
        return status == ConsensusStatus.Ok ? ConsensusReply.Ok with { Answer = new(AnswerKind.Done) } : new(status);
    }

    /// <summary>Runs the operation if the head's pages are all there. No sweep removes any until the end of its round.</summary>
    private async Task<ConsensusReply> ReceiveHeadAsync(ConsensusRequest request, ValueContent content)
    {
        if (PageNames.HeadOf(content) is not { } head || !CollectionPages.AreAllowed(range.Peers, request.Key.Bucket)) return PagesMissing;
        if (await EnsureTermAsync(request) is not ConsensusStatus.Ok and var failure) return new(failure);
        var (term, key, status) = (_term!, request.Key, ConsensusStatus.Ok);
        var garbage = GarbageOf(term, request);
        garbage.Holds++;
        try
        {
            (status, var state) = await VisitAsync(request, key, term);
            // A lost key is replaced like a missing one.
            if (status is not (ConsensusStatus.Ok or ConsensusStatus.StoreFailed)) return new(status);
            var (known, wanted) = (await PagesInUseAsync(request, state) ?? [], await PageWalk.StoredPagesAsync(head, ReadAsync));
            if (wanted is null) return status is ConsensusStatus.Ok or ConsensusStatus.StoreFailed ? PagesMissing : new(status);
            foreach (var some in wanted.Where(id => !known.Contains(id) && !garbage.HasReceived(id)).Chunk(PageWalk.AtOnce))
            {
                foreach (var found in await Task.WhenAll(some.Select(id => VisitAsync(request, PageNames.KeyOf(key, id), term))))
                {
                    if (found.Status != ConsensusStatus.Ok) return new(found.Status);
                    if (found.State is not { Content.IsTombstone: false }) return PagesMissing;
                }
            }

            var reply = await EnqueueAsync(new Waiting(request) { Term = term });
            garbage.NoteHead(wanted);
            return reply;
        }
        finally
        {
            garbage.Holds--;
        }

        async ValueTask<byte[]?> ReadAsync(PageId id)
        {
            var read = await ReadPageAsync(request, key, id);
            if (read.Status != ConsensusStatus.Ok) status = read.Status;
            return read.Page;
        }
    }

    /// <summary>The stored pages of a state's value and of its staged one; null if they cannot all be found.</summary>
    private async Task<HashSet<PageId>?> PagesInUseAsync(ConsensusRequest request, Proposal? state)
    {
        HashSet<PageId> used = [];
        var staged = state is null ? null : RegisterNotes.Read(state.Notes).Intent?.Staged?.Content;
        foreach (var head in ((ValueContent?[])[state?.Content, staged]).Select(PageNames.HeadOf).OfType<PagedHead>())
        {
            var pages = await PageWalk.StoredPagesAsync(head, async id => (await ReadPageAsync(request, request.Key, id)).Page);
            if (pages is null) return null;
            used.UnionWith(pages);
        }

        return used;
    }

    /// <summary>What an operation keeps from one run of its commands to the next.</summary>
    private sealed class PagedRun
    {
        private readonly PageCache _cache;
        private bool _hasPlace;

        public PagedRun(PageCache cache, ObjectKey key, int seed, bool isQuick)
        {
            (_cache, Seed) = (cache, seed);
            Source = new(id =>
                isQuick && Source!.HeldBytes > PageCache.SmallReadBytes ? null : Register?.FindSpilled(id) ?? cache.Find(key, id));
        }

        public int Seed { get; }

        public PageSource Source { get; }

        /// <summary>That of its round, whose earlier operations may have made pages that are not stored yet.</summary>
        public Register? Register { get; set; }

        public bool NeedsPages { get; set; }

        /// <summary>Waits until the node has memory for one more large read, and keeps that until the operation is answered.</summary>
        public async Task TakePlaceAsync(Task answered)
        {
            if (_hasPlace) return;
            await _cache.LargeReads.WaitAsync();
            _hasPlace = true;
            _ = ReleaseAsync(answered);
        }

        private async Task ReleaseAsync(Task answered)
        {
            await answered.ConfigureAwait(Turns.InTurn);
            _cache.LargeReads.Release();
        }
    }
}
