// A linearizable read without the proposer, as in RMWPaxos (Skrzypczak et al., 2020). The coordinator is a learner: it asks a majority of
// the key's acceptors what they have voted for. These invariants hold:
//
// 1. A state is returned only if each acceptor of a majority holds it at the same ballot, as a vote (see Acceptor). So it is chosen. Any
//    state that was chosen before the read began is on one of them, so no later one is.
// 2. A key is missing if each of them lacks it. A key is reaped only after its end is chosen, so it was missing at some moment of the read.
// 3. The read changes nothing. It fences no half-accepted write, which may therefore still take effect.
// 4. Everything else goes to the proposer: answers that differ, fail or are late, a range that moves, an intent in the way, and a value
//    that has ended or is about to.

using OrleansKv.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis.Commands;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Runs the reads of clients in linearizable buckets. Safe on any thread.</summary>
internal sealed class LearnerReads(Peers peers, ConsensusCalls links, Registers registers, Random random)
{
    /// <summary>With so many more failed rounds than successful ones, only one read in so many tries a round.</summary>
    internal const int MaxMisses = 16;

    private readonly CommandContext _commands = new(Now: 0, peers.Options.MaxValueBytes, IsResp3: false, random);
    private uint _reads;

    /// <summary>Kept without a lock: of two reads at once, one may not be counted.</summary>
    private int _misses;

    public async Task<RegisterResult> RunAsync(DataTarget target, RegisterOperation read)
    {
        var (table, turn) = (peers.Replicas, Interlocked.Increment(ref _reads));
        var range = KeySpace.RangeOf(target.Key.Bucket, target.Key.Key, table.Ring.KeyRanges);
        if (MayLearn(read, turn) && !table.Ring.Moves(range) && Begin(target, table, range, turn) is { } round)
        {
            var isChosen = await round.Task;
            var result = isChosen ? ResultOf(target.Key, round.Accepted, read) : null;
            _misses = Math.Clamp(_misses + (result is null ? 1 : -1), 0, MaxMisses);
            if (result is { } learned) return learned;
        }

        return await registers.RunAsync(target, read);
    }

    /// <summary>
    /// WATCH has no commands. What it remembers of a missing key depends on the proposer's ballots, and scripts run on its threads.
    /// </summary>
    private bool MayLearn(RegisterOperation read, uint turn) =>
        read.Commands is null or { Commands.IsEmpty: false, Watched: null } && Register.EffortOf(read) is null
        && peers.Level >= FeatureLevel.PeerProof && peers.Clocks?.IsChecked != false
        && (_misses < MaxMisses || turn % MaxMisses == 0);

    /// <summary>Null if it is known without a message that the round would fail.</summary>
    private Round? Begin(DataTarget target, ReplicaTable table, int range, uint turn)
    {
        var homes = table.HomeReplicas(range, target.Bucket.N);
        var asked = NearestReplicas.Choose(peers, homes, Learner.QuorumOf(target.Bucket.N, homes.Length), turn);
        foreach (var home in asked)
            if (!peers.IsReachable(home.Node)) return null;
        var request = new ConsensusRequest(ConsensusStep.Learn, range, table.Ring.VersionOf(range), target.Bucket.N, target.Key);
        var own = asked[0].Node == peers.Node ? links.TryLearn(request, isSent: false) : null;
        if (own is { Status: not ConsensusStatus.Ok }) return null;
        ConsensusMetrics.RoundBegan(ConsensusStep.Learn);
        var round = new Round(asked.Length);
        if (own is null) Ask(asked[0], request, round, target.Deadline);
        else round.Count(own);
        // The first one sends the value.
        for (var i = 1; i < asked.Length; i++) Ask(asked[i], request with { Known = long.MaxValue }, round, target.Deadline);
        return round;
    }

    /// <summary>A replica that is slower than usual is not waited for. The proposer asks all, and takes the fastest.</summary>
    private void Ask(ReplicaReference home, ConsensusRequest request, Round round, DateTimeOffset deadline)
    {
        var patience = Waits.Patience(peers, home, isLarge: false) ?? peers.Options.HedgeAfterAtLeast;
        var (most, began) = (Waits.Half(peers, deadline), peers.Time.GetTimestamp());
        links.Call(home.Node, request, patience < most ? patience : most, message =>
        {
            var (took, reply) = (peers.Time.GetElapsedTime(began), ConsensusCalls.ReplyOf(message));
            home.Calls.Latency(isLarge: false).Record(took);
            var isSound = reply.Accepted is not { } sent || (ValueChecksum.Verify(sent.Content) && ValueChecksum.Verify(sent.Notes));
            // Between two answers that are far apart, the first acceptor could lose its disk and be rebuilt without its vote.
            round.Count(isSound && took < peers.Options.ReplicaTimeout ? reply : ConsensusReply.NoVote);
        });
    }

    /// <summary>Null if the proposer must answer.</summary>
    private RegisterResult? ResultOf(ObjectKey key, Proposal? chosen, RegisterOperation read)
    {
        var now = peers.Time.GetUtcNow();
        var register = new Register(chosen, floor: 0, peers.Deletions.CutoffOf(key)) { CommandContext = _commands };
        // The proposer's clock decides when a value expires, and may be ahead of this one.
        var soon = now + peers.Options.ReplicaTimeout;
        if (register.HolderAgainst(read, soon) is not null) return null;
        register.Expire(soon);
        var answer = register.Apply(read, paged: null, revision: 0, now.ToUnixTimeMilliseconds());
        return register.Changes == 0 && answer.Kind is AnswerKind.Done or AnswerKind.Missing or AnswerKind.NeedsRoom
            ? new(null, answer, DateTimeOffset.FromUnixTimeMilliseconds(now.ToUnixTimeMilliseconds()))
            : null;
    }

    /// <summary>Completes with true if all asked acceptors have voted for one ballot, or all lack the key.</summary>
    private sealed class Round(int asked) : TaskCompletionSource<bool>
    {
        private const long NoneYet = -1;

        private long _ballot = NoneYet;
        private int _left = asked;

        public Proposal? Accepted { get; private set; }

        public void Count(ConsensusReply reply)
        {
            var first = Interlocked.CompareExchange(ref _ballot, reply.Ballot, NoneYet);
            if (reply.Status != ConsensusStatus.Ok || (first != NoneYet && first != reply.Ballot))
            {
                TrySetResult(false);
                return;
            }

            if (reply.Accepted is { } accepted) Accepted = accepted;
            if (Interlocked.Decrement(ref _left) == 0) TrySetResult(true);
        }
    }
}
