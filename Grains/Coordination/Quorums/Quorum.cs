namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// Counts the answers of the replicas that one request asks. It is decided when enough have answered, or when all have answered or failed.
/// So a quorum that is out of reach still waits for the rest, and its error says what each replica did. An answer that comes after its
/// replica has timed out does not count. While a key range moves, a write needs a joint quorum with two sides: the home replicas that serve
/// reads, and those to or from which the range moves. Other requests have only the first side. Used in the turns of one grain activation.
/// </summary>
internal sealed class Quorum
{
    private readonly List<(string Node, bool IsOfFirst, bool IsOfSecond, ReplicaStatus Status, string? Detail)> _outcomes;
    // Made only when somebody waits: replicas on the own machine have mostly answered by then.
    private TaskCompletionSource<bool>? _decided;
    private TaskCompletionSource? _settled;
    private readonly ReplicaTable _table;
    private readonly NeededReplicas _first;
    private readonly NeededReplicas _second;
    private int _gotOfFirst;
    private int _gotOfSecond;
    private int _hedged;
    private int _open;

    /// <param name="table">The replicas of the ring that the request uses.</param>
    /// <param name="needed">How many home replicas must answer.</param>
    /// <param name="homes">The home replicas that serve reads.</param>
    /// <param name="others">The second side: the replicas to or from which the key range moves. Empty if there is none.</param>
    /// <param name="ofOthers">How many of those must answer, if that differs.</param>
    public Quorum(
        ReplicaTable table, NeededReplicas needed, ImmutableArray<ReplicaReference> homes, ImmutableArray<ReplicaReference> others,
        NeededReplicas? ofOthers = null)
    {
        _table = table;
        _first = needed.Among(homes, table);
        if (!others.IsEmpty) _second = (ofOthers ?? needed).Among(others, table);
        Homes = others.IsEmpty ? homes : [.. homes, .. others.ExceptBy(homes.Select(static home => home.Node), static home => home.Node)];
        _outcomes = new(Homes.Length + 1);
        for (var i = 0; i < Homes.Length; i++)
        {
            var node = Homes[i].Node;
            var isOfFirst = i < homes.Length && _first.Counts(node, table);
            _outcomes.Add((node, isOfFirst, IsAmong(others, node) && _second.Counts(node, table), ReplicaStatus.NotAsked, null));
        }

        _open = Homes.Length;
    }

    /// <summary>All home replicas that are asked; their places are the first.</summary>
    public ImmutableArray<ReplicaReference> Homes { get; }

    /// <summary>How many must answer. In a joint quorum, this is of the side that has too few answers.</summary>
    public int Needed => IsSecondShort ? _second.Count : _first.Count;

    /// <summary>How many have answered, on the same side as <see cref="Needed"/>.</summary>
    public int Got => IsSecondShort ? _gotOfSecond : _gotOfFirst;

    /// <summary>True when enough have answered.</summary>
    public bool IsMet => _gotOfFirst >= _first.Count && _gotOfSecond >= _second.Count;

    /// <summary>True when only replicas in the coordinator's zone count, on one side at least.</summary>
    public bool IsLocal => _first.IsLocal || _second.IsLocal;

    /// <summary>
    /// If true, answers of fallbacks and of <see cref="Lagging"/> replicas do not decide the quorum while a home replica that is up to date
    /// may still answer. They may lack versions that it has.
    /// </summary>
    public bool WaitsForHomes { get; init; }

    /// <summary>A bit for each home replica that was lately away. Its hints may not have been delivered yet.</summary>
    public uint Lagging { get; init; }

    /// <summary>A replica that must have answered or failed before the quorum is decided, even if enough others have answered.</summary>
    public int? Awaited { get; set; }

    /// <summary>Completes, with true, when the quorum <see cref="IsDecided"/>. <see cref="IsMet"/> says how.</summary>
    public Task<bool> Decided => IsDecided ? Task.FromResult(true) : (_decided ??= new TaskCompletionSource<bool>()).Task;

    /// <summary>True when the quorum is met and waits for nobody, or when every replica has answered or failed.</summary>
    public bool IsDecided => _open == 0 || (IsMet && !IsAwaitedOpen && (!WaitsForHomes || !MayAHomeKnowMore()));

    private bool IsAwaitedOpen => Awaited is { } replica && IsOpen(replica);

    private bool IsSecondShort => _gotOfFirst >= _first.Count && _gotOfSecond < _second.Count;

    /// <summary>Completes when every replica has answered or failed.</summary>
    public Task Settled => _open == 0 ? Task.CompletedTask : (_settled ??= new TaskCompletionSource()).Task;

    /// <summary>True while the open replicas, and <paramref name="more"/> others, could still make up the quorum.</summary>
    public bool IsWithinReach(int more = 0)
    {
        var (first, second) = (_gotOfFirst + more, _gotOfSecond + more);
        for (var i = 0; i < _outcomes.Count; i++)
        {
            if (!IsOpen(i)) continue;
            if (_outcomes[i].IsOfFirst) first++;
            if (_outcomes[i].IsOfSecond) second++;
        }

        return first >= _first.Count && second >= _second.Count;
    }

    /// <summary>The node of a replica.</summary>
    public string NodeOf(int replica) => _outcomes[replica].Node;

