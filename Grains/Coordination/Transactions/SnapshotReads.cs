// Reads several keys at one moment, without locks and without their proposers. It is a double collect (Afek et al., 1993) of the votes that
// a quorum read asks for, with one message for each node and pass. These invariants hold:
//
// 1. There is one moment at which each asked acceptor held what it has answered. Each node is asked twice, and the first pass ends before
//    the second begins. If only one other node is needed, that looks twice itself, between this node's two looks.
// 2. Those answers prove each key's state to be the chosen one: see Learner.Proves. A majority is enough for a record that is known to be a
//    vote. A key without a record, or with one that may be a copy, takes all its replicas.
// 3. A staged write counts only if this node knew of its commit before the read began, and no state has another. So the read has all the
//    writes of each transaction that had committed by that moment.
// 4. For a staging transaction, a majority of one locked key's acceptors has promised no later term than its last, at that moment. A
//    recovery begins a later term at each key before it commits, so the transaction still has all its locks.
// 5. The read changes nothing, and gives up on anything else. Its caller then asks the proposers.

using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Ring;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>A transaction that takes a snapshot while it holds other keys.</summary>
/// <param name="Written">
/// The time of its writes, in Unix milliseconds. A later range delete would take those, so it must see nothing that may follow one.
/// </param>
/// <param name="LastTerm">Null unless it is staging.</param>
/// <param name="Locked">One of the keys that it holds.</param>
internal sealed record SnapshotWriter(long Written, long? LastTerm, DataTarget Locked);

/// <summary>Runs the reads of transactions at the acceptors. Safe on any thread.</summary>
internal sealed class SnapshotReads(Peers peers, ConsensusCalls links, LearnerReads learner, OwnCommits commits)
{
    /// <summary>Room for records beyond that for the answers: commands may read a small part of a value.</summary>
    private const long SpareBytes = 1 << 20;

    /// <summary>After a majority was too little, so many snapshots ask all replicas. One that has restarted knows fewer votes.</summary>
    private const int WideReads = 16;

    private uint _turn;

    /// <summary>Kept without a lock: of two reads at once, one may not be counted.</summary>
    private int _wideReadsLeft;

    /// <summary>A node that is late is not waited for long. The proposers ask all replicas, and take the fastest.</summary>
    private TimeSpan Patience => Waits.Whole(peers.Options.ReplicaTimeout / 4);

    /// <summary>Whether a snapshot can run these steps.</summary>
    public bool Takes(ImmutableArray<RegisterOperation> steps) => steps.All(step => !step.Writes() && learner.MayLearn(step));

    /// <summary>One result for each key; null if the proposers must answer.</summary>
    public async ValueTask<RegisterResult[]?> TryReadAsync(
        DataTarget[] targets, ImmutableArray<KeySteps> keys, long maxBytes, SnapshotWriter? writer = null)
    {
        var began = peers.Time.GetTimestamp();
        var locked = writer?.LastTerm is null ? null : writer.Locked;
        if (await BeginAsync(targets, locked, maxBytes + SpareBytes) is not { } snapshot) return null;
        var others = snapshot.Nodes.FindAll(node => node != snapshot.Own);
        foreach (var (node, votes) in others.Zip(await AskAsync(others, node => node.Call(snapshot.ShareOfRoom, others.Count == 1))))
            if (!node.Take(votes)) return null;
        if (writer?.LastTerm is { } lastTerm && !HasPromisedAtMost(snapshot.Keys[^1], lastTerm)) return null;
        if (ResultsOf(snapshot, targets, keys, maxBytes, writer?.Written ?? long.MaxValue) is not { } results) return null;

        var again = others.Count > 1 ? others : [];
        var asking = AskAsync(again, static node => ConsensusCalls.BallotsOf(node.Call(0, isAtomic: false)));
        var own = await AskOwnAsync(ConsensusCalls.BallotsOf(snapshot.Own.Call(0, isAtomic: false)));
        var isUnchanged = Learner.AreUnchanged(snapshot.Own.Votes, own)
            && again.Zip(await asking).All(static each => Learner.AreUnchanged(each.First.Votes, each.Second));
        // Between two answers that are far apart, an acceptor could lose its disk and be rebuilt without its vote.
        return isUnchanged && peers.Time.GetElapsedTime(began) < peers.Options.ReplicaTimeout ? results : null;
    }

