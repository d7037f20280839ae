// Removes the pages that a key's value no longer uses, by mark and sweep. So a delete, an expiry or an overwrite changes only the head.
// These invariants hold:
//
// 1. A sweep lists the pages first, and then has the head's state made stable. So no half-accepted head can name a page that it removes.
// 2. A later head names only pages of that state, or pages that were stored or checked since the sweep began. Those are spared.
// 3. A sweep lasts no longer than its term. Another proposer's pages have higher ballots than its tombstones.
// 4. The pages of a restore come before or after their head. No sweep begins while a node takes a restore. That node may fail, so
//    restored pages also stay for a day, unless a client has written the key since.
using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Sweeps the pages of large collections.</summary>
internal sealed partial class Proposer
{
    /// <summary>After a listing of its pages, a key rests so many times as long.</summary>
    private const int SweepRest = 20;

    private static readonly TimeSpan RestoredFor = TimeSpan.FromDays(1);

    private readonly Dictionary<string, PageGarbage> _garbage = new(StringComparer.Ordinal);

    /// <summary>Readers without locks, links and copies of directories may still need the pages of an earlier head.</summary>
    private TimeSpan PageGrace => 5 * range.Peers.Options.ReplicaTimeout;

    private void NoteGarbage(Term term, ConsensusRequest request, bool isDeleted = false)
    {
        // The present term's sweep must go on learning which pages to spare.
        if (term != _term) return;
        var garbage = GarbageOf(term, request);
        garbage.IsDue = true;
        if (isDeleted) garbage.Deleted.TrySetResult();
    }

    /// <summary>It is forgotten once nothing is left to do.</summary>
    private PageGarbage GarbageOf(Term term, ConsensusRequest request)
    {
        if (_garbage.GetValueOrDefault(request.Key.Key) is { } known && known.Term == term) return known;
        var garbage = _garbage[request.Key.Key] = new(term);
        _ = SweepWhileDueAsync(garbage, request with { Operation = Visit });
        return garbage;
    }

    private async Task<ConsensusReply> BeginSweepAsync(ConsensusRequest request)
    {
        if (await EnsureTermAsync(request) is not ConsensusStatus.Ok and var failure) return new(failure);
        var garbage = GarbageOf(_term!, request);
        garbage.IsDue = true;
        // The caller goes through many keys, and so takes the pace of the sweeps.
        await Waits.EndsWithinAsync(garbage.Swept.Task, range.Peers.Options.ReplicaTimeout, _time);
        return ConsensusReply.Ok with { Answer = new(AnswerKind.Done) };
    }

    /// <summary>The bucket is counted again next, and would evict more keys for pages that are about to go.</summary>
    private async Task<ConsensusReply> EvictAsync(ConsensusRequest request)
    {
        var reply = await EnqueueAsync(request);
        if (_garbage.GetValueOrDefault(request.Key.Key) is { } garbage)
            await Waits.EndsWithinAsync(garbage.Swept.Task, range.Peers.Options.ReplicaTimeout, _time);
        return reply;
    }

    /// <summary>What a failed sweep leaves, the node's periodic pass finds later.</summary>
    private async Task SweepWhileDueAsync(PageGarbage garbage, ConsensusRequest request)
    {
        try
        {
            // The caller is in the middle of a round, and has yet to say what is due.
            await Task.Delay(ShortestRound, _time);
            while (IsCurrent(garbage) && (garbage.IsDue || garbage.Holds > 0 || garbage.IsExpecting(Elapsed)))
            {
                var rest = garbage.IsDue ? await SweepAsync(garbage, request) : range.Peers.Options.ReplicaTimeout;
                garbage.EndSweep(isLast: false);
                await Task.Delay(ShortestRound, _time);
                await Waits.EndsWithinAsync(garbage.Deleted.Task, Waits.Whole(rest), _time);
            }
        }
        catch (Exception exception) when (exception is IOException or InvalidDataException)
        {
            range.Logger.PagesNotSwept(exception.Reason());
        }
        finally
        {
            garbage.EndSweep(isLast: true);
            if (_garbage.GetValueOrDefault(request.Key.Key) == garbage) _garbage.Remove(request.Key.Key);
        }
    }

