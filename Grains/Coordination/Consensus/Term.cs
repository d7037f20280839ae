using System.Numerics;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Consensus;

/// <summary>What phase 1 found for a key.</summary>
/// <param name="Status">Anything but Ok: nothing is known.</param>
/// <param name="Accepted">The state with the highest ballot; null for none.</param>
/// <param name="IsStable">No half-accepted write can replace it. Otherwise even a read must have it accepted again.</param>
/// <param name="IsConfirmed">A quorum has just said that the term holds.</param>
internal readonly record struct Phase1Result(
    ConsensusStatus Status, Proposal? Accepted = null, bool IsStable = false, bool IsConfirmed = false)
{
    /// <summary>An acceptor's record of the key is damaged.</summary>
    public bool MetDamage { get; init; }

    /// <summary>No acceptor has a sound record, and too many have a damaged one to say that the key has no value.</summary>
    public bool IsLost { get; init; }
}

/// <summary>
/// A proposer's rounds under one promise and one version of the range. Invariant: until the term is over, each of its proposals is chosen
/// before the next round for that key begins. So the own replica's record of this term is the key's state. Used in the replica's turns.
/// </summary>
internal sealed class Term
{
    private readonly ConsensusRequest _prepare;
    private readonly RangeConsensus _range;
    private readonly Peers _peers;
    private readonly AcceptorQuorums _quorums;
    private readonly bool _moves;
    private long _last;
    private NameScan? _scan;
    private long _removals;

    /// <summary>
    /// The own replica held the same records as a quorum, when repair had copied so many to it. All later writes of the term reach it, so
    /// it stays complete. But another copy may be a half-accepted write.
    /// </summary>
    private long _completeAtCopies = -1;

    public Term(ConsensusRequest prepare, RangeConsensus range)
    {
        (_range, _peers, _last) = (range, range.Peers, prepare.Ballot);
        var ring = _peers.Ring.Snapshot;
        var layout = ring.LayoutOf(prepare.Range);
        // While the bucket's N rises, the term serves requests of both: it needs both majorities in any case.
        var n = layout.WidestOf(prepare.Key.Bucket, prepare.N);
        _prepare = prepare with { N = n };
        _quorums = new AcceptorQuorums(_peers.Node, n, layout.ReadList, layout.OtherWriteList ?? [], layout.OtherN(prepare.Key.Bucket, n));
        _moves = ring.Moves(prepare.Range);
    }

    public long Ballot => _prepare.Ballot;

    public long RingVersion => _prepare.RingVersion;

    /// <summary>Null for a bucket without partitions.</summary>
    public TermPartitions? Partitions { get; init; }

    public bool IsWon { get; private set; }

    public bool IsOver { get; private set; }

    /// <summary>The highest ballot of another proposer that this term has met; 0 for none.</summary>
    public long Rival { get; private set; }

    /// <inheritdoc cref="Acceptor.CopiesOf"/>
    public long Copies => _range.Acceptor.CopiesOf(_prepare.Key.Bucket);

    /// <summary>With a late acceptor, a read has the state accepted again, which costs less than to wait for all answers.</summary>
    private bool HasLateAcceptor => _quorums.Nodes.Skip(1).Any(node => _peers.StandingOf(node).IsLate());

    /// <summary>Takes unused ballots and returns the first. Null if the term has too few left, which ends it.</summary>
    public long? TakeBallots(int count)
    {
        if (CasPaxos.TermOf(_last + count) == Ballot) return (_last += count) - count + 1;
        IsOver = true;
        return null;
    }

    public bool Owns(Proposal? accepted) => accepted is not null && CasPaxos.TermOf(accepted.Ballot) == Ballot;

    /// <summary>Checked before anything is proposed, so that the client hears "not done".</summary>
    public bool ReachesQuorum()
    {
        var up = AcceptorQuorums.Own;
        for (var i = 1; i < _quorums.Nodes.Length; i++)
            if (_range.Links.IsUp(_quorums.Nodes[i])) up |= 1 << i;
        return _quorums.IsQuorum(up);
    }