    /// <summary>A majority was asked.</summary>
    private static bool HasPromisedAtMost(AskedKey key, long term) =>
        key.Answers.TrueForAll(answer => answer.Node.Votes[answer.Place].Term is > 0 and var promised && promised <= term);

    /// <summary>Reads this node's votes, and picks the others for each key. Null if it is known by then that the read would fail.</summary>
    /// <remarks><paramref name="locked"/>: a further key, of which only the term is asked.</remarks>
    private async ValueTask<Snapshot?> BeginAsync(DataTarget[] read, DataTarget? locked, long room)
    {
        DataTarget[] targets = locked is null ? read : [.. read, locked];
        var (table, turn, isWide) = (peers.Replicas, Interlocked.Increment(ref _turn), _wideReadsLeft > 0);
        if (isWide) _wideReadsLeft--;
        var snapshot = new Snapshot(peers.Node, targets.Length, room) { LatestCommit = commits.Latest };
        var homesOf = new ImmutableArray<ReplicaReference>[targets.Length];
        var reads = new ConsensusRequest[targets.Length];
        foreach (var (i, (key, bucket, _, _)) in targets.Index())
        {
            var range = KeySpace.RangeOf(key.Bucket, key.Key, table.Ring.KeyRanges);
            // Only the proposer knows what a trim has taken.
            if (table.Ring.Moves(range) || bucket.PartitionBy is not null) return null;
            homesOf[i] = table.HomeReplicas(range, bucket.N);
            var step = i < read.Length ? ConsensusStep.Learn : ConsensusStep.Confirm;
            reads[i] = new ConsensusRequest(step, range, table.Ring.VersionOf(range), bucket.N, key);
            snapshot.Keys[i] = new(homesOf[i].Length);
            if (!peers.SparesOwnDisk && homesOf[i].Any(home => home.Node == peers.Node)) snapshot.Ask(peers.Node, i, reads[i]);
        }

        if (!snapshot.Own.Take(await AskOwnAsync(snapshot.Own.Call(room, isAtomic: false)))) return null;
        var choices = new Choices(peers, learner, turn);
        foreach (var (i, key) in snapshot.Keys.Index())
        {
            var own = key.Answers is [var (node, place)] ? node.Votes[place] : (KeyVote?)null;
            if (StoredIntents.IntentOf(commits.Apply(own?.Accepted, snapshot.LatestCommit)) is { Staged: not null }) return null;
            var isMajorityEnough = i == read.Length || (own?.Standing == VoteStanding.Vote && !isWide);
            var count = isMajorityEnough ? Learner.QuorumOf(reads[i].N, key.Homes) : key.Homes;
            // The first one sends the value.
            var ballotOnly = reads[i] with { Known = long.MaxValue };
            foreach (var home in choices.Of(homesOf[i], count))
                if (home.Node != peers.Node) snapshot.Ask(home.Node, i, key.Answers is [] ? reads[i] : ballotOnly);
            if (key.Answers.Count < Learner.QuorumOf(reads[i].N, key.Homes)) return null;
        }

        return snapshot;
    }

    private RegisterResult[]? ResultsOf(Snapshot snapshot, DataTarget[] targets, ImmutableArray<KeySteps> keys, long room, long written)
    {
        var results = new RegisterResult[targets.Length];
        var answers = new KeyVote[BucketRules.MaxN];
        foreach (var (i, key) in snapshot.Keys.Take(targets.Length).Index())
        {
            foreach (var (at, (node, place)) in key.Answers.Index()) answers[at] = node.Votes[place];
            var given = answers.AsSpan(0, key.Answers.Count);
            var chosen = answers[0].Accepted;
            if (!Learner.Proves(given, answers[0].Ballot, targets[i].Bucket.N, key.Homes))
            {
                if (given.Length < key.Homes && given[0].Ballot == given[^1].Ballot) _wideReadsLeft = WideReads;
                return null;
            }

            if (key.Answers[0].Node != snapshot.Own && !LearnerReads.IsSound(chosen)) return null;
            chosen = commits.Apply(chosen, snapshot.LatestCommit);
            if (chosen?.Written.UnixMilliseconds > written || peers.Deletions.CutoffOf(targets[i].Key) >= written) return null;
            var read = new RegisterOperation(RegisterAction.Read) { Part = new(keys[i].Steps, Math.Max(0, room)) };
            if (learner.ResultOf(targets[i].Key, chosen, read) is not { Answer: { } answer } result) return null;
            (results[i], room) = (result, room - answer.Bytes());
        }

        return results;
    }

