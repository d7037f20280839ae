// The proposer of CASPaxos (Rystsov, 2018). Phase 1 wins a term, which is a block of ballots for all keys of a bucket in a key range. Phase
// 2 has one new state of one key accepted. These invariants hold:
//
// 1. A term has at most one proposer, and that proposer uses each ballot of the term for at most one state of a key.
// 2. A key has at most one round under way. A failed accept ends the term, so each earlier proposal of a term that lasts was chosen, and
//    the own acceptor's record from this term is the key's state.
// 3. Without such a record, the proposer continues from the state with the highest ballot in a quorum that has promised this term.
// 4. A client sees only a state that no half-accepted write can replace. Any other state is accepted again first, even for a read or a
//    failed condition. An answer that changes nothing still needs a quorum to confirm the term, unless the coordinator will ask again.
// 5. Every quorum includes the own acceptor. While the range moves, it includes a majority of the old replicas and one of the new.
// 6. An operation whose accept has failed may still be chosen. Its reply names the ballot, so that a retry does not apply it twice.

using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Commands.Scripts;

namespace OrleansKv.Coordination.Consensus;

/// <summary>
/// Runs the operations of one bucket in one key range. A key's operations queue, and all that wait share one round. The proposer makes one
/// attempt at each; the coordinator retries. Used in the replica's turns only.
/// </summary>
internal sealed partial class Proposer(RangeConsensus range, AnswerPages pages, Random random)
{
    private const int MaxBatch = 256;

    /// <summary>Each operation with Redis commands may copy the whole value. This bounds the time and the memory of a round.</summary>
    private const int MaxCopiedBytes = 8 << 20;

    /// <summary>Operations with small scripts that share a turn.</summary>
    private const int MaxScripts = 16;

    private static readonly TimeSpan ShortestRound = TimeSpan.FromMilliseconds(3);

    private readonly Dictionary<string, List<Waiting>> _queues = new(StringComparer.Ordinal);
    private readonly TimeProvider _time = range.Peers.Time;
    private readonly CommandContext _commands =
        new(Now: 0, range.Peers.Options.MaxValueBytes, IsResp3: false, random) { Clock = range.Scripts.ReadClock };
    private Term? _term;
    private Task<ConsensusStatus> _prepared = Task.FromResult(ConsensusStatus.Ok);
    private TimeSpan _roundTime = ShortestRound;
    private TimeSpan _servedAt;
    private TimeSpan _restsUntil;
    private ConsensusStatus _restsFor;
    private int _fruitlessTerms;

    private TimeSpan Elapsed => _time.GetElapsedTime(0);

    public bool HasRound(string key) => _queues.ContainsKey(key);

    /// <summary>Whether it has won this term, under this version of the range, and has nothing under way for the key.</summary>
    public bool IsIdleIn(long term, ConsensusRequest read) =>
        _term is { IsWon: true, IsOver: false } own && own.Ballot == term && own.RingVersion == read.RingVersion && !HasRound(read.Key.Key);

    public Task<ConsensusReply> ProposeAsync(ConsensusRequest request)
    {
        if (range.Acceptor.Abstain(request) is { } refusal) return Task.FromResult(refusal);
        if (request.Operation!.Partition?.Separator != range.Peers.Catalog.SeparatorOf(request.Key.Bucket))
            return Task.FromResult(new ConsensusReply(ConsensusStatus.StaleRing));
        if (IsDamaged(request.Operation!)) throw new InvalidDataException("A value did not match its checksum on arrival.");
        if (CheckCopy(ref request) is { } kind) return Task.FromResult(ConsensusReply.Ok with { Answer = new(kind) });
        if (range.Acceptor.IsDiskFull && NeedsDisk(request)) return Task.FromResult(new ConsensusReply(ConsensusStatus.StoreFull));
        return request.Operation!.Partition is null ? ProposeWithPages(request) ?? EnqueueAsync(request) : ProposeInPartitionAsync(request);
    }

    private Task<ConsensusReply> EnqueueAsync(ConsensusRequest request) => EnqueueAsync(new Waiting(request));

    private Task<ConsensusReply> EnqueueAsync(Waiting waiting)
    {
        var key = waiting.Request.Key;
        if (_queues.TryGetValue(key.Key, out var queue)) queue.Add(waiting);
        else _ = DrainAsync(key, _queues[key.Key] = [waiting]);
        return waiting.Task;
    }

