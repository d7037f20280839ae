// A linearizable read without the proposer, as in RMWPaxos (Skrzypczak et al., 2020). The coordinator is a learner: it asks a majority of
// the key's acceptors what they have voted for. These invariants hold:
//
// 1. A state is returned only if each acceptor of a majority holds it at the same ballot, as a vote (see Acceptor). So it is chosen. Any
//    state that was chosen before the read began is on one of them, so no later one is.
// 2. The read changes nothing. It fences no half-accepted write, which may therefore still take effect.
// 3. Everything else goes to the proposer: answers that differ, fail or are late, a range that moves, a value that has ended or is
//    about to, and a staged write, unless this node has answered its commit.
// 4. So does a key without a record. Reaping removes an expired value without consensus, and a proposer may still continue from it.
// 5. So do the keys of a partitioned bucket. The head of their partition may have trimmed them.
// 6. So does a command on a large collection, unless this node's cache has all the pages that it reads.

using System.Collections.Concurrent;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Runs the reads of clients in linearizable buckets. Safe on any thread.</summary>
internal sealed class LearnerReads(Peers peers, ConsensusCalls links, Registers registers, OwnCommits commits, PageCache pages)
{
    /// <summary>With so many more failed rounds than successful ones, only one read in so many tries a round.</summary>
    internal const int MaxMisses = 16;

    /// <summary>For commands such as SRANDMEMBER. There are as many as were ever used at once.</summary>
    private readonly ConcurrentQueue<Random> _randoms = new();
    private readonly HitRate _rounds = new(missCost: 1, MaxMisses);
    private uint _reads;

    public async Task<RegisterResult> RunAsync(DataTarget target, RegisterOperation read)
    {
        var (table, turn, latest) = (peers.Replicas, Interlocked.Increment(ref _reads), commits.Latest);
        var range = target.RangeIn(table.Ring);
        var isWorthTrying = target.Bucket.PartitionBy is null && (_rounds.IsGood || turn % MaxMisses == 0);
        if (isWorthTrying && MayLearn(read) && !table.Ring.Moves(range) && Begin(target, table, range, turn) is { } round)
        {
            var result = await round.Task is { } chosen ? ResultOf(target.Key, commits.Apply(chosen, latest), read) : null;
            _rounds.Note(isHit: result is not null);
            if (result is { } learned) return learned;
        }

        return await registers.RunAsync(target, read);
    }

    /// <summary>
    /// WATCH has no commands. What it remembers of a missing key depends on the proposer's ballots, and scripts run on its threads.
    /// </summary>
    public bool MayLearn(RegisterOperation read) =>
        read.Commands is null or { Commands.IsEmpty: false, Watched: null } && Register.EffortOf(read) is null
        && peers.Level >= FeatureLevel.PeerProof && peers.Clocks?.IsChecked != false;

    public static bool IsSound(Proposal? sent) => sent is null || (ValueChecksum.Verify(sent.Content) && ValueChecksum.Verify(sent.Notes));

    /// <summary>Null if it is known without a message that the round would fail.</summary>
    private Round? Begin(DataTarget target, ReplicaTable table, int range, uint turn)
    {
        var homes = table.HomeReplicas(range, target.Bucket.N);
        var quorum = Learner.QuorumOf(target.Bucket.N, homes.Length);
        var prompt = homes.RemoveAll(IsLateOrDown);
        // The reads that still try after many misses must take the replicas in turn too.
        var asked = NearestReplicas.Choose(peers, prompt.Length >= quorum ? prompt : homes, quorum, turn + (turn / MaxMisses));
        foreach (var home in asked)
            if (!peers.IsReachable(home.Node) || !links.IsUp(home.Node)) return null;
        var request = new ConsensusRequest(ConsensusStep.Learn, range, table.Ring.VersionOf(range), target.Bucket.N, target.Key);
        var own = asked[0].Node == peers.Node ? links.TryLearn(request) : null;
        if (own is { Status: not ConsensusStatus.Ok }) return null;
        ConsensusMetrics.RoundBegan(ConsensusStep.Learn);
        var round = new Round(asked.Length);
        if (own is null) Ask(asked[0], request, round, target.Deadline);
        else round.Count(own);
        // The first one sends the value.
        for (var i = 1; i < asked.Length; i++) Ask(asked[i], request with { Known = long.MaxValue }, round, target.Deadline);
        return round;
    }

