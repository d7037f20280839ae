using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Batches;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;

namespace OrleansKv.Consensus;

/// <summary>Carries the requests and replies of consensus, to other nodes and to this node's replicas. Safe on any thread.</summary>
internal sealed class NodeLinks(Peers peers, ReadyWork work, Random random, ILogger<NodeLinks> logger)
{
    private readonly ConcurrentDictionary<string, NodeLink> _links = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<int, RangeConsensus> _ranges = new();
    private readonly Lock _lock = new();
    private Random? _random;

    public void Add(int range, RangeConsensus consensus) => _ranges[range] = consensus;

    public long NextRandom()
    {
        lock (_lock) return (_random ??= new Random(random.Next())).NextInt64(long.MaxValue / 2);
    }

    public bool IsUp(string node) => node == peers.Node || LinkTo(node).IsUp();

    /// <summary>Never fails: trouble is a status.</summary>
    public ValueTask<ConsensusReply> CallAsync(string node, ConsensusRequest request, TimeSpan wait)
    {
        if (node != peers.Node) return new(LinkTo(node).CallAsync(request, wait));
        var serving = ServeAsync(request);
        return serving.IsCompleted ? serving : WaitAsync(serving.AsTask(), wait);
    }

    public void Receive(ConsensusBatch batch)
    {
        var link = LinkTo(batch.From);
        foreach (var (id, request, reply) in batch.Messages)
        {
            if (request is null) link.Complete(id, reply!);
            else _ = ReplyAsync(id, request);
        }

        async Task ReplyAsync(long id, ConsensusRequest request) => link.Post(new Envelope(id, null, await ServeAsync(request)));
    }

    private async ValueTask<ConsensusReply> WaitAsync(Task<ConsensusReply> serving, TimeSpan wait) =>
        await Waits.EndsWithinAsync(serving, wait, peers.Time) ? await serving : NodeLink.Silent;

    private async ValueTask<ConsensusReply> ServeAsync(ConsensusRequest request)
    {
        try
        {
            // Any call activates the replica.
            if (!_ranges.ContainsKey(request.Range))
                await peers.Grains.Replica<IKeyRangeGrain>(request.Range, peers.Node).CompareBatchAsync(new CallBatch([]));
            return await _ranges[request.Range].ServeAsync(request);
        }
        catch (Exception exception)
        {
            logger.StepFailed(request.Step, request.Range, exception.Reason());
            // Only a proposer may have done something that its caller must allow for.
            return request.Step == ConsensusStep.Propose ? NodeLink.Silent : new ConsensusReply(ConsensusStatus.StoreFailed);
        }
    }

    /// <summary>Ids start at random, so that a reply to an earlier process of this node matches no request.</summary>
    private NodeLink LinkTo(string node) =>
        _links.TryGetValue(node, out var link) ? link : _links.GetOrAdd(node, new NodeLink(node, NextRandom(), peers, work, logger));
}
