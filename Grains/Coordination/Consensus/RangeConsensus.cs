using System.Runtime.InteropServices;
using OrleansKv.Changes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis.Commands.Scripts;

namespace OrleansKv.Coordination.Consensus;

/// <summary>A replica's acceptor, and its proposer for each linearizable bucket. To be made in one of the replica's turns.</summary>
internal sealed record RangeConsensus(
    Acceptor Acceptor, IHeldKeys Keys, Peers Peers, ConsensusCalls Links, AnswerPages Pages, ScriptThreads Scripts, PageCache Cache,
    ILogger Logger)
{
    private readonly Dictionary<string, Proposer> _proposers = new(StringComparer.Ordinal);

    public Turns Turns { get; } = new();

    /// <summary>For a proposer that must ask about a transaction. It keeps no state, so each range may have its own.</summary>
    public Registers Registers => field ??= new(Peers, Links);

    /// <summary>For the replica's turns.</summary>
    public ValueTask<ConsensusReply> ServeAsync(ConsensusRequest request) =>
        request.Step == ConsensusStep.Propose ? new(ProposerOf(request.Key.Bucket).ProposeAsync(request)) : Acceptor.VoteAsync(request);

    /// <summary>Judges a record that was read before this call. On any thread.</summary>
    public async ValueTask<VoteKind> JudgeAsync(ObjectKey key, long ballot)
    {
        if (Acceptor.IsVote(key.Bucket, ballot)) return VoteKind.Accepted;
        await Turns;
        // The own accept of a round that has failed may still be on its way to the disk.
        if (_proposers.GetValueOrDefault(key.Bucket)?.HasRound(key.Key) == true || Acceptor.Replica.InFlight.Contains(key))
            return VoteKind.Contested;
        // A round may have ended since the read. A proposer's own acceptor has all that it has proposed.
        var held = Acceptor.Replica.Reads.FindBallot(key)
            ?? RegisterRecords.BallotOf(await Acceptor.Replica.ReadRegisterAsync(key) ?? VersionSet.Empty);
        return held == ballot ? VoteKind.MayBeCopy : VoteKind.Contested;
    }

    /// <summary>This replica's answer for one key of a snapshot; null if it has none. On any thread.</summary>
    public ValueTask<KeyVote?> ShowAsync(ConsensusRequest read, bool isSent)
    {
        var term = Acceptor.TermOf(read.Key.Bucket);
        if (read.Step == ConsensusStep.Confirm) return new(Acceptor.Abstain(read) is null ? new KeyVote(0, VoteStanding.Held, term) : null);
        return Acceptor.TryLearn(read, isSent) is { Status: ConsensusStatus.Ok } vote
            ? new(new KeyVote(vote.Ballot, VoteStanding.Vote, term, Accepted: vote.Accepted))
            : ShowInTurnAsync(read, isSent);
    }

    private async ValueTask<KeyVote?> ShowInTurnAsync(ConsensusRequest read, bool isSent)
    {
        await Turns;
        var (bucket, term) = (read.Key.Bucket, Acceptor.TermOf(read.Key.Bucket));
        var wasIdle = IsIdleProposer();
        if (await Acceptor.ShowAsync(read, isSent) is not { Status: ConsensusStatus.Ok } held) return null;
        var standing = Acceptor.IsVote(bucket, held.Ballot) ? VoteStanding.Vote
            : wasIdle && IsIdleProposer() ? VoteStanding.HeldByProposer
            : VoteStanding.Held;
        return new KeyVote(held.Ballot, standing, term, held.Ballot == 0 ? Acceptor.FloorOf(bucket) : 0, held.Accepted);

        bool IsIdleProposer() => _proposers.GetValueOrDefault(bucket)?.IsIdleIn(term, read) == true;
    }

    private Proposer ProposerOf(string bucket) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_proposers, bucket, out _) ??= new Proposer(
            this, Pages, new Random((int)Links.NextRandom()));
}
