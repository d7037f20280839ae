// The acceptor of CASPaxos (Rystsov, 2018). For each bucket of its key range it has a promise and a floor, and for each key an accepted
// state with its ballot. These invariants hold:
//
// 1. The promise never falls. The acceptor grants the prepare of a term once, and takes no step with a ballot below its promise.
// 2. The acceptor says yes only after the promise of that term is durable, and for an accept the state too. A promise is stored after all
//    accepts that were allowed before it, so the new proposer finds those.
// 3. An accepted state is replaced only by one with a higher ballot, unless it is damaged.
// 4. The floor is the watermark of reaping: it is at least the ballot of every key that was reaped here. No ballot up to it is accepted, so
//    a late message cannot bring such a key back.
// 5. A replica that may have lost a vote, or that has another version of the range than the proposer, does not vote.
// 6. No vote leaves the node while a backup's cut holds it.
// 7. A quorum read gets a record only if every proposer of a later term that has asked for the key here has seen it, or a later one. That
//    holds for an accepted record, and for any record above the promise. A copy from repair may have come after such a proposer's query.

using System.Collections.Concurrent;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Consensus;

/// <summary>
/// A replica's votes for linearizable buckets. Promises and floors are records of the range, so they move and are rebuilt with it. Used
/// in the replica's turns, except where a method says otherwise.
/// </summary>
internal sealed class Acceptor(ReplicaNode node, IHeldKeys keys) : ICommitObserver
{
    private const int KeysPerPage = 256;
    private const int MaxPageChars = 256 << 10;

    /// <summary>A proposer would send a coordinator less than this where commands read a part of the value.</summary>
    private const int MaxLearnedBytes = 32 * 1024;

    private static readonly TimeSpan LongestRaise = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, AcceptorState> _buckets = new(StringComparer.Ordinal);
    private readonly List<Task> _writes = [];
    private int _sweepAt;

    /// <summary>Set once. The replica is made after its observers.</summary>
    public Replica Replica { get; set; } = null!;

    /// <summary>Changes when the replica forgets a record that others may still hold.</summary>
    public long Removals { get; private set; }

    /// <summary>Counts the pages that reaping has compared with this replica. A key is reaped after two.</summary>
    public long Confirmations { get; set; }

    public NodeMemory Memory => node.Memory;

    public bool IsDiskFull => node.Disk != DiskLevel.Normal;

    public long FloorOf(string bucket) => StateOf(bucket).Floor.Ballot;

    /// <summary>Counts the records of other terms than the promised one that repair has begun to copy here.</summary>
    public long CopiesOf(string bucket) => StateOf(bucket).Copies;

    /// <summary>Completes when the votes that have begun are stored, or have failed.</summary>
    public Task FlushAsync() => Task.WhenAll(_writes.FindAll(static write => !write.IsCompleted));

    /// <summary>Why the replica cannot vote now; null if it can.</summary>
    public ConsensusReply? Abstain(ConsensusRequest request) =>
        node.Ring.Snapshot.VersionOf(request.Range) != request.RingVersion ? new(ConsensusStatus.StaleRing)
        : node.Catalog?.IsOutgrown(request.Key.Bucket, request.N) == true ? new(ConsensusStatus.StaleRing)
        : node.Completeness.CompleteUpTo(request.Range, request.RingVersion, RecordKinds.Votes) < request.N ? new(ConsensusStatus.NoVote)
        : null;

    /// <summary>Whether the bucket's separator is about to change, or places the key in another range. The caller missed that.</summary>
    public bool IsMisplaced(ConsensusRequest request) =>
        node.Catalog?.Find(request.Key.Bucket) is { } entry
        && ((entry.ReservedFor is { } next && next.PartitionBy != entry.Properties?.PartitionBy)
            || (request.Key.Key.Length > 0 && KeySpace.IsMisplaced(request.Key, entry, request.Range, node.Ring.Snapshot.KeyRanges)));

