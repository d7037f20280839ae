using System.Runtime.InteropServices;
using OrleansKv.Coordination;
using OrleansKv.Listing;

namespace OrleansKv.Consensus;

/// <summary>A replica's acceptor, and its proposer for each linearizable bucket. To be made in one of the replica's turns.</summary>
internal sealed record RangeConsensus(
    Acceptor Acceptor, Func<string, ValueTask<OrderedNames?>> NamesOf, Peers Peers, ConsensusCalls Links, AnswerPages Pages)
{
    private readonly Turns _turns = new();
    private readonly Dictionary<string, Proposer> _proposers = new(StringComparer.Ordinal);

    /// <summary>It may be called on any thread.</summary>
    public async ValueTask<ConsensusReply> ServeAsync(ConsensusRequest request)
    {
        await _turns;
        if (request.Step == ConsensusStep.Propose) return await ProposerOf(request.Key.Bucket).ProposeAsync(request);
        var vote = await Acceptor.VoteAsync(request);
        return request.Step == ConsensusStep.Prepare ? vote with { Copy = Peers.Replication.CopyOf(request.Key.Bucket) } : vote;
    }

    private Proposer ProposerOf(string bucket) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_proposers, bucket, out _) ??= new Proposer(
            this, Pages, new Random((int)Links.NextRandom()));
}