    /// <summary>The cluster's own records may use the reserve, except for a transaction's large answer.</summary>
    private static bool NeedsDisk(ConsensusRequest request) => Register.AddsValue(request.Operation!)
        && (!RegisterRecords.IsInternal(request.Key.Bucket) || request.Operation!.Part?.Bytes() > ReplicaNode.MaxFreeAnswerBytes);

    private static bool IsDamaged(RegisterOperation operation) =>
        operation.Content is { } content ? !ValueChecksum.Verify(content)
        : operation.Part?.Steps.Any(IsDamaged) ?? operation.Partition?.Values.Any(static value => !ValueChecksum.Verify(value)) == true;

    /// <summary>A read-only copy takes writes from its link alone, and any other bucket takes none from a link.</summary>
    private AnswerKind? CheckCopy(ref ConsensusRequest request)
    {
        var operation = request.Operation!;
        if (!operation.Writes()) return null;
        var (copy, isOfLink) = (range.Peers.Replication.CopyOf(request.Key.Bucket), operation.Action == RegisterAction.Copy);
        if (isOfLink != (copy?.LinkId is not null)) return isOfLink ? AnswerKind.Fenced : AnswerKind.ReadOnly;
        if (copy is not null) request = request with { CopyVersion = copy.Version };
        if (copy?.Since is not { } since) return null;
        // After a promotion, revisions also pass those of the source's writes that never arrived.
        request = isOfLink
            ? request with { Operation = operation with { CopySince = since.ToUnixTimeMilliseconds() } }
            : request with { Ballot = Math.Max(request.Ballot, CasPaxos.TermAfter(0, since)) };
        return null;
    }

    private async Task DrainAsync(ObjectKey key, List<Waiting> queue)
    {
        while (queue.Count > 0)
        {
            // A request that needs a later term must get it on a busy key too.
            var status = await EnsureTermAsync((queue.FindLast(static waiting => waiting.Request.Ballot > 0) ?? queue[^1]).Request);
            UnparkOnVerdict(key, queue);
            var batch = queue[..(status == ConsensusStatus.Ok ? Math.Min(queue.Count, MaxBatch) : queue.Count)];
            queue.RemoveRange(0, batch.Count);
            var began = Elapsed;
            try
            {
                if (status == ConsensusStatus.Ok) status = Ended(await RunAsync(_term!, key, batch), began);
                if (status == ConsensusStatus.Ok) (_fruitlessTerms, _servedAt) = (0, Elapsed);
                foreach (var waiting in batch)
                {
                    if (status == ConsensusStatus.Ok && waiting.IsLocked && waiting.Parking?.IsCompleted != true) Park(key, waiting);
                    else if (status == ConsensusStatus.Ok && waiting.NeedsPages) _ = FetchPagesAsync(waiting);
                    else waiting.Reply(status, _time.GetUtcNow().ToUnixTimeMilliseconds());
                }
            }
            catch (Exception exception)
            {
                foreach (var waiting in batch) waiting.TrySetException(exception);
            }
        }
        _queues.Remove(key.Key);
    }

    /// <summary>After a time-out or a full disk the proposer rests, so that coordinators go on to the next one without a wait.</summary>
    private ConsensusStatus Ended(ConsensusStatus status, TimeSpan began)
    {
        var (taken, most) = (Elapsed - began, range.Peers.Options.ReplicaTimeout);
        if (status == ConsensusStatus.NoQuorum) (_restsUntil, _restsFor) = (Elapsed + (taken < most ? taken : most), status);
        if (status == ConsensusStatus.StoreFull) (_restsUntil, _restsFor) = (Elapsed + (most / 2), status);
        // Another proposer has the writes that this one refuses. It gets the reads too, so that the two do not compete.
        if (status == ConsensusStatus.Conflict && range.Acceptor.IsDiskFull)
            (_restsUntil, _restsFor) = (Elapsed + (most / 2), ConsensusStatus.StoreFull);
        return status;
    }

    /// <summary>Ok means that <see cref="_term"/> was won and is not over.</summary>
    private async ValueTask<ConsensusStatus> EnsureTermAsync(ConsensusRequest request)
    {
        if (Elapsed < _restsUntil) return _restsFor;
        if (_prepared.IsCompleted && !Serves()) _prepared = PrepareAsync(request);
        var prepared = _prepared;
        var status = await prepared;
        return status == ConsensusStatus.Ok && (prepared != _prepared || !Serves()) ? ConsensusStatus.Conflict : status;

        bool Serves() => _term is { IsOver: false } term && term.RingVersion == request.RingVersion && term.Ballot > request.Ballot
            && term.Partitions?.Separator == request.Operation!.Partition?.Separator
            && (term.Partitions is null || term.Partitions.DroppedAt == DropTimeOf(request.Key.Bucket));
    }

