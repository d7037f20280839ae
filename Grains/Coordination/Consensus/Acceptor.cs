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

using System.Runtime.InteropServices;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Consensus;

/// <summary>
/// A replica's votes for linearizable buckets. Promises and floors are records of the range, so they move and are rebuilt with it. Used
/// in the replica's turns only.
/// </summary>
internal sealed class Acceptor(ReplicaNode node, IHeldKeys keys) : ICommitObserver
{
    private const int KeysPerPage = 256;

    private static readonly TimeSpan LongestRaise = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, AcceptorState> _buckets = new(StringComparer.Ordinal);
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

    /// <summary>Completes when the votes that have begun are stored, or have failed.</summary>
    public Task FlushAsync() => Task.WhenAll(_writes.FindAll(static write => !write.IsCompleted));

    /// <summary>Why the replica cannot vote now; null if it can.</summary>
    public ConsensusReply? Abstain(ConsensusRequest request) =>
        node.Ring.Snapshot.VersionOf(request.Range) != request.RingVersion ? new(ConsensusStatus.StaleRing)
        : node.Catalog?.IsOutgrown(request.Key.Bucket, request.N) == true ? new(ConsensusStatus.StaleRing)
        : node.Completeness.CompleteUpTo(request.Range, request.RingVersion, RecordKinds.Votes) < request.N ? new(ConsensusStatus.NoVote)
        : null;

    public async ValueTask<ConsensusReply> VoteAsync(ConsensusRequest request)
    {
        // A backup's cut holds votes for a moment, so that listings and feeds see no later state either.
        if (node.History is { HasCut: true } early) await early.Released;
        var state = StateOf(request.Key.Bucket);
        if (!state.IsLoaded) await LoadAsync(state);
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
            _ => ConsensusReply.Ok,
        };
        // A cut may have begun meanwhile. No vote on a later state may leave this node until all nodes have noted their states.
        if (node.History is { HasCut: true } late) await late.Released;
        // The store may have found damage meanwhile.
        return Abstain(request) ?? reply;
    }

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
        ?? (CasPaxos.Allows(state.Promise.Ballot, state.Floor.Ballot, request.Step, request.Ballot)
            ? null
            // A promise that the store has refused belongs to no term, and is no reason to end one.
            : state.Promise.HasFailed && request.Ballot > 0 && request.Step != ConsensusStep.Prepare ? new(ConsensusStatus.StoreFailed)
            : new ConsensusReply(ConsensusStatus.Conflict, Math.Max(state.Promise.Ballot, state.Floor.Ballot)));

    private async Task LoadAsync(AcceptorState state)
    {
        foreach (var rising in (RisingBallot[])[state.Promise, state.Floor])
            if (await ReadAsync(rising.Key) is { } stored) rising.Ballot = Math.Max(rising.Ballot, stored.Ballot);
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

    private AcceptorState StateOf(string bucket)
    {
        var (owner, range) = (RegisterRecords.OwnerOf(bucket), Replica.Id.Range);
        return CollectionsMarshal.GetValueRefOrAddDefault(_buckets, owner, out _) ??=
            new AcceptorState(new(RegisterRecords.PromiseOf(owner, range)), new(RegisterRecords.FloorOf(owner, range)));
    }

    private sealed record AcceptorState(RisingBallot Promise, RisingBallot Floor)
    {
        public bool IsLoaded { get; set; }
    }

    /// <summary>A promise or a floor: the ballot that binds now, and the part of it that is stored.</summary>
    private sealed record RisingBallot(ObjectKey Key)
    {
        public long Ballot { get; set; }

        public long Durable { get; set; }

        public Task<WriteStatus>? Raising { get; set; }

        public long RaisingTo { get; set; }

        public long RaisingSince { get; set; }

        public bool HasFailed { get; set; }
    }
}