    private bool IsCurrent(PageGarbage garbage) => garbage.Term == _term && !garbage.Term.IsOver;

    /// <summary>Returns how long to rest.</summary>
    private async Task<TimeSpan> SweepAsync(PageGarbage garbage, ConsensusRequest request)
    {
        var (unused, isInUse, rest) = await InPlaceAsync(() => FindUnusedAsync(garbage, request));
        if (unused.Count == 0) return rest + (isInUse ? range.Peers.Options.ReplicaTimeout : default);
        if (isInUse && await Waits.EndsWithinAsync(garbage.Deleted.Task, PageGrace, _time)) return default;
        foreach (var some in unused.Chunk(PageWalk.AtOnce))
        {
            var removed = await InPlaceAsync(async () =>
            {
                while (garbage.Holds > 0) await Task.Delay(ShortestRound, _time);
                // Each takes its ballot in this turn. A page that has a round is left to the next sweep.
                var keys = some.Where(garbage.MayRemove).Select(id => PageNames.KeyOf(request.Key, id)).Where(key => !HasRound(key.Key));
                return await Task.WhenAll(keys.Select(key => OverwriteAsync(garbage.Term, key, RegisterRecords.Nothing)));
            });
            if (Array.Exists(removed, static status => status != ConsensusStatus.Ok)) break;
        }

        garbage.IsDue |= garbage.IsExpecting(Elapsed);
        return rest;
    }

    private async Task<(List<PageId> Unused, bool IsInUse, TimeSpan Pause)> FindUnusedAsync(PageGarbage garbage, ConsensusRequest request)
    {
        var (key, began, isDeleted) = (request.Key, Elapsed, garbage.Deleted.Task.IsCompleted);
        garbage.BeginSweep();
        var stored = await (await range.Keys.GetKeysAsync()).ScanAsync(scan =>
            scan.PagesOf(key).Select(static page => PageNames.IdOf(page.Key.Key)).OfType<PageId>().ToList());
        var rest = SweepRest * (Elapsed - began);
        if (stored.Count == 0 || !IsCurrent(garbage)) return ([], false, rest);
        var (status, state) = await VisitAsync(request, key, garbage.Term);
        if (status != ConsensusStatus.Ok || await PagesInUseAsync(request, state) is not { } used) return ([], true, rest);
        stored.RemoveAll(used.Contains);
        if (stored.Count > 0 && await CollectionPages.IsRestoringAsync(range.Peers)) return ([], true, rest);
        var notes = state is null ? new() : RegisterNotes.Read(state.Notes);
        var ofClient = notes.RestoredFrom > 0 || state is null || RegisterRecords.IsExpiry(state.Written) ? 0 : notes.Revision;
        var unused = new List<PageId>(stored.Count);
        foreach (var some in stored.Chunk(PageWalk.AtOnce))
        {
            var mayWait = await Task.WhenAll(some.Select(id => MayAwaitHeadAsync(PageNames.KeyOf(key, id), ofClient)));
            unused.AddRange(some.Where((_, i) => !mayWait[i]));
        }

        var isGone = isDeleted && state?.Content.IsTombstone != false && notes.Intent is null;
        return (unused, !isGone || garbage.IsExpecting(Elapsed), rest);
    }

    /// <summary>Whether a restore has brought the page lately, and after the given revision.</summary>
    private async Task<bool> MayAwaitHeadAsync(ObjectKey page, long revision) =>
        RegisterRecords.ProposalOf(await range.Acceptor.Replica.ReadRegisterAsync(page)) is { } record
        && record.Ballot > revision && RegisterNotes.Read(record.Notes).RestoredFrom > 0
        && record.Written.UnixMilliseconds > (_time.GetUtcNow() - RestoredFor).ToUnixTimeMilliseconds();

    private async Task<T> InPlaceAsync<T>(Func<Task<T>> work)
    {
        await range.Cache.Sweeps.WaitAsync();
        try
        {
            return await work();
        }
        finally
        {
            range.Cache.Sweeps.Release();
        }
    }
}