    private async Task<ConsensusStatus> PrepareAsync(ConsensusRequest request)
    {
        // Only dueling proposers back off. One that lost its term while it was idle merely takes its role back.
        var isDuel = _term?.Rival > 0 && Elapsed - _servedAt < range.Peers.Options.ReplicaTimeout;
        if (isDuel || _fruitlessTerms > 0) await Task.Delay(BackOff(), _time);
        var status = await TryPrepareAsync(request);
        // Two rivals may have taken turns during the pause. After another pause the ballot would be too low again, for ever.
        return status == ConsensusStatus.Conflict ? await TryPrepareAsync(request) : status;
    }

    private async Task<ConsensusStatus> TryPrepareAsync(ConsensusRequest request)
    {
        var (rival, before) = (_term?.Rival ?? 0, _term?.Ballot ?? 0);
        _term = null;
        var prepare = new ConsensusRequest(ConsensusStep.Prepare, request.Range, request.RingVersion, request.N, (request.Key.Bucket, ""));
        // The own acceptor refuses ballot 0, and its refusal tells its present promise.
        var own = await range.Links.CallAsync(
            range.Peers.Node, prepare with { Step = ConsensusStep.Confirm }, range.Peers.Options.ReplicaTimeout);
        if (own.Status is ConsensusStatus.Silent or ConsensusStatus.StoreFailed) return ConsensusStatus.StoreFailed;
        if (range.Acceptor.Abstain(request) is { } refusal) return refusal.Status;
        var known = Math.Max(Math.Max(rival, before), Math.Max(request.Ballot, own.Ballot));
        var term = new Term(prepare with { Ballot = CasPaxos.TermAfter(known, _time.GetUtcNow()) }, range)
        {
            Partitions = request.Operation!.Partition is { } part
                ? new(request.Key.Bucket, part.Separator, DropTimeOf(request.Key.Bucket))
                : null,
        };
        if (!term.ReachesQuorum()) return ConsensusStatus.Down;

        var began = Elapsed;
        (_term, _fruitlessTerms) = (term, Math.Min(_fruitlessTerms + 1, 4));
        var status = await term.PrepareAsync();
        if (status == ConsensusStatus.Ok) _roundTime = ShortestRound + (Elapsed - began);
        return Ended(status, began);
    }

    /// <summary>
    /// Where links are cut, coordinators choose different proposers. One that has lost its term leaves the winner time for a few rounds.
    /// Its own operations gather meanwhile, so each side gets whole batches through.
    /// </summary>
    private TimeSpan BackOff()
    {
        var (pause, most) = (_roundTime * (3 + (2 * _fruitlessTerms)), range.Peers.Options.ReplicaTimeout / 2);
        return Waits.Whole((pause < most ? pause : most) * (1 + random.NextDouble()));
    }