    private async ValueTask<ImmutableArray<KeyVote>> AskOwnAsync(VotesCall call)
    {
        var collecting = links.CollectAsync(call, isSent: false).AsTask();
        return await Waits.EndsWithinAsync(collecting, Patience, peers.Time) ? await collecting : default;
    }

    private Task<ImmutableArray<KeyVote>[]> AskAsync(List<AskedNode> nodes, Func<AskedNode, VotesCall> callOf) =>
        Task.WhenAll(nodes.Select(async node =>
        {
            ConsensusMetrics.RoundBegan(ConsensusStep.Learn);
            var reply = await peers.Links.To(node.Name).CallAsync(callOf(node), Patience);
            if (reply is not VotesDone) peers.CallsTo(node.Name).NoteLate(peers.Time);
            return (reply as VotesDone)?.Votes ?? default;
        }));

    /// <summary>Picks replicas so that a snapshot's keys need few nodes. Ranges with the same replicas get the same ones.</summary>
    private sealed class Choices(Peers peers, LearnerReads learner, uint turn)
    {
        private static readonly Comparer<ReplicaReference> ByName =
            Comparer<ReplicaReference>.Create(static (left, right) => string.CompareOrdinal(left.Node, right.Node));

        private readonly List<(ImmutableArray<ReplicaReference> Homes, int Count, ImmutableArray<ReplicaReference> Chosen)> _made = [];

        public ImmutableArray<ReplicaReference> Of(ImmutableArray<ReplicaReference> homes, int count)
        {
            foreach (var made in _made)
                if (made.Count == count && AreSameNodes(made.Homes, homes)) return made.Chosen;
            var prompt = homes.RemoveAll(home => learner.IsLateOrDown(home) || !peers.IsReachable(home.Node)).Sort(ByName);
            var chosen = NearestReplicas.Choose(peers, prompt, Math.Min(count, prompt.Length), turn);
            if (_made.Count < BucketRules.MaxN) _made.Add((homes, count, chosen));
            return chosen;
        }

        private static bool AreSameNodes(ImmutableArray<ReplicaReference> left, ImmutableArray<ReplicaReference> right)
        {
            var shared = 0;
            foreach (var one in left)
                foreach (var other in right) shared += one.Node == other.Node ? 1 : 0;
            return shared == left.Length && shared == right.Length;
        }
    }

    /// <summary>The questions and answers of one snapshot.</summary>
    private sealed class Snapshot(string self, int keys, long room)
    {
        public long LatestCommit { get; init; }

        public List<AskedNode> Nodes { get; } = [new(self)];

        public AskedNode Own => Nodes[0];

        public AskedKey[] Keys { get; } = new AskedKey[keys];

        public long ShareOfRoom => room / Math.Max(1, Nodes.Count - 1);

        public void Ask(string name, int key, ConsensusRequest read)
        {
            if (Nodes.Find(each => each.Name == name) is not { } node) Nodes.Add(node = new(name));
            Keys[key].Answers.Add((node, node.Reads.Count));
            node.Reads.Add(read);
        }
    }

    private sealed record AskedKey(int Homes)
    {
        /// <summary>Where each asked replica's vote is.</summary>
        public List<(AskedNode Node, int Place)> Answers { get; } = [];
    }

    private sealed class AskedNode(string name)
    {
        public string Name => name;

        public List<ConsensusRequest> Reads { get; } = [];

        public ImmutableArray<KeyVote> Votes { get; private set; }

        public VotesCall Call(long room, bool isAtomic) => new([.. Reads], room, isAtomic);

        /// <summary>False if the node has not answered for each key.</summary>
        public bool Take(ImmutableArray<KeyVote> votes) => !(Votes = votes).IsDefault && votes.Length == Reads.Count;
    }
}