    /// <summary>True when an answer of the replica counts.</summary>
    public bool Counts(int replica) => _outcomes[replica].IsOfFirst || _outcomes[replica].IsOfSecond;

    /// <summary>True while the replica has neither answered nor failed.</summary>
    public bool IsOpen(int replica) => _outcomes[replica].Status is ReplicaStatus.NotAsked or ReplicaStatus.Pending;

    /// <summary>True when the replica has acknowledged or answered.</summary>
    public bool HasSucceeded(int replica) => _outcomes[replica].Status == ReplicaStatus.Ok;

    /// <summary>The node whose answer came last while somebody waited for the decision.</summary>
    public string? LastAwaited { get; private set; }

    /// <summary>Adds a fallback, and returns its place.</summary>
    /// <param name="fallback">The fallback.</param>
    /// <param name="replaced">The replica that it stands in for. It counts on the same sides, if its zone allows that.</param>
    public int Add(ReplicaReference fallback, int replaced)
    {
        if (Invariants.AreOn) AssertUncounted(fallback.Node);
        var isOfFirst = _outcomes[replaced].IsOfFirst && _first.Counts(fallback.Node, _table);
        var isOfSecond = _outcomes[replaced].IsOfSecond && _second.Counts(fallback.Node, _table);
        _outcomes.Add((fallback.Node, isOfFirst, isOfSecond, ReplicaStatus.NotAsked, null));
        _open++;
        return _outcomes.Count - 1;
    }

    public void Asked(int replica) => _outcomes[replica] = _outcomes[replica] with { Status = ReplicaStatus.Pending };

    /// <summary>Counts a replica that has acknowledged or answered.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="isHedge">True for a fallback that was asked because a home replica is slow. It counts as that replica.</param>
    public void Succeeded(int replica, bool isHedge = false)
    {
        if (!IsOpen(replica)) return;
        if (isHedge && Counts(replica)) _hedged++;
        if (_outcomes[replica].IsOfFirst) _gotOfFirst++;
        if (_outcomes[replica].IsOfSecond) _gotOfSecond++;
        Close(replica, ReplicaStatus.Ok, null);
    }

    /// <summary>Ends the wait for a replica that has failed, or whose answer does not count.</summary>
    public void Close(int replica, ReplicaStatus status, string? detail)
    {
        if (!IsOpen(replica)) return;
        _outcomes[replica] = _outcomes[replica] with { Status = status, Detail = detail };
        if (status != ReplicaStatus.Ok) CoordinationMetrics.ReplicaFailed(status);
        _open--;
        if (_decided is { Task.IsCompleted: false }) LastAwaited = _outcomes[replica].Node;
        if (IsDecided) _decided?.TrySetResult(true);
        if (_open == 0) _settled?.TrySetResult();
    }

    /// <summary>Notes a failed call. Clients see the reason, so it is cut before the stack trace that Orleans adds.</summary>
    public void Failed(int replica, Exception exception) =>
        Close(
            replica,
            exception is TimeoutException ? ReplicaStatus.TimedOut : ReplicaStatus.Failed,
            exception.Reason());

    /// <summary>
    /// Waits until every replica has answered or failed. At the timeout, the open ones fail, and <paramref name="replace"/> may ask a
    /// fallback for each. Fallbacks that are added during the wait have their own timeout.
    /// </summary>
    public async Task SettleAsync(TimeSpan timeout, TimeProvider time, Action<int>? replace = null)
    {
        var asked = _outcomes.Count;
        if (_open > 0) await Settled.WaitAsync(timeout, time).ConfigureAwait(Turns.InTurn);
        for (var i = 0; i < asked; i++)
        {
            if (!IsOpen(i)) continue;
            replace?.Invoke(i);
            Close(i, ReplicaStatus.TimedOut, null);
        }

        if (_open > 0) await Settled;
    }

    /// <summary>The error for a quorum that was not met, with the outcome of each replica.</summary>
    public RequestError Failure(string detail, KvErrorCode code = KvErrorCode.QuorumNotMet) =>
        new(code, IsLocal ? $"{detail} Only replicas in the zone '{_table.Zone}' count." : detail, Needed, Got, Outcomes());

    public ImmutableArray<ReplicaOutcome> Outcomes() =>
        [.. _outcomes.Select(static outcome => new ReplicaOutcome(outcome.Node, outcome.Status, outcome.Detail))];

    public static bool IsAmong(ImmutableArray<ReplicaReference> replicas, string node)
    {
        foreach (var replica in replicas)
            if (replica.Node == node) return true;
        return false;
    }

    private void AssertUncounted(string node) =>
        Invariants.Assert(!_outcomes.Exists(each => each.Node == node), "No node has two places in a quorum.");

    private bool MayAHomeKnowMore()
    {
        var (answered, open, firmAnswered, firmOpen) = (0, 0, 0, 0);
        for (var i = 0; i < Homes.Length; i++)
        {
            var (hasAnswered, isOpen) = (HasSucceeded(i) ? 1 : 0, IsOpen(i) ? 1 : 0);
            (answered, open) = (answered + hasAnswered, open + isOpen);
            if (Counts(i) && (Lagging >> i & 1) == 0) (firmAnswered, firmOpen) = (firmAnswered + hasAnswered, firmOpen + isOpen);
        }

        return firmOpen > 0 ? firmAnswered + _hedged < _first.Count : open > 0 && answered == 0;
    }
}