    private async ValueTask<ConsensusStatus> RunAsync(Term term, ObjectKey key, List<Waiting> batch)
    {
        if (!term.ReachesQuorum()) return ConsensusStatus.Down;
        PostponeScripts(key, batch);
        if (term.Partitions is not null) PostponeAppends(key, batch);
        var found = await term.FindAsync(key, accepted => OnlyReads(batch, accepted));
        if (found.Status != ConsensusStatus.Ok) return found.Status;
        // An expiry is final. Without a checked time, only a lone replica may go on, with a value that never expires.
        if (range.Peers.Clocks is { IsChecked: false } clocks && (batch[0].Request.N > 1 || found.Accepted?.Content.ExpiresAt is not null))
        {
            await clocks.JoinVoteAsync();
            if (!clocks.IsChecked) return ConsensusStatus.Conflict;
        }
        if (LacksMemoryFor(key, found.Accepted) && RefuseCreators(batch)) return ConsensusStatus.Ok;
        if (found.Accepted is null && range.Acceptor.Memory.PauseBefore(batch[0].Operation.Deadline) is { Ticks: > 0 } pause
            && !OnlyReads(batch, accepted: null))
            await Task.Delay(pause, _time);
        if (found.Accepted is { Content: var content } && batch.Exists(static waiting => waiting.MayCopyValue))
        {
            // A command's result gets a new checksum, which would hide the damage.
            if (!ValueChecksum.Verify(content)) throw new InvalidDataException("A value did not match its checksum on arrival.");
            Postpone(key, batch, kept: 1 + (MaxCopiedBytes / (1 + content.Value.Length)));
        }
        var register = new Register(found.Accepted, range.Acceptor.FloorOf(key.Bucket), range.Peers.Deletions.CutoffOf(key))
        {
            CommandContext = _commands with { MayPage = CollectionPages.AreAllowed(range.Peers, key.Bucket) },
        };
        var wasPaged = register.IsPaged;
        if (found.IsLost) register.MarkLost();
        Dictionary<ulong, PastAnswer>? paged = null;
        if (pages.AreNeeded(register.Notes) && batch.Exists(static waiting => waiting.Operation.Id != 0))
        {
            var ids = batch.Select(static waiting => waiting.Operation.Id).Where(static id => id != 0);
            var paging = await pages.ConsultAsync(term, key, found.Accepted!, register.Notes, ids, paged = []);
            if (paging != ConsensusStatus.Ok) return paging;
        }

        // Ballots are used up only by a batch that may write.
        var (now, writes) = (_time.GetUtcNow(), batch.Count(static waiting => waiting.Operation.TakesBallot()));
        var partition = term.Partitions is { } partitions ? Admit(partitions, key, register, batch) : null;
        if (batch.Count == 0) return ConsensusStatus.Ok;
        var intent = register.Notes.Intent;
        ApplyVerdicts(register, key, batch);
        register.Expire(now);
        // A long script runs before ballots are taken, because reaping may raise the floor above them meanwhile.
        if (batch[0].Effort is { } effort and not ScriptEffort.Small && register.HolderAgainst(batch[0].Operation, now) is null)
        {
            await RunAheadAsync(register, batch[0], effort, now);
            if (partition is not null && !StillAdmits(term.Partitions!, partition, key, register, batch)) return ConsensusStatus.Conflict;
        }

        var count = Math.Max(writes, register.Changes > 0 || !found.IsStable ? 1 : 0);
        if (term.TakeBallots(count) is not { } revision) return ConsensusStatus.Conflict;
        var ballot = revision + count - 1;
        var copy = range.Peers.Replication.CopyOf(key.Bucket);
        foreach (var waiting in batch)
        {
            var (operation, changes) = (waiting.Operation, register.Changes);
            // Replies have brought news of the copy. The coordinator retries, and so the operation is checked again.
            if (operation.Writes() && waiting.Request.CopyVersion != copy?.Version) waiting.Refusal = ConsensusStatus.Conflict;
            if (waiting.Request.Ballot >= term.Ballot || (waiting.Term ?? term) != term) waiting.Refusal = ConsensusStatus.Conflict;
            if (operation.TakesBallot() && operation.Deadline <= now.ToUnixTimeMilliseconds()) waiting.Refusal = ConsensusStatus.Late;
            if (waiting.Refusal is not null || waiting.NeedsPages) continue;
            PastAnswer? past = paged is not null && paged.TryGetValue(operation.Id, out var first) ? first : null;
            waiting.Answer = register.HolderAgainst(operation, now) is { } holder
                ? new RegisterAnswer(AnswerKind.Locked) { Holder = holder }
                : Apply(register, waiting, past, revision, now.ToUnixTimeMilliseconds());
            if (register.Changes > changes) (waiting.Ballot, revision) = (ballot, revision + 1);
        }

        if (register.IsLost || (register.Changes == 0 && found.IsStable)) partition?.NoteUnchanged(register);
        // Nothing is proposed for a lost key: that would turn "lost" into "missing".
        if (register.IsLost) return ConsensusStatus.Ok;
        // The identity function finishes or fences a half-accepted write, before a read or a failed condition is answered.
        if (register.Changes == 0 && found.IsStable)
        {
            foreach (var waiting in batch) waiting.State = found.Accepted;
            var isSure = found.IsConfirmed || batch.TrueForAll(static each => each.MayBeStale);
            return isSure ? ConsensusStatus.Ok : await term.ConfirmAsync(key);
        }

        if (register.PagesToStore() is { } spilled)
        {
            (var stored, ballot) = await StoreSpilledAsync(term, key, spilled, batch);
            if (stored != ConsensusStatus.Ok) return stored;
            NoteGarbage(term, batch[0].Request);
        }
        else if (wasPaged && register.Changes > 0 && (!register.IsPaged || intent is not null || batch.Exists(ReplacesHead)))
        {
            // A transaction may still read the pages of what it has deleted.
            var isOfTransaction = intent is not null || batch.Exists(static waiting => waiting.Operation.Part is not null);
            NoteGarbage(term, batch[0].Request, isDeleted: register.Value is null && !isOfTransaction);
        }

        var proposal = register.Propose(ballot);
        foreach (var waiting in batch) waiting.State = proposal;
        Invariants.Assert(term.Owns(proposal), "A proposer uses only the ballots of its own term.");
        Invariants.Assert(ballot > (found.Accepted?.Ballot ?? 0), "A proposal has a higher ballot than the state that it continues.");
        // INCR and then EXPIRE makes a short-lived key too.
        if (found.Accepted?.Content.ExpiresAt is null) range.Acceptor.Memory.Created(key, proposal.Content);
        var accept = term.AcceptAsync(key, proposal, found.MetDamage);
        if (partition is null) return await accept;
        return await partition.FollowAsync(key.Key, new KeyRound(found.Accepted, proposal, accept), register, intent);
    }

