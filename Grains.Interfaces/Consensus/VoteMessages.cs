namespace OrleansKv.Consensus;

/// <summary>Asks a node's acceptors for their votes on several keys. Sent only from feature level 3 on.</summary>
/// <param name="Reads">A <see cref="ConsensusStep.Learn"/> for each key. A <see cref="ConsensusStep.Confirm"/> gets only the term.</param>
/// <param name="MaxBytes">Room for the records.</param>
/// <param name="IsAtomic">Whether the node must have held all those votes at one moment.</param>
[GenerateSerializer, Immutable, Alias("kv.VotesCall")]
internal sealed record VotesCall(
    [property: Id(0)] ImmutableArray<ConsensusRequest> Reads, [property: Id(1)] long MaxBytes, [property: Id(2)] bool IsAtomic)
    : LinkMessage
{
    public override long Bytes() => Reads.Aggregate(0L, static (sum, read) => sum + read.Key.Key.Length);
}

/// <summary>One vote for each key, or none at all if the node cannot give one of them.</summary>
[GenerateSerializer, Immutable, Alias("kv.VotesDone")]
internal sealed record VotesDone([property: Id(0)] ImmutableArray<KeyVote> Votes) : LinkMessage
{
    public override long Bytes() => Votes.Aggregate(0L, static (sum, vote) => sum + (vote.Accepted?.Bytes() ?? 0));
}

/// <summary>What an acceptor holds of a key.</summary>
/// <param name="Ballot">That of its record; 0 for none.</param>
/// <param name="Standing">What the record proves.</param>
/// <param name="Term">The term that the acceptor has durably promised; 0 while that is not known.</param>
/// <param name="Floor">Without a record: the highest ballot that the range has forgotten.</param>
/// <param name="Accepted">The record, if it was asked for.</param>
[GenerateSerializer, Immutable, Alias("kv.KeyVote")]
internal readonly record struct KeyVote(
    [property: Id(0)] long Ballot,
    [property: Id(1)] VoteStanding Standing,
    [property: Id(2)] long Term,
    [property: Id(3)] long Floor = 0,
    [property: Id(4)] Proposal? Accepted = null);

[GenerateSerializer, Alias("kv.VoteStanding")]
internal enum VoteStanding
{
    /// <summary>The record is known to be a vote.</summary>
    Vote,

    /// <summary>There is no record, or it may be a copy.</summary>
    Held,

    /// <summary>The same, at the proposer of the promised term, which has no round for the key.</summary>
    HeldByProposer,
}