    /// <summary>The own promise is stored first, so that a node with a full or hung disk does not end the term of a working one.</summary>
    public async Task<ConsensusStatus> PrepareAsync()
    {
        var own = (await AskAsync(0, _prepare)).Status;
        var status = own == ConsensusStatus.Ok ? await Begin(_prepare).Task : own;
        if (status == ConsensusStatus.Ok) IsWon = true;
        else IsOver = true;
        // An empty page compares the replicas while nothing is written. On a busy range that moment may never come again.
        if (IsWon && Partitions is { Separator: var separator })
            await ListAsync(_prepare.Key, new(separator) { Keys = new("", ""), Limit = 1 });
        return own == ConsensusStatus.Silent ? ConsensusStatus.NoQuorum : status;
    }

    public Task<ConsensusStatus> AcceptAsync(ObjectKey key, Proposal proposal, bool metDamage = false) => Begin(_prepare with
    {
        Step = ConsensusStep.Accept,
        Key = key,
        Ballot = proposal.Ballot,
        Proposal = proposal,
        Known = metDamage ? ConsensusReply.DamagedBallot : 0,
        CopyVersion = _peers.Replication.CopyOf(key.Bucket)?.Version ?? 0,
    }).Task;

    public Task<ConsensusStatus> ConfirmAsync(ObjectKey key) => Begin(Step(ConsensusStep.Confirm, key)).Task;

    /// <summary>
    /// The names and digests that a quorum holds of some keys of a partition, the own replica's first. Once the own replica is known to
    /// lack nothing, the others only confirm the term. A record that all pages have is chosen if its ballot is above <c>UnsureUpTo</c>.
    /// </summary>
    public async Task<(ConsensusStatus Status, List<RowPage> Pages, long UnsureUpTo)> ListAsync(ObjectKey head, PartitionPart wanted)
    {
        var request = Step(ConsensusStep.Page, head) with { Operation = new(RegisterAction.Page) { Partition = wanted } };
        var copies = Copies;
        if (_completeAtCopies == copies)
        {
            var (confirming, own) = (ConfirmAsync(head), await AskAsync(0, request));
            var status = own.Status == ConsensusStatus.Ok ? await confirming : ConsensusStatus.NoQuorum;
            if (status != ConsensusStatus.Ok) return (status, [], 0);
            if (copies == Copies) return (status, [own.Answer!.Page!], 0);
            copies = Copies;
        }

        var round = Begin(request);
        if (await round.Task is not ConsensusStatus.Ok and var failure) return (failure, [], 0);
        // A copy from repair is no vote. Only the other acceptors can tell that no half-accepted write would replace it.
        if (!_moves && round.HighestCopy > 0 && !HasLateAcceptor)
            await Waits.EndsWithinAsync(round.AllReplied, _peers.Options.ReplicaTimeout / 8, _peers.Time);
        var pages = round.Pages!.OfType<RowPage>().ToList();
        var unsureUpTo = _moves ? long.MaxValue : IsEverywhere(round.Yes) ? 0 : round.HighestCopy;
        if (unsureUpTo == 0 && pages[0].Checksum is { } sum && pages.TrueForAll(page => page.Checksum == sum)) _completeAtCopies = copies;
        return (ConsensusStatus.Ok, pages, unsureUpTo);
    }

