using System.Runtime.InteropServices;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis.Commands.Scripts;

namespace OrleansKv.Coordination.Consensus;

/// <summary>A replica's acceptor, and its proposer for each linearizable bucket. To be made in one of the replica's turns.</summary>
internal sealed record RangeConsensus(
    Acceptor Acceptor, IHeldKeys Keys, Peers Peers, ConsensusCalls Links, AnswerPages Pages, ScriptThreads Scripts)
{
    private readonly Dictionary<string, Proposer> _proposers = new(StringComparer.Ordinal);

    public Turns Turns { get; } = new();

    /// <summary>For the replica's turns.</summary>
    public ValueTask<ConsensusReply> ServeAsync(ConsensusRequest request) =>
        request.Step == ConsensusStep.Propose ? new(ProposerOf(request.Key.Bucket).ProposeAsync(request)) : Acceptor.VoteAsync(request);

    private Proposer ProposerOf(string bucket) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_proposers, bucket, out _) ??= new Proposer(
            this, Pages, new Random((int)Links.NextRandom()));
}
