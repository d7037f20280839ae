using System.Collections.Concurrent;
using OrleansKv.Admission.Memory;
using OrleansKv.Changes;
using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Carries the requests and replies of consensus, to other nodes and to this node's replicas. Safe on any thread.</summary>
internal sealed class ConsensusCalls(Peers peers, NodeLinks links, ILogger<ConsensusCalls> logger)
{
    private static readonly ConsensusReply Silent = new(ConsensusStatus.Silent), Down = new(ConsensusStatus.Down);

    private readonly ConcurrentDictionary<int, RangeConsensus> _ranges = new();

    /// <summary>The operations at this node's proposers.</summary>
    public WorkUnderWay Proposals { get; } = new(int.MaxValue, long.MaxValue);

    public void Add(int range, RangeConsensus consensus) => _ranges[range] = consensus;

    public long NextRandom() => links.NextRandom();

    public bool IsUp(string node) => links.To(node).IsUp();

    /// <summary>Never fails: trouble is a status.</summary>
    public Task<ConsensusReply> CallAsync(string node, ConsensusRequest request, TimeSpan wait)
    {
        var done = new TaskCompletionSource<ConsensusReply>();
        var entrusted = request.Step == ConsensusStep.Propose ? peers.CallsTo(node).Entrusted : null;
        entrusted?.Begin(0);
        Call(node, request, wait, reply =>
        {
            entrusted?.End();
            done.SetResult(ReplyOf(reply));
        });
        return done.Task;
    }

    /// <summary>The same with a callback, as in <see cref="NodeLink.Call"/>. An await would take a turn for each reply.</summary>
    public void Call(string node, ConsensusRequest request, TimeSpan wait, Action<LinkMessage> onReply)
    {
        var link = links.To(node);
        if (link.IsUp()) link.Call(request, wait, onReply);
        else onReply(Down);
    }

    public static ConsensusReply ReplyOf(LinkMessage message) => message as ConsensusReply ?? Silent;

    /// <summary>This node's answer to its own quorum read; null where that takes a call.</summary>
    public ConsensusReply? TryLearn(ConsensusRequest request) =>
        _ranges.TryGetValue(request.Range, out var range) ? range.Acceptor.TryLearn(request, isSent: false) : null;

    /// <summary>This node's votes on several keys; the default if it cannot give one of them.</summary>
    /// <remarks><paramref name="isSent"/>: whether they go to another node.</remarks>
    public async ValueTask<ImmutableArray<KeyVote>> CollectAsync(VotesCall call, bool isSent)
    {
        var (votes, room) = (ImmutableArray.CreateBuilder<KeyVote>(call.Reads.Length), call.MaxBytes);
        foreach (var read in call.Reads)
        {
            try
            {
                if (!_ranges.TryGetValue(read.Range, out var range) || await range.ShowAsync(read, isSent) is not { } vote) return default;
                if ((room -= vote.Accepted?.Bytes() ?? 0) < 0) return default;
                votes.Add(vote);
            }
            catch (IOException exception)
            {
                logger.StepFailed(read.Step, read.Range, exception.Reason());
                return default;
            }
        }

        var all = votes.MoveToImmutable();
        return !call.IsAtomic || all.Length == 1 || Learner.AreUnchanged(all, await CollectAsync(BallotsOf(call), isSent)) ? all : default;
    }

    /// <summary>The same question, without the records.</summary>
    public static VotesCall BallotsOf(VotesCall call) => new(
        ImmutableArray.CreateRange(call.Reads, static read => read.Known == long.MaxValue ? read : read with { Known = long.MaxValue }),
        MaxBytes: 0, IsAtomic: false);

    /// <inheritdoc cref="RangeConsensus.JudgeAsync"/>
    public ValueTask<VoteKind> JudgeAsync(int range, ObjectKey key, long ballot) => _ranges[range].JudgeAsync(key, ballot);

    /// <summary>Takes a step in the replica's turns, and replies from there. Most quorum reads need no turn.</summary>
    public async Task ServeAsync(NodeLink caller, long id, ConsensusRequest request)
    {
        var isProposal = request.Step == ConsensusStep.Propose;
        if (isProposal) Proposals.Begin(0);
        ConsensusReply reply;
        try
        {
            if (!_ranges.TryGetValue(request.Range, out var range))
            {
                await peers.OpenOwnAsync(request.Range);
                range = _ranges[request.Range];
            }

            if (request.Step == ConsensusStep.Learn && range.Acceptor.TryLearn(request, isSent: true) is { } vote)
            {
                caller.Post(id, vote);
                return;
            }

            await range.Turns;
            // A proposer that was away may not know that the bucket has become a read-only copy.
            var isBehind = request.Step == ConsensusStep.Accept
                && request.CopyVersion < peers.Replication.CopyOf(request.Key.Bucket)?.Version;
            reply = isBehind ? new ConsensusReply(ConsensusStatus.Conflict) : await range.ServeAsync(request);
            if (isBehind || request.Step == ConsensusStep.Prepare)
                reply = reply with { Copy = peers.Replication.CopyOf(request.Key.Bucket) };
        }
        catch (Exception exception)
        {
            logger.StepFailed(request.Step, request.Range, exception.Reason());
            // Only a proposer may have done something that its caller must allow for.
            reply = isProposal ? Silent : new ConsensusReply(ConsensusStatus.StoreFailed);
        }
        caller.Post(id, reply);
        if (isProposal) Proposals.End();
    }
}
