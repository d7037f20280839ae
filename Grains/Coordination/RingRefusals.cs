namespace OrleansKv.Coordination;

/// <summary>
/// The replicas that refused one try of a request because they have another ring. This node exchanges rings with all of them at once, so
/// that a silent one does not hold up the others. Runs in the turns of one activation.
/// </summary>
/// <param name="services">What coordinators share.</param>
/// <param name="range">The request's key range.</param>
/// <param name="version">The range's version that was sent to the replicas.</param>
/// <param name="deadline">The request's deadline.</param>
internal sealed class RingRefusals(CoordinatorServices services, int range, long version, DateTimeOffset deadline)
{
    private int _running;
    private bool _hasSucceeded;

    /// <summary>Wakes the request when any exchange ends, also one that began while the request was waiting.</summary>
    private TaskCompletionSource? _ended;

    /// <summary>Starts an exchange of rings with the node of a replica that refused.</summary>
    public void Add(string node) => _ = ExchangeAsync(node);

    /// <summary>
    /// True when a retry is worthwhile: an exchange has succeeded, or this node has a newer version of the range. False when all
    /// exchanges have failed or used up their time.
    /// </summary>
    public async Task<bool> IsRingLearnedAsync()
    {
        // The ring also comes by gossip, and a node uses it before its store has saved it. So a failed exchange alone proves nothing.
        while (!_hasSucceeded && services.Replicas.Ring.VersionOf(range) == version)
        {
            if (_running == 0) return false;
            _ended = new TaskCompletionSource();
            await _ended.Task;
        }

        return true;
    }

    /// <summary>An exchange that takes too long for this request goes on, for later ones. It does not throw.</summary>
    private async Task ExchangeAsync(string node)
    {
        if (services.Sync?.WithAsync(node) is not { } exchange) return;
        _running++;
        if (await Waits.EndsWithinAsync(exchange, Waits.Replica(services, deadline), services.Time) && await exchange) _hasSucceeded = true;
        _running--;
        _ended?.TrySetResult();
    }
}