    /// <summary>Completes phase 1 for a key. It compares ballots, never hashes.</summary>
    /// <param name="key">The key.</param>
    /// <param name="onlyReads">Whether the batch would leave a state as it is. Then it pays to learn that the state is stable.</param>
    public async ValueTask<Phase1Result> FindAsync(ObjectKey key, Func<Proposal?, bool> onlyReads)
    {
        var query = Step(ConsensusStep.Query, key);
        // Before the read: the scan relies on what the own replica held at its time.
        var (scan, confirmations) = (CurrentScan(), _range.Acceptor.Confirmations);
        var lacking = key.Bucket == _prepare.Key.Bucket ? scan.Lacking(key) : 0;
        var own = await AskAsync(0, query);
        if (scan != CurrentScan() || _range.Acceptor.Replica.InFlight.Contains(key)) lacking = 0;
        if (own.Status != ConsensusStatus.Ok && !own.IsDamaged())
            return new Phase1Result(own.Status == ConsensusStatus.Silent ? ConsensusStatus.NoQuorum : own.Status);
        if (Owns(own.Accepted)) return new Phase1Result(ConsensusStatus.Ok, own.Accepted, IsStable: true);
        if (own.Accepted is null && !own.IsDamaged())
        {
            if (IsEverywhere(lacking) || (_quorums.IsQuorum(lacking) && !onlyReads(null)))
                return new Phase1Result(ConsensusStatus.Ok, null, IsEverywhere(lacking));
            scan.Continue();
        }

        var round = Begin(query with { Known = own.Ballot });
        if (await round.Task is not ConsensusStatus.Ok and var failure) return new Phase1Result(failure);
        if (!_moves && round.Same == round.Yes && !HasLateAcceptor && onlyReads(own.Accepted))
            await Waits.EndsWithinAsync(round.AllReplied, _peers.Options.ReplicaTimeout / 2, _peers.Time);
        // A later state may have reached all replicas and been reaped between two answers. The earlier one would then pass for the last.
        if (round.IsMissingSomewhere && (own.Accepted ?? round.Highest) is not null && _range.Acceptor.Confirmations > confirmations + 1)
            return new Phase1Result(ConsensusStatus.Conflict);
        var highest = CasPaxos.Highest(own.Accepted, round.Highest);
        return new Phase1Result(ConsensusStatus.Ok, highest, IsEverywhere(round.Same), IsConfirmed: true)
        {
            MetDamage = round.Damaged != 0,
            IsLost = highest is null && BitOperations.PopCount((uint)round.Damaged) > BitOperations.PopCount((uint)round.Yes),
        };
    }

    /// <summary>A scan skips the keys that the own replica holds. So it starts again when that forgets one that others keep.</summary>
    private NameScan CurrentScan()
    {
        if (_scan is not null && _removals == _range.Acceptor.Removals) return _scan;
        _removals = _range.Acceptor.Removals;
        return _scan = new NameScan(
            _quorums, (acceptor, from) => AskAsync(acceptor, _prepare with { Step = ConsensusStep.List, Known = (long)from }), _range.Keys);
    }

    /// <summary>Never true while the range moves: a former replica may still hand over a half-accepted write.</summary>
    private bool IsEverywhere(int acceptors) => acceptors == _quorums.All && !_moves;

    private ConsensusRequest Step(ConsensusStep step, ObjectKey key) => _prepare with { Step = step, Key = key };

    /// <summary>The own acceptor is asked first, in this turn: see <see cref="AcceptorQuorums"/>.</summary>
    private Round Begin(ConsensusRequest request)
    {
        ConsensusMetrics.RoundBegan(request.Step);
        var round = new Round(this, _quorums, request);
        if (request.Step == ConsensusStep.Prepare) round.Count(0, ConsensusReply.Ok);
        for (var i = round.Yes == 0 ? 0 : 1; i < _quorums.Nodes.Length && !round.HasFailed; i++) Ask(round, i);
        return round;
    }

    private void Ask(Round round, int acceptor) =>
        _range.Links.Call(_quorums.Nodes[acceptor], round.Request, _peers.Options.ReplicaTimeout, message =>
        {
            var reply = ConsensusCalls.ReplyOf(message);
            if (round.Needs(reply)) _ = CountAsync(round, acceptor, reply);
        });

    private async Task CountAsync(Round round, int acceptor, ConsensusReply reply)
    {
        await _range.Turns;
        round.Count(acceptor, Note(acceptor, reply));
    }

    private async ValueTask<ConsensusReply> AskAsync(int acceptor, ConsensusRequest request) =>
        Note(acceptor, await _range.Links.CallAsync(_quorums.Nodes[acceptor], request, _peers.Options.ReplicaTimeout));