    private async Task RunAheadAsync(Register register, Waiting waiting, ScriptEffort effort, DateTimeOffset now)
    {
        var (operation, own) = (waiting.Operation, GivePages(register, waiting));
        var (batch, value) = (operation.Commands!, register.Value);
        var context = register.CommandContext with
        {
            Now = now.ToUnixTimeMilliseconds(),
            IsResp3 = batch.IsResp3,
            IsTransaction = batch.IsTransaction,
            Random = own ?? new(random.Next()),
        };
        // It ends early enough for the client to hear that nothing was changed.
        var timeout = TimeSpan.FromMilliseconds(Math.Clamp((operation.Deadline - context.Now) * 3 / 4, 0, int.MaxValue));
        try
        {
            register.RanAhead = (batch, await range.Scripts.RunAsync(
                effort, timeout, stop => ScriptBatch.Run(value, batch.ToArrays(), context with { Stop = stop })));
        }
        catch (PagesNeededException)
        {
            waiting.Paged!.NeedsPages = true;
        }
    }

    /// <summary>A longer script needs the state before it, so it is the first of its round.</summary>
    private void PostponeScripts(ObjectKey key, List<Waiting> batch)
    {
        for (var (i, scripts) = (1, 1); i < batch.Count; i++)
            if (batch[i].Effort is { } effort && (effort != ScriptEffort.Small || ++scripts > MaxScripts)) Postpone(key, batch, kept: i);
    }

    /// <summary>Leaves the end of a batch to the next round.</summary>
    private void Postpone(ObjectKey key, List<Waiting> batch, int kept)
    {
        if (batch.Count <= kept) return;
        _queues[key.Key].InsertRange(0, batch[kept..]);
        batch.RemoveRange(kept, batch.Count - kept);
    }

    /// <summary>A lock on a missing key makes a record even on a full node. That key still counts as new.</summary>
    private bool LacksMemoryFor(ObjectKey key, Proposal? accepted) =>
        (accepted is null || (range.Acceptor.Memory.Level != MemoryLevel.Normal && accepted.Written == default))
        && !range.Acceptor.Memory.Admits(key, mayUseReserve: false);

    /// <summary>Refuses the operations that would create the key, with the outcome "not done". True if no other one is left.</summary>
    private bool RefuseCreators(List<Waiting> batch)
    {
        foreach (var waiting in batch)
            if (waiting.Operation is { Action: RegisterAction.Put or RegisterAction.Increment, Condition: null or { MustBeAbsent: true } }
                || (waiting.Operation.Action == RegisterAction.Prepare && Register.AddsValue(waiting.Operation))
                || (waiting.Operation.Action == RegisterAction.Commands && !OnlyReads([waiting], accepted: null)))
                waiting.Refusal = ConsensusStatus.MemoryFull;
        return batch.TrueForAll(static waiting => waiting.Refusal is not null);
    }

    /// <summary>A trial on a copy of the state. Scripts are too costly for that, so one that may add a value counts as a write.</summary>
    private bool OnlyReads(List<Waiting> batch, Proposal? accepted)
    {
        var trial = new Register(accepted, floor: 0) { CommandContext = _commands };
        for (var i = 0; i < batch.Count && trial.Changes == 0; i++)
        {
            if (batch[i].Operation.Verdict is { } verdict) trial.Settle(verdict);
            if (!batch[i].Operation.TakesBallot()) continue;
            if (Register.ChangesHead(batch[i].Operation)) return false;
            if (trial.IsPaged && batch[i].MayCopyValue) return false;
            if (batch[i].Effort is null) trial.Apply(batch[i].Operation, paged: null, revision: 0, now: 0);
            else if (Register.AddsValue(batch[i].Operation)) return false;
        }
        return trial.Changes == 0;
    }
}