    public async ValueTask<ConsensusReply> VoteAsync(ConsensusRequest request)
    {
        // A backup's cut holds votes for a moment, so that listings and feeds see no later state either.
        if (node.History is { HasCut: true } early) await early.Released;
        var state = StateOf(request.Key.Bucket);
        if (!state.IsLoaded) await LoadAsync(state);
        if (request.Step == ConsensusStep.Learn) return await LearnAsync(request, state);
        if (Refuse(request, state) is { } refusal) return refusal;
        // Votes that wait for a promise have not reached the store's bounded queue. On a hung disk they would pile up.
        if (state.Promise.Raising is { IsCompleted: false } && node.Time.GetElapsedTime(state.Promise.RaisingSince) > LongestRaise)
            return new ConsensusReply(ConsensusStatus.StoreFailed);
        // Every step implies the promise of its term, for an acceptor that missed the prepare.
        if (CasPaxos.TermOf(request.Ballot) is var term && state.Promise.Durable < term)
        {
            if (await RaiseAsync(state.Promise, term) is not WriteStatus.Stored and var failure) return ReplyOf(failure);
            if (request.Step != ConsensusStep.Prepare && Refuse(request, state) is { } overtaken) return overtaken;
        }
        var reply = request.Step switch
        {
            ConsensusStep.Accept => ReplyOf(await Track(Replica.AcceptAsync(
                request.Key, RegisterRecords.SetOf(request.Proposal!), isLatest: request.Known == ConsensusReply.DamagedBallot))),
            ConsensusStep.Query => ReplyOf(await Replica.ReadRegisterAsync(request.Key), request.Known),
            ConsensusStep.List => await ListAsync(request.Key.Bucket, (ulong)request.Known),
            ConsensusStep.Page => await PageAsync(request.Key.Bucket, request.Operation!.Partition!),
            _ => ConsensusReply.Ok,
        };
        // A cut may have begun meanwhile. No vote on a later state may leave this node until all nodes have noted their states.
        if (node.History is { HasCut: true } late) await late.Released;
        // The store may have found damage meanwhile.
        return Abstain(request) ?? reply;
    }

    /// <summary>Answers a quorum read at once, on any thread; null where that takes a turn.</summary>
    /// <remarks><paramref name="isSent"/>: whether the reply goes to another node.</remarks>
    public ConsensusReply? TryLearn(ConsensusRequest request, bool isSent)
    {
        if (!_buckets.TryGetValue(request.Key.Bucket, out var state) || !state.IsLoaded || Abstain(request) is not null) return null;
        // The index has the ballot. Only the value, and its time where a deletion may cover it, take the record.
        var needsRecord = request.Known < long.MaxValue || node.Deletions.CutoffOf(request.Key) > 0;
        if (!needsRecord && Replica.Reads.FindBallot(request.Key) is { } ballot)
            return MayTell(request) && state.IsVote(ballot) ? new(ConsensusStatus.Ok, ballot) : ConsensusReply.NoVote;
        return Replica.Reads.TryRead(request.Key, request.RingVersion) is { } read ? VoteOf(request, state, read, isSent) : null;
    }

    /// <summary>The term of a promise that is stored, after all accepts of earlier terms; else 0. On any thread.</summary>
    public long TermOf(string bucket) =>
        _buckets.TryGetValue(bucket, out var state) && state.Promise.Durable is var term && term == state.Promise.Ballot ? term : 0;

    /// <summary>For a quorum read of all replicas: the record even if it may be a copy, and the ballot 0 for none.</summary>
    public async ValueTask<ConsensusReply> ShowAsync(ConsensusRequest request, bool isSent)
    {
        if (StateOf(request.Key.Bucket) is { IsLoaded: false } state) await LoadAsync(state);
        return Abstain(request) ?? RecordOf(request, await Replica.Reads.ReadAsync(request.Key, request.RingVersion), isSent);
    }

    /// <summary>Whether a record that was read before this call is known to be a vote (invariant 7). On any thread.</summary>
    public bool IsVote(string bucket, long ballot) => _buckets.TryGetValue(bucket, out var state) && state.IsLoaded && state.IsVote(ballot);

    /// <summary>Raises the floor, so that a record may be forgotten. False if the store did not take that.</summary>
    public async Task<bool> RaiseFloorAsync(string bucket, long ballot) =>
        await RaiseAsync(StateOf(bucket).Floor, ballot) == WriteStatus.Stored;

    /// <summary>Repair brings promises and floors too, and a hand-over removes them.</summary>
    public void OnCommitted(in Commit commit)
    {
        if (commit.Set.IsNothing && !Replica.Reads.LastCopies.Remove(commit.Key) && _buckets.ContainsKey(commit.Key.Bucket)) Removals++;
        if (!RegisterRecords.IsSide(commit.Key.Bucket)) return;
        var state = StateOf(commit.Key.Bucket);
        var rising = commit.Key == state.Promise.Key ? state.Promise : commit.Key == state.Floor.Key ? state.Floor : null;
        if (rising is null) return;
        rising.Ballot = Math.Max(rising.Ballot, RegisterRecords.BallotOf(commit.Set));
        if (commit.Set.IsNothing) rising.Durable = 0;
    }

