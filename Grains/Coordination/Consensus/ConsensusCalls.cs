using System.Collections.Concurrent;
using OrleansKv.Configuration;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;

namespace OrleansKv.Consensus;

/// <summary>Carries the requests and replies of consensus, to other nodes and to this node's replicas. Safe on any thread.</summary>
internal sealed class ConsensusCalls(Peers peers, NodeLinks links, ILogger<ConsensusCalls> logger)
{
    private static readonly ConsensusReply Silent = new(ConsensusStatus.Silent), Down = new(ConsensusStatus.Down);

    private readonly ConcurrentDictionary<int, RangeConsensus> _ranges = new();

    /// <summary>By node, the generation of the silo that has resigned, and when the node was last seen away.</summary>
    private readonly ConcurrentDictionary<string, (int Generation, long AwayAt)> _resigned = new(StringComparer.Ordinal);

    /// <summary>The operations at this node's proposers.</summary>
    public WorkUnderWay Proposals { get; } = new(int.MaxValue, long.MaxValue);

    public void Add(int range, RangeConsensus consensus) => _ranges[range] = consensus;

    public long NextRandom() => links.NextRandom();

    public bool IsUp(string node) => node == peers.Node || links.To(node).IsUp();

    public ConsensusReply NoteResigned(LinkSender silo)
    {
        _resigned[silo.Node] = (silo.Generation, peers.Time.GetTimestamp());
        return ConsensusReply.Ok;
    }

    /// <summary>Until the node's next silo has been up for a while. One that starts under load falls behind, and then seems down.</summary>
    public bool HasResigned(string node)
    {
        if (!_resigned.TryGetValue(node, out var known)) return false;
        if (known.Generation == peers.Nodes.AddressOf(node)?.Generation || !IsUp(node))
        {
            _resigned.TryUpdate(node, known with { AwayAt = peers.Time.GetTimestamp() }, known);
            return true;
        }
        return peers.Time.GetElapsedTime(known.AwayAt) < 3 * peers.Options.ReplicaTimeout || !_resigned.TryRemove(new(node, known));
    }

    /// <summary>Never fails: trouble is a status.</summary>
    public ValueTask<ConsensusReply> CallAsync(string node, ConsensusRequest request, TimeSpan wait)
    {
        if (node != peers.Node) return SendAsync(links.To(node), request, wait);
        var serving = ServeAsync(request);
        return serving.IsCompleted ? serving : WaitAsync(serving.AsTask(), wait);
    }

    private static async ValueTask<ConsensusReply> SendAsync(NodeLink link, ConsensusRequest request, TimeSpan wait) =>
        link.IsUp() ? await link.CallAsync(request, wait) as ConsensusReply ?? Silent : Down;

    private async ValueTask<ConsensusReply> WaitAsync(Task<ConsensusReply> serving, TimeSpan wait) =>
        await Waits.EndsWithinAsync(serving, wait, peers.Time) ? await serving : Silent;

    public async ValueTask<ConsensusReply> ServeAsync(ConsensusRequest request)
    {
        if (request.Step == ConsensusStep.Propose) Proposals.Begin(0);
        try
        {
            await peers.OpenOwnAsync(request.Range);
            return await _ranges[request.Range].ServeAsync(request);
        }
        catch (Exception exception)
        {
            logger.StepFailed(request.Step, request.Range, exception.Reason());
            // Only a proposer may have done something that its caller must allow for.
            return request.Step == ConsensusStep.Propose ? Silent : new ConsensusReply(ConsensusStatus.StoreFailed);
        }
        finally
        {
            if (request.Step == ConsensusStep.Propose) Proposals.End();
        }
    }
}
