using System.Runtime.InteropServices;
using OrleansKv.AntiEntropy;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Consensus;

/// <summary>
/// A replica's votes for linearizable buckets. Promises and floors are records of the range, so they move and are rebuilt with it. Used
/// in the replica's turns only.
/// </summary>
internal sealed class Acceptor(ReplicaNode node, IHeldKeys keys) : ICommitObserver
{
    private const int KeysPerPage = 256;

    private static readonly TimeSpan LongestRaise = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, Marks> _buckets = new(StringComparer.Ordinal);
    private readonly List<Task> _writes = [];
    private int _sweepAt;

    /// <summary>Set once. The replica is made after its observers.</summary>
    public Replica Replica { get; set; } = null!;

    /// <summary>Changes when the replica forgets a record that others may still hold.</summary>
    public long Removals { get; private set; }

    /// <summary>Counts the pages that reaping has compared with this replica. A key is reaped after two.</summary>
    public long Confirmations { get; set; }

    public NodeMemory Memory => node.Memory;

    public bool IsDiskFull => node.Disk != Storage.DiskLevel.Normal;

    public long FloorOf(string bucket) => MarksOf(bucket).Floor.Ballot;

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
        var marks = MarksOf(request.Key.Bucket);
        if (!marks.IsLoaded) await LoadAsync(marks);
        if (Refuse(request, marks) is { } refusal) return refusal;
        // Votes that wait for a promise have not reached the store's bounded queue. On a hung disk they would pile up.
        if (marks.Promise.Raising is { IsCompleted: false } && node.Time.GetElapsedTime(marks.Promise.RaisingSince) > LongestRaise)
            return new ConsensusReply(ConsensusStatus.StoreFailed);
        // Every step implies the promise of its term, for an acceptor that missed the prepare.
        if (CasPaxos.TermOf(request.Ballot) is var term && marks.Promise.Durable < term)
        {
            if (await RaiseAsync(marks.Promise, term) is not WriteStatus.Stored and var failure) return ReplyOf(failure);
            if (request.Step != ConsensusStep.Prepare && Refuse(request, marks) is { } overtaken) return overtaken;
        }
        var reply = request.Step switch
        {
            ConsensusStep.Accept => ReplyOf(await Track(Replica.AcceptAsync(
                request.Key, RegisterRecords.SetOf(request.Proposal!), isLatest: request.Known == ConsensusReply.DamagedBallot))),
            ConsensusStep.Query => ReplyOf(await Replica.ReadRegisterAsync(request.Key), request.Known),
            ConsensusStep.List => await ListAsync(request.Key.Bucket, (ulong)request.Known),
            _ => ConsensusReply.Ok,
        };
        // Nobody may act on a state that is after the cut here before all other nodes have made theirs.
        if (node.History is { HasCut: true } late) await late.Released;
        // The store may have found damage meanwhile.
        return Abstain(request) ?? reply;
    }

    /// <summary>Raises the floor, so that a record may be forgotten. False if the store did not take that.</summary>
    public async Task<bool> RaiseFloorAsync(string bucket, long ballot) =>
        await RaiseAsync(MarksOf(bucket).Floor, ballot) == WriteStatus.Stored;

    /// <summary>Repair brings promises and floors too, and a hand-over removes them.</summary>
    public void OnCommitted(in Commit commit)
    {
        if (commit.Set.IsNothing && !Replica.Reads.LastCopies.Remove(commit.Key) && _buckets.ContainsKey(commit.Key.Bucket)) Removals++;
        if (!RegisterRecords.IsSide(commit.Key.Bucket)) return;
        var marks = MarksOf(commit.Key.Bucket);
        if ((commit.Key == marks.Promise.Key ? marks.Promise : commit.Key == marks.Floor.Key ? marks.Floor : null) is not { } mark) return;
        mark.Ballot = Math.Max(mark.Ballot, RegisterRecords.BallotOf(commit.Set));
        if (commit.Set.IsNothing) mark.Durable = 0;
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

    private ConsensusReply? Refuse(ConsensusRequest request, Marks marks) => Abstain(request)
        ?? (CasPaxos.Allows(marks.Promise.Ballot, marks.Floor.Ballot, request.Step, request.Ballot)
            ? null
            // A promise that the store has refused belongs to no term, and is no reason to end one.
            : marks.Promise.HasFailed && request.Ballot > 0 && request.Step != ConsensusStep.Prepare ? new(ConsensusStatus.StoreFailed)
            : new ConsensusReply(ConsensusStatus.Conflict, Math.Max(marks.Promise.Ballot, marks.Floor.Ballot)));

    private async Task LoadAsync(Marks marks)
    {
        foreach (var mark in (Mark[])[marks.Promise, marks.Floor])
            if (await ReadAsync(mark.Key) is { } stored) mark.Ballot = Math.Max(mark.Ballot, stored.Ballot);
        marks.IsLoaded = true;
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

    /// <summary>The ballot binds from this turn on. It is durable only after all accepts that were allowed before it.</summary>
    private Task<WriteStatus> RaiseAsync(Mark mark, long ballot)
    {
        mark.Ballot = Math.Max(mark.Ballot, ballot);
        if (mark.Raising is not { IsCompleted: false }) mark.RaisingSince = node.Time.GetTimestamp();
        if (mark.Raising is not { IsCompleted: false } || mark.RaisingTo < ballot)
            (mark.Raising, mark.RaisingTo) = (Track(StoreAsync()), ballot);
        return mark.Raising;

        async Task<WriteStatus> StoreAsync()
        {
            await FlushAsync();
            var status = await Replica.AcceptAsync(mark.Key, RegisterRecords.MarkOf(ballot));
            mark.HasFailed = status != WriteStatus.Stored;
            if (status == WriteStatus.Stored) mark.Durable = Math.Max(mark.Durable, ballot);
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

    private Marks MarksOf(string bucket)
    {
        var (owner, range) = (RegisterRecords.OwnerOf(bucket), Replica.Id.Range);
        return CollectionsMarshal.GetValueRefOrAddDefault(_buckets, owner, out _) ??=
            new Marks(new Mark(RegisterRecords.PromiseOf(owner, range)), new Mark(RegisterRecords.FloorOf(owner, range)));
    }

    private sealed record Marks(Mark Promise, Mark Floor)
    {
        public bool IsLoaded { get; set; }
    }

    /// <summary>A ballot that only rises.</summary>
    private sealed record Mark(ObjectKey Key)
    {
        public long Ballot { get; set; }

        public long Durable { get; set; }

        public Task<WriteStatus>? Raising { get; set; }

        public long RaisingTo { get; set; }

        public long RaisingSince { get; set; }

        public bool HasFailed { get; set; }
    }
}
