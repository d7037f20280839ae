// A page of a linearizable partition, read at its proposer. It shows the keys as they were when it began, however they change meanwhile.
// These invariants hold:
//
// 1. A quorum that has promised this term lists its names and digests after the page has begun. The page ends at the first key at which one
//    of them stopped: beyond that, a replica's silence about a key means nothing.
// 2. The own record of a key counts only if it is from this term, if all replicas hold it, or if a quorum has voted for it.
//    Any other key gets a round first.
// 3. A key that has had a round since the begin has the state from before that round, once the round has succeeded.
// 4. The head of that moment is laid over the keys: its trims take values, and its entries add some.
// 5. A staged write counts only if its transaction has committed, and has prepared no key of the page since the begin. So the page has all
//    of a transaction's writes in its interval, or none, and all those that were acknowledged before.
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Walks;
using OrleansKv.Storage.Log;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Reads one page. Used in the replica's turns.</summary>
/// <param name="range">The replica.</param>
/// <param name="term">Its term.</param>
/// <param name="partition">Its head must be known.</param>
/// <param name="stabilize">Gives a key a round.</param>
internal sealed class PageRead(RangeConsensus range, Term term, PartitionState partition, Func<string, Task<ConsensusReply>> stabilize)
{
    private const int MaxNames = 4_096;

    /// <summary>So many records are read at once, until it is known that they are small.</summary>
    private const int FewReads = 4, ManyReads = 32;

    private static readonly Backoff Retry = Backoff.FromMilliseconds(2, 64);
    private static readonly PageMerge<PageRow> Merge = new(static row => row.Key, static (one, other) => one.Digest == other.Digest);

    /// <summary>Stand for a key whose value is not needed, and for one that all replicas have lost.</summary>
    private static readonly Proposal Present = new(1, new(long.MaxValue), ValueChecksum.Create([], null), new RegisterNotes().Write()),
        Lost = Present with { Ballot = 2 };

    private readonly Dictionary<string, Proposal?> _states = new(StringComparer.Ordinal);
    private readonly Peers _peers = range.Peers;
    private PartitionPart _wanted = null!;
    private PageWatch _watch = null!;
    private DateTimeOffset _at;
    private long _bytes, _unsureUpTo;
    private bool _hasMetIntents;

    private bool IsLate => _peers.Time.GetUtcNow() - _at > _peers.Options.ReplicaTimeout / 4;

    /// <summary>An empty page waits for a change of its keys, for as long as the operation allows.</summary>
    public async Task<ConsensusReply> RunAsync(RegisterOperation operation)
    {
        _wanted = operation.Partition!;
        var end = _peers.Time.GetUtcNow() + TimeSpan.FromMilliseconds(_wanted.Wait);
        while (partition.Chosen is not null)
        {
            using var watch = _watch = partition.Watch(_wanted.Keys!);
            (_at, _bytes, _hasMetIntents) = (_peers.Time.GetUtcNow(), 0, false);
            _states.Clear();
            var (status, page) = await ReadAsync();
            if (page is null) return new ConsensusReply(status);
            var left = Waits.Whole(end - _peers.Time.GetUtcNow());
            if (page is not { Rows.IsEmpty: true, UpTo: null } || left <= TimeSpan.Zero
                || !await Waits.EndsWithinAsync(watch.Changed, left, _peers.Time))
                return new(ConsensusStatus.Ok) { Answer = new(AnswerKind.Done) { Page = page }, Now = _at.ToUnixTimeMilliseconds() };
        }

        return new ConsensusReply(ConsensusStatus.Conflict);
    }

