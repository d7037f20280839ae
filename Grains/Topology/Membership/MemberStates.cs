namespace OrleansKv.Topology.Membership;

/// <summary>What this node believes of the others: for whoever runs on the node and has to decide whom to wait for. Reads take no lock.</summary>
/// <remarks>A belief comes from gossip. Whether a call has an address to go to is <see cref="ActiveNodes"/>' matter.</remarks>
internal interface IMemberStates
{
    /// <summary>All members as of the last gossip round.</summary>
    MemberSnapshot Current { get; }

    /// <summary>True unless the node is suspected or down. True, too, of a node that nothing is known of.</summary>
    bool IsReachable(string node);

    /// <summary>Completes when the status of some member has changed after a snapshot, at once when it has already.</summary>
    /// <param name="version">The <see cref="MemberSnapshot.Version"/> of the snapshot.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>A later snapshot.</returns>
    /// <exception cref="OperationCanceledException">The token was cancelled first.</exception>
    Task<MemberSnapshot> ChangedAsync(long version, CancellationToken cancellationToken);
}

/// <summary>All members as a node sees them at one moment.</summary>
internal sealed class MemberSnapshot
{
    private readonly Dictionary<string, MemberState> _byNode;

    internal MemberSnapshot(long version, DateTimeOffset at, ImmutableArray<MemberState> members)
    {
        (Version, At, Members) = (version, at, members);
        _byNode = members.ToDictionary(static member => member.Record.Node, StringComparer.Ordinal);
    }

    /// <summary>Grows with each change of a member's status.</summary>
    public long Version { get; }

    /// <summary>The moment: ages count back from it.</summary>
    public DateTimeOffset At { get; }

    /// <summary>The members; none before the node has begun to gossip.</summary>
    public ImmutableArray<MemberState> Members { get; }

    /// <summary>A member; null when nothing is known of it.</summary>
    public MemberState? Find(string node) => _byNode.GetValueOrDefault(node);

    /// <summary>What the node tells others of its beliefs: see <see cref="NodeReport.Opinions"/>.</summary>
    public ImmutableArray<MemberOpinion> Opinions() =>
    [
        .. Members.Where(member => Members.Length <= NodeReport.MaxOpinions || member.Status != MemberStatus.Alive)
            .Select(static member => new MemberOpinion(member.Record.Node, member.Status))
            .OrderBy(static opinion => opinion.Node, StringComparer.Ordinal).Take(NodeReport.MaxOpinions),
    ];
}

/// <summary>A member as a node sees it.</summary>
/// <param name="Record">What is known of it.</param>
/// <param name="Status">The record's status, or <see cref="MemberStatus.Suspect"/> where the seeing node suspects it.</param>
/// <param name="Phi">How unlikely its silence is; 0 for the seeing node itself.</param>
/// <param name="StatusAge">How long it has had this status.</param>
/// <param name="HeartbeatAge">How long ago its last heartbeat was heard of; where none was, since the seeing node started.</param>
/// <param name="SuspectedBy">The live members whose suspicion of this incarnation counts, in the order of their names.</param>
internal sealed record MemberState(
    MemberRecord Record,
    MemberStatus Status,
    double Phi,
    TimeSpan StatusAge,
    TimeSpan HeartbeatAge,
    ImmutableArray<string> SuspectedBy);

/// <summary>Hands what the node's <see cref="GossipGrain"/> believes to the rest of the silo.</summary>
internal sealed class MemberStates : IMemberStates
{
    private volatile MemberSnapshot _current = new(0, default, []);
    private volatile TaskCompletionSource _changed = NewChange();

    public MemberSnapshot Current => _current;

    public bool IsReachable(string node) => _current.Find(node) is not { Status: not MemberStatus.Alive };

    public async Task<MemberSnapshot> ChangedAsync(long version, CancellationToken cancellationToken)
    {
        // In this order: a change in between completes the task that was taken before it.
        for (var changed = _changed.Task; _current.Version <= version; changed = _changed.Task) await changed.WaitAsync(cancellationToken);
        return _current;
    }

    /// <summary>Makes a newer view the current one. For the gossip grain alone.</summary>
    public void Publish(DateTimeOffset at, ImmutableArray<MemberState> members)
    {
        var last = _current;
        var isChanged = members.Length != last.Members.Length || members.Any(member => last.Find(member.Record.Node)?.Status != member.Status);
        _current = new MemberSnapshot(last.Version + (isChanged ? 1 : 0), at, members);
        if (isChanged) Interlocked.Exchange(ref _changed, NewChange()).SetResult();
    }

    private static TaskCompletionSource NewChange() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
