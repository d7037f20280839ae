namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// The replicas that refused one try of a request because they have another ring or catalog. This node exchanges those with all at once,
/// so that a silent one does not hold up the others. Runs in the turns of one activation.
/// </summary>
/// <param name="peers">The nodes to call.</param>
/// <param name="range">The request's key range.</param>
/// <param name="version">The range's version that was sent to the replicas.</param>
/// <param name="deadline">The request's deadline.</param>
internal sealed class RingRefusals(Peers peers, int range, long version, DateTimeOffset deadline)
{
    private readonly List<Task<bool>> _exchanges = [];

    /// <summary>Completes with false when an exchange is added, so that a request that already waits takes that one in too.</summary>
    private TaskCompletionSource<bool>? _added;

    /// <summary>Starts an exchange of rings with the node of a replica that refused.</summary>
    public void Add(string node)
    {
        _exchanges.Add(ExchangeAsync(node));
        _added?.TrySetResult(false);
    }

    /// <summary>
    /// True when a retry is worthwhile: an exchange has succeeded, or this node has a newer version of the range. False when all
    /// exchanges have failed or used up their time.
    /// </summary>
    public async Task<bool> IsRingLearnedAsync()
    {
        // The ring also comes by gossip, and a node uses it before its store has saved it. So a failed exchange alone proves nothing.
        while (peers.Replicas.Ring.VersionOf(range) == version)
        {
            if (_exchanges.Count == 0) return false;
            _added = new TaskCompletionSource<bool>();
            var ended = await Task.WhenAny(_exchanges.Append(_added.Task));
            if (await ended) return true;
            _exchanges.Remove(ended);
        }

        return true;
    }

    /// <summary>An exchange that takes too long for this request goes on, for later ones.</summary>
    private async Task<bool> ExchangeAsync(string node) =>
        peers.Sync?.WithAsync(node) is { } exchange
        && await Waits.EndsWithinAsync(exchange, Waits.Replica(peers, deadline), peers.Time) && await exchange;
}