    /// <summary>A copy of the promise counts too. The promise may have been lost, and the records from before it be copies.</summary>
    public void OnCopying(ObjectKey key, VersionSet set)
    {
        if (!set.IsRegister()) return;
        var (state, ballot) = (StateOf(key.Bucket), RegisterRecords.BallotOf(set));
        state.NoteCopies(ballot);
        // Under load, repair also brings accepts that are only on their way. Their proposer knows them.
        if (CasPaxos.TermOf(ballot) != state.Promise.Ballot) state.Copies++;
    }

    private async ValueTask<ConsensusReply> LearnAsync(ConsensusRequest request, AcceptorState state) =>
        Abstain(request) ?? VoteOf(request, state, await Replica.Reads.ReadAsync(request.Key, request.RingVersion), isSent: true);

    /// <summary>Checked after the read too, because each fact may have changed during it.</summary>
    private bool MayTell(ConsensusRequest request) =>
        Abstain(request) is null && node.History?.HasCut != true && !Replica.Reads.IsUnsure(request.Key.Bucket, request.RingVersion);

    private ConsensusReply VoteOf(ConsensusRequest request, AcceptorState state, ReadReply read, bool isSent) =>
        RecordOf(request, read, isSent) is var reply && state.IsVote(reply.Ballot) ? reply : ConsensusReply.NoVote;

    private ConsensusReply RecordOf(ConsensusRequest request, ReadReply read, bool isSent)
    {
        if (read.IsUnsure || !MayTell(request)) return ConsensusReply.NoVote;
        if (read.Status == ReadStatus.Missing) return IsMisplaced(request) ? ConsensusReply.NoVote : ConsensusReply.Ok;
        if (read is not { Status: ReadStatus.Found, Set: { } record } || !record.IsRegister()) return ConsensusReply.NoVote;
        // The coordinator may have missed the deletion.
        if (node.Deletions.CutoffOf(request.Key) is > 0 and var cutoff
            && (record.Siblings[0].Written.UnixMilliseconds <= cutoff || StoredIntents.IntentOf(record)?.Staged?.Written <= cutoff))
            return ConsensusReply.NoVote;
        var reply = ReplyOf(record, request.Known);
        return isSent && reply.Bytes() > MaxLearnedBytes ? ConsensusReply.NoVote : reply;
    }

    private static ConsensusReply ReplyOf(WriteStatus status) => status switch
    {
        WriteStatus.Stored => ConsensusReply.Ok,
        WriteStatus.StoreFull or WriteStatus.MemoryFull => new(ConsensusStatus.StoreFull),
        _ => new(ConsensusStatus.StoreFailed),
    };

    private static ConsensusReply ReplyOf(VersionSet? record, long known) => record is null ? ConsensusReply.Damaged
        : RegisterRecords.ProposalOf(record) is not { } held ? ConsensusReply.Ok
        : new ConsensusReply(ConsensusStatus.Ok, held.Ballot) { Accepted = held.Ballot > known ? held : null };

    private ConsensusReply? Refuse(ConsensusRequest request, AcceptorState state) => Abstain(request)
        ?? (IsMisplaced(request) ? new ConsensusReply(ConsensusStatus.StaleRing) : null)
        ?? (CasPaxos.Allows(state.Promise.Ballot, state.Floor.Ballot, request.Step, request.Ballot)
            ? null
            // A promise that the store has refused belongs to no term, and is no reason to end one.
            : state.Promise.HasFailed && request.Ballot > 0 && request.Step != ConsensusStep.Prepare ? new(ConsensusStatus.StoreFailed)
            : new ConsensusReply(ConsensusStatus.Conflict, Math.Max(state.Promise.Ballot, state.Floor.Ballot)));

    private async Task LoadAsync(AcceptorState state)
    {
        foreach (var rising in (RisingBallot[])[state.Promise, state.Floor])
            if (await ReadAsync(rising.Key) is { } stored) rising.Ballot = Math.Max(rising.Ballot, stored.Ballot);
        // The store does not say how its records came.
        state.NoteCopies(state.Promise.Ballot);
        state.IsLoaded = true;
    }

    private async ValueTask<Proposal?> ReadAsync(ObjectKey key) => RegisterRecords.ProposalOf(await Replica.ReadRegisterAsync(key));

    private async ValueTask<ConsensusReply> ListAsync(string bucket, ulong from)
    {
        var page = await keys.PageAsync(bucket, from, KeysPerPage);
        // A store does not list its damaged keys, which would then pass for missing.
        return node.Store.Losses.Count > 0
            ? new ConsensusReply(ConsensusStatus.NoVote)
            : ConsensusReply.Ok with { Keys = page };
    }