    /// <summary>Gossip takes seconds to notice a dead or frozen node.</summary>
    public Predicate<ReplicaReference> IsLateOrDown => field ??= home =>
        home.Calls.WasLate(peers.Time) || !links.IsUp(home.Node) || peers.StandingOf(home.Node).IsLate();

    /// <summary>A replica that is slower than usual is not waited for. The proposer asks all, and takes the fastest.</summary>
    private void Ask(ReplicaReference home, ConsensusRequest request, Round round, DateTimeOffset deadline)
    {
        var patience = Waits.Patience(peers, home, isLarge: false) ?? peers.Options.HedgeAfterAtLeast;
        var (most, began) = (Waits.Half(peers, deadline), peers.Time.GetTimestamp());
        links.Call(home.Node, request, patience < most ? patience : most, message =>
        {
            var (took, reply) = (peers.Time.GetElapsedTime(began), ConsensusCalls.ReplyOf(message));
            if (reply.Status == ConsensusStatus.Silent) home.Calls.NoteLate(peers.Time);
            // A failure comes at once, and would make a dead node pass for the fastest.
            if (reply.Status is not (ConsensusStatus.Silent or ConsensusStatus.Down) || took >= patience)
                home.Calls.Latency(isLarge: false).Record(took);
            // Between two answers that are far apart, the first acceptor could lose its disk and be rebuilt without its vote.
            round.Count(IsSound(reply.Accepted) && took < peers.Options.ReplicaTimeout ? reply : ConsensusReply.NoVote);
        });
    }

    /// <summary>Runs a read on a chosen state, which is null for a key without a record. Null if the proposer must answer.</summary>
    public RegisterResult? ResultOf(ObjectKey key, Proposal? chosen, RegisterOperation read)
    {
        if (read is { Commands: null, Part: null }) return ResultOf(key, chosen, read, commands: default);
        if (!_randoms.TryDequeue(out var random)) random = new Random((int)links.NextRandom());
        var result = ResultOf(key, chosen, read, new CommandContext(Now: 0, peers.Options.MaxValueBytes, IsResp3: false, random));
        _randoms.Enqueue(random);
        return result;
    }

    private RegisterResult? ResultOf(ObjectKey key, Proposal? chosen, RegisterOperation read, CommandContext commands)
    {
        var now = peers.Time.GetUtcNow();
        var register = new Register(chosen, floor: 0, peers.Deletions.CutoffOf(key)) { CommandContext = commands };
        // The proposer's clock decides when a value expires, and may be ahead of this one.
        var soon = now + peers.Options.ReplicaTimeout;
        if (register.HolderAgainst(read, soon) is not null) return null;
        register.Expire(soon);
        if (register.IsPaged) register.Pages = pages.SourceOf(key);
        RegisterAnswer answer;
        try
        {
            answer = register.Apply(read, paged: null, revision: 0, now.ToUnixTimeMilliseconds());
        }
        catch (PagesNeededException)
        {
            return null;
        }

        return register.Changes == 0 && answer.Kind is AnswerKind.Done or AnswerKind.Missing or AnswerKind.NeedsRoom
            ? new(null, answer, DateTimeOffset.FromUnixTimeMilliseconds(now.ToUnixTimeMilliseconds()))
            : null;
    }

    /// <summary>Completes with the state that all asked acceptors have voted for; with null as soon as one has not.</summary>
    private sealed class Round(int asked) : TaskCompletionSource<Proposal?>
    {
        private long _ballot;
        private int _left = asked;
        private Proposal? _accepted;

        public void Count(ConsensusReply reply)
        {
            var first = Interlocked.CompareExchange(ref _ballot, reply.Ballot, 0);
            if (reply.Status != ConsensusStatus.Ok || (first != 0 && first != reply.Ballot))
            {
                TrySetResult(null);
                return;
            }

            if (reply.Accepted is { } accepted) _accepted = accepted;
            if (Interlocked.Decrement(ref _left) == 0) TrySetResult(_accepted);
        }
    }
}