    /// <summary>Learns what a reply says of the bucket, the ring and later terms. Returns the reply that counts.</summary>
    private ConsensusReply Note(int acceptor, ConsensusReply reply)
    {
        if (reply.Copy is { } copy) _peers.Replication.Learn(new() { Copies = [copy] });
        if (reply.Status == ConsensusStatus.StaleRing && acceptor > 0) _ = _peers.Sync?.WithAsync(_quorums.Nodes[acceptor]);
        if (CasPaxos.TermOf(reply.Ballot) <= Ballot) return reply;
        // Repair may bring a record of a later term before its promise.
        (IsOver, Rival) = (true, Math.Max(Rival, reply.Ballot));
        return new ConsensusReply(ConsensusStatus.Conflict);
    }

    /// <summary>Counts the replies to one step. Its task completes when the quorum is met or lost.</summary>
    private sealed class Round(Term term, AcceptorQuorums quorums, ConsensusRequest request) : TaskCompletionSource<ConsensusStatus>
    {
        private int _no;
        private ConsensusStatus _reason = ConsensusStatus.NoQuorum;
        private TaskCompletionSource? _all;

        public ConsensusRequest Request => request;

        public int Yes { get; private set; }

        /// <summary>The acceptors that hold the ballot which the proposer knew.</summary>
        public int Same { get; private set; }

        /// <summary>The acceptors whose record is damaged. Once all others have answered, nobody knows more of the key.</summary>
        public int Damaged { get; private set; }

        public Proposal? Highest { get; private set; }

        /// <summary>For a page, by acceptor.</summary>
        public RowPage?[]? Pages { get; } = request.Step == ConsensusStep.Page ? new RowPage?[quorums.Nodes.Length] : null;

        /// <summary>For a page: up to this ballot, the records of some acceptor may be copies.</summary>
        public long HighestCopy { get; private set; }

        public bool IsMissingSomewhere { get; private set; }

        /// <summary>After a conflict, a retry is faster than a wait for the other acceptors.</summary>
        public bool HasFailed => _reason == ConsensusStatus.Conflict || (!quorums.IsQuorum(~_no) && _no != Damaged);

        public Task AllReplied => (Yes | _no) == quorums.All ? Task : (_all ??= new TaskCompletionSource()).Task;

        /// <summary>On any thread. A bare yes to a round that is decided changes nothing, and is not worth a turn.</summary>
        public bool Needs(ConsensusReply reply) =>
            !(Task.IsCompleted && reply.Status == ConsensusStatus.Ok && request.Step is ConsensusStep.Accept or ConsensusStep.Confirm);

        public void Count(int acceptor, ConsensusReply reply)
        {
            if (reply.Status == ConsensusStatus.Ok)
            {
                Yes |= 1 << acceptor;
                if (Pages is not null) (Pages[acceptor], HighestCopy) = (reply.Answer?.Page, Math.Max(HighestCopy, reply.Ballot));
                if (reply.Ballot == request.Known) Same |= 1 << acceptor;
                IsMissingSomewhere |= reply.Ballot == 0;
                Highest = CasPaxos.Highest(Highest, reply.Accepted);
            }
            else
            {
                _no |= 1 << acceptor;
                if (reply.IsDamaged()) Damaged |= 1 << acceptor;
                if (reply.Status < _reason) _reason = reply.Status;
            }
            if (quorums.IsQuorum(Yes) || (Yes | Damaged) == quorums.All) TrySetResult(ConsensusStatus.Ok);
            else if (HasFailed) Fail();
            if ((Yes | _no) == quorums.All) _all?.TrySetResult();
        }

        private void Fail()
        {
            // Before the proposer goes on: the own record of a proposal that was not chosen must not pass for the key's state.
            if (request.Step is ConsensusStep.Prepare or ConsensusStep.Accept) term.IsOver = true;
            TrySetResult(_reason);
        }
    }
}