    /// <summary>Records up to the reply's ballot may be copies (invariant 7).</summary>
    private async ValueTask<ConsensusReply> PageAsync(string bucket, PartitionPart wanted)
    {
        var index = await keys.GetKeysAsync();
        index.Index.ThrowIfDamaged();
        var (totals, isIdle) = (index.TotalsOf(bucket), Replica.InFlight.Count == 0);
        var page = await index.ScanAsync(scan => PageOf(scan.Within(bucket, wanted.Keys!), wanted.Limit));
        if (isIdle && totals.Damaged == 0) page = page with { Checksum = totals.Checksum };
        return new ConsensusReply(ConsensusStatus.Ok, StateOf(bucket).CopiesUpTo) { Answer = new(AnswerKind.Done) { Page = page } };

        static RowPage PageOf(IEnumerable<IndexedKey> ordered, int limit)
        {
            var (rows, chars) = (ImmutableArray.CreateBuilder<PageRow>(), 0);
            foreach (var key in ordered)
            {
                if (rows.Count == limit || chars >= MaxPageChars) return new(rows.ToImmutable(), rows[^1].Key);
                var state = key.Is(KeyTraits.Damaged | KeyTraits.Intent) ? RowState.Unknown
                    : key.Is(KeyTraits.Tombstone) ? RowState.Deleted
                    : key.MayEnd ? RowState.Unknown : RowState.Lasting;
                rows.Add(new(key.Key.Key, Content: null, key.Digest, state));
                chars += key.Key.Key.Length;
            }

            return new(rows.DrainToImmutable(), UpTo: null);
        }
    }

    /// <summary>Lower ballots are refused from now on. The new one is stored only after the accepts that were allowed before it.</summary>
    private Task<WriteStatus> RaiseAsync(RisingBallot rising, long ballot)
    {
        rising.Ballot = Math.Max(rising.Ballot, ballot);
        if (rising.Raising is not { IsCompleted: false }) rising.RaisingSince = node.Time.GetTimestamp();
        if (rising.Raising is not { IsCompleted: false } || rising.RaisingTo < ballot)
            (rising.Raising, rising.RaisingTo) = (Track(StoreAsync()), ballot);
        return rising.Raising;

        async Task<WriteStatus> StoreAsync()
        {
            await FlushAsync();
            var status = await Replica.AcceptAsync(rising.Key, RegisterRecords.MarkOf(ballot));
            rising.HasFailed = status != WriteStatus.Stored;
            if (status == WriteStatus.Stored) rising.Durable = Math.Max(rising.Durable, ballot);
            return status;
        }
    }

    /// <summary>Finished writes are dropped when the list has doubled. That costs less than a continuation for each.</summary>
    private Task<WriteStatus> Track(Task<WriteStatus> write)
    {
        if (_writes.Count >= _sweepAt)
        {
            _writes.RemoveAll(static each => each.IsCompleted);
            _sweepAt = 2 * _writes.Count;
        }
        _writes.Add(write);
        return write;
    }

    private AcceptorState StateOf(string bucket) => _buckets.GetOrAdd(
        RegisterRecords.OwnerOf(bucket),
        static (owner, range) => new(new(RegisterRecords.PromiseOf(owner, range)), new(RegisterRecords.FloorOf(owner, range))),
        Replica.Id.Range);

    /// <summary>Quorum reads look at it on any thread.</summary>
    private sealed record AcceptorState(RisingBallot Promise, RisingBallot Floor)
    {
        /// <summary>A record up to this ballot may be a copy.</summary>
        private long _copiedUpTo;

        public bool IsLoaded { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        public long Copies { get; set; }

        public void NoteCopies(long upTo) => Volatile.Write(ref _copiedUpTo, Math.Max(_copiedUpTo, upTo));

        /// <summary>Both bounds only rise. So a record that was read before the call is judged no less strictly.</summary>
        public long CopiesUpTo => Math.Min(Volatile.Read(ref _copiedUpTo), Promise.Ballot);

        public bool IsVote(long ballot) => ballot > CopiesUpTo;
    }

    /// <summary>A promise or a floor: the ballot that binds now, and the part of it that is stored.</summary>
    private sealed record RisingBallot(ObjectKey Key)
    {
        public long Ballot { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        public long Durable { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        public Task<WriteStatus>? Raising { get; set; }

        public long RaisingTo { get; set; }

        public long RaisingSince { get; set; }

        public bool HasFailed { get; set; }
    }
}