    private async Task<(ConsensusStatus, RowPage?)> ReadAsync()
    {
        var keys = _wanted.Kind == PageKind.Trimmed ? _wanted.Keys! : _wanted.Keys!.Within(_watch.Head.Start, null);
        var (rows, upTo) = (new List<PageRow>(), (string?)null);
        for (var names = _wanted.Limit; ; names = Math.Min(4 * names, MaxNames))
        {
            var part = keys.After(upTo);
            (var status, upTo) = await FindStatesAsync(part, Math.Min(names, MaxNames), _wanted.Limit - rows.Count);
            if (status == ConsensusStatus.Ok) status = await AddRowsAsync(part.UpTo(upTo), rows);
            if (status != ConsensusStatus.Ok) return (status, null);
            if (upTo is null || rows.Count >= _wanted.Limit || _bytes >= RangeReplicas.MaxBytes || IsLate) break;
        }

        // Only a term that still holds has seen all prepares and settles up to a verdict.
        if (_hasMetIntents && await term.ConfirmAsync(partition.HeadKey) is not ConsensusStatus.Ok and var lost) return (lost, null);
        if (await _watch.HeadRound is not ConsensusStatus.Ok and var failure) return (failure, null);
        var (count, bytes) = (0, 0L);
        while (count < Math.Min(rows.Count, _wanted.Limit) && bytes < RangeReplicas.MaxBytes)
            bytes += rows[count++].Content?.Value.Length ?? 0;
        return (ConsensusStatus.Ok, new([.. rows.Take(count)], count < rows.Count ? rows[count - 1].Key : upTo));
    }

    /// <summary>Finds the present states of the next keys. Returns the last key that they cover; null for the interval's end.</summary>
    private async Task<(ConsensusStatus, string?)> FindStatesAsync(KeyInterval keys, int names, int wanted)
    {
        var copies = term.Copies;
        (var status, var pages, _unsureUpTo) =
            await term.ListAsync(partition.HeadKey, new(_wanted.Separator) { Keys = keys, Limit = names });
        if (status != ConsensusStatus.Ok) return (status, null);
        var (merged, bound) = Merge.Of(
            [.. pages.Select(static (page, i) => new SortedPage<PageRow>(page.Rows, page.UpTo is null, IsHome: i == 0))], keys.Order());
        var listed = merged.Values.Where(key => key.Copy.State != RowState.Deleted || !IsOnQuorum(key) || _unsureUpTo > 0)
            .OrderBy(static key => key.Copy.Key, keys.Order()).ToList();
        for (var (done, atOnce) = (0, FewReads); done < listed.Count; atOnce = _bytes / done < 16 << 10 ? ManyReads : FewReads)
        {
            if (done > 0 && (_bytes >= RangeReplicas.MaxBytes || IsLate || (done >= wanted && names > wanted && _unsureUpTo == 0)))
                return (status, listed[done - 1].Copy.Key);
            var some = listed.GetRange(done, Math.Min(atOnce, listed.Count - done));
            status = (await Task.WhenAll(some.Select(key => FindStateAsync(key, IsOnQuorum(key), copies)))).Max();
            if (status != ConsensusStatus.Ok) return (status, null);
            done += some.Count;
        }

        return (status, bound);

        bool IsOnQuorum(MergedKey<PageRow> key) => key.IsSame && key.Copies == pages.Count;
    }

    /// <remarks><paramref name="copies"/>: how many records repair had copied here before the key was listed.</remarks>
    private async Task<ConsensusStatus> FindStateAsync(MergedKey<PageRow> listed, bool isOnQuorum, long copies)
    {
        var key = partition.HeadKey with { Key = listed.Copy.Key };
        if (_watch.States.ContainsKey(key.Key)) return ConsensusStatus.Ok;
        if (isOnQuorum && _unsureUpTo == 0 && listed.Copy.State == RowState.Lasting && !NeedsRecord(key))
        {
            _states[key.Key] = Present;
            return ConsensusStatus.Ok;
        }

        var record = await range.Acceptor.Replica.ReadRegisterAsync(key);
        isOnQuorum &= record is not null && RegisterRecords.BallotOf(record) > _unsureUpTo && (copies == term.Copies
            || RecordCodec.DigestOf(range.Acceptor.Replica.Id.Range, key, record) == listed.Copy.Digest);
        if (!isOnQuorum && !term.Owns(RegisterRecords.ProposalOf(record)))
        {
            var reply = await stabilize(key.Key);
            if (reply.Status != ConsensusStatus.Ok) return reply.Status;
            if (term.IsOver) return ConsensusStatus.Conflict;
            record = await range.Acceptor.Replica.ReadRegisterAsync(key);
            if (reply.Answer!.Kind == AnswerKind.Lost) _states[key.Key] = Lost;
        }

        if (RegisterRecords.ProposalOf(record) is not { } state) return ConsensusStatus.Ok;
        _states.TryAdd(key.Key, state);
        _bytes += state.Content.Value.Length;
        return ConsensusStatus.Ok;
    }

