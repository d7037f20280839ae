using OrleansKv.Changes;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Changes;

internal enum KeyOutcome
{
    /// <summary>The page was full before this key.</summary>
    Later,

    /// <summary>A replica that is needed did not answer, or did not take the state.</summary>
    Failed,

    /// <summary>The reader has this state already.</summary>
    Duplicate,

    /// <summary>The state is on a quorum.</summary>
    Settled,

    /// <summary>The key's range has no quorum. The state is what the other nodes hold.</summary>
    Provisional,

    /// <summary>The key's range has no quorum, and nothing can be said of the key.</summary>
    Unknown,
}

/// <summary>What the nodes hold of one stored key, while a page is made.</summary>
internal sealed class KeyState(ObjectKey key, int range, RingSnapshot ring, int n)
{
    public ObjectKey Key => key;

    public WantedKey Wanted { get; } = new(key.Key, range, ring.VersionOf(range));

    public ImmutableArray<string> Homes { get; } = [.. ring.LayoutOf(range).ReadList.Take(n).Where(node => !ring.IsRemoved(node))];

    public int Majority { get; } = QuorumArithmetic.Majority(Math.Min(n, ring.LayoutOf(range).ReadList.Length));

    /// <summary>The nodes that have named the key. They may be fallbacks.</summary>
    public List<string> Sources { get; init; } = [];

    public List<(string Node, HeldState Held)> Answers { get; } = [];

    /// <summary>The join of the answers.</summary>
    public VersionSet Set { get; set; } = VersionSet.Empty;

    public KeyOutcome Outcome { get; set; }

    /// <summary>What the reader gets; null for nothing. The cells of a CRDT share one.</summary>
    public FeedItem? Item { get; set; }

    public IEnumerable<(string Node, HeldState Held)> AtHome => Answers.Where(answer => Homes.Contains(answer.Node));

    /// <summary>Replicas that are being refilled do not count, unless all have answered: then nobody knows more.</summary>
    public bool HasQuorum => Voters.Count() >= Majority || Homes.All(HasAnswered);

    /// <summary>Whether a quorum has accepted the register's highest ballot, so that consensus need not be asked.</summary>
    public bool IsChosen =>
        Set.IsRegister() && Learner.IsChosen(Votes, Learner.QuorumOf(n, ring.LayoutOf(range).ReadList.Length), ring.Moves(range));

    /// <summary>
    /// A copy counts only if all home replicas have the record and none contests it. Every proposer is one of them, so then none has
    /// missed the record.
    /// </summary>
    private int Votes
    {
        get
        {
            var ballot = RegisterRecords.BallotOf(Set);
            var holders = Voters.Where(held => RegisterRecords.BallotOf(held.Reply.Set ?? VersionSet.Empty) == ballot).ToList();
            var isEverywhere = holders.Count(static held => held.Vote != VoteKind.Contested) == Homes.Length;
            return isEverywhere ? holders.Count : holders.Count(static held => held.Vote == VoteKind.Accepted);
        }
    }

    private IEnumerable<HeldState> Voters => AtHome.Select(static answer => answer.Held)
        .Where(held => held.Reply is { Status: not ReadStatus.Corrupt, IsUnsure: false } && held.Reply.CompleteUpTo >= Homes.Length);

    public bool HasAnswered(string node) => Answers.Exists(answer => answer.Node == node);

    /// <summary>The same key, to be read again.</summary>
    public KeyState Anew() => new(key, range, ring, n) { Sources = [.. Sources] };
}