    /// <summary>Whether it takes more than the index to tell what becomes of a lasting value.</summary>
    private bool NeedsRecord(ObjectKey key) => _wanted.Kind switch
    {
        PageKind.Names => _watch.Head.CoverOf(key.Key).Revision > 0 || _peers.Deletions.CutoffOf(key) > 0,
        PageKind.Trimmed => !_watch.Head.CoverOf(key.Key).TakesAll,
        _ => true,
    };

    /// <summary>Adds the rows of an interval whose states are found, as of the page's moment.</summary>
    private async Task<ConsensusStatus> AddRowsAsync(KeyInterval keys, List<PageRow> rows)
    {
        var changed = _watch.States.Where(each => keys.Contains(each.Key)).ToList();
        foreach (var (key, (state, accept)) in changed)
        {
            if (await accept is not ConsensusStatus.Ok and var failure) return failure;
            _states[key] = state;
        }

        foreach (var entry in _watch.Head.Pending)
            if (PartitionNames.EntryOf(partition.Prefix, entry.Number) is var key && keys.Contains(key)) _states.TryAdd(key, null);
        var writers = _states.Values.Select(StoredIntents.IntentOf).Where(static intent => intent?.Staged is not null)
            .Select(static intent => intent!.Owner).Distinct();
        if (_wanted.Kind != PageKind.Trimmed && (await Task.WhenAll(writers.Select(TryDecideAsync))).Contains(false))
            return ConsensusStatus.NoQuorum;
        foreach (var (key, state) in _states.OrderBy(static each => each.Key, keys.Order()))
            if (RowOf(key, state) is { } row) rows.Add(row);
        _states.Clear();
        return ConsensusStatus.Ok;
    }

    private PageRow? RowOf(string key, Proposal? state)
    {
        var (cover, isLost) = (_watch.Head.CoverOf(key), ReferenceEquals(state, Lost));
        var register = new Register(state, floor: 0, _peers.Deletions.CutoffOf(partition.HeadKey with { Key = key })) { Cover = cover };
        if (_wanted.Kind == PageKind.Trimmed) return register.IsTrimmed || register.Notes.Intent is not null ? new(key) : null;
        if (register.Notes.Intent is { Staged: not null, Owner: var writer }) register.Settle(new(writer, _watch.Commits[writer]));
        if (!_watch.Head.Pending.IsEmpty && _watch.Head.FindPending(PartitionNames.NumberOf(key, partition.Prefix)) is { } entry)
        {
            register.Apply(entry.Store(), paged: null, revision: 0, now: 0);
            isLost = false;
        }

        return register.ContentAt(_at) is { } content ? new(key, _wanted.Kind == PageKind.Values && !isLost ? content : null) : null;
    }

    /// <summary>Finds out whether a transaction counts, and notes that in the watch. False if its table has not told in time.</summary>
    private async Task<bool> TryDecideAsync(TransactionId writer)
    {
        var deadline = _at + (3 * _peers.Options.ReplicaTimeout / 2);
        for (var pause = Retry.First; !_watch.Commits.ContainsKey(writer); pause = Retry.After(pause))
        {
            if (_peers.Time.GetUtcNow() >= deadline) return false;
            var state = await range.Registers.FindStateAsync(writer, TableAction.AbortIfIdle, fences: false, deadline);
            if (state is null or TransactionState.Staging) await Task.Delay(pause, _peers.Time);
            else _watch.Commits.TryAdd(writer, state == TransactionState.Committed);
        }

        _hasMetIntents = true;
        return true;
    }
}
