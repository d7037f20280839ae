using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Health;

/// <summary>
/// Tells all nodes that this one leaves its roles to others, or takes them back. It needs no disk. Gossip carries the same news, for nodes
/// that miss the call. Used in the turns of one grain.
/// </summary>
internal sealed class RoleHandover(Peers peers, ILogger logger)
{
    /// <summary>A node answers when its writes no longer depend on this one, which takes up to 2 seconds.</summary>
    private static readonly TimeSpan LongestAnswer = TimeSpan.FromSeconds(4);

    private NodeCondition? _told;
    private NodeCondition? _wanted;

    /// <summary>Until all have confirmed, some may go by one condition and others by the one before.</summary>
    private bool _isUnconfirmed;
    private Task<bool> _telling = Task.FromResult(true);

    /// <summary>Makes a state known. True once each node that answers goes by it. After false, the next call tries again.</summary>
    public Task<bool> SetAsync(Ailment cause, (TimeSpan Measured, TimeSpan Usual) figures, bool isDrained)
    {
        var (causeBefore, wasDrained) = (_wanted?.Cause ?? Ailment.None, _wanted?.IsDrained == true);
        if (cause != causeBefore && cause == Ailment.None) logger.Well(peers.Node);
        else if (cause != causeBefore)
            logger.Sick(peers.Node, HealthMetrics.NameOf(cause), Rounded(figures.Measured), Rounded(figures.Usual));
        if (isDrained && !wasDrained) logger.Drained(peers.Node);
        if (wasDrained && !isDrained) logger.Undrained(peers.Node);
        if (cause != causeBefore || isDrained != wasDrained)
        {
            _wanted = cause == Ailment.None && !isDrained ? null : new(
                cause, isDrained, _wanted?.Since ?? peers.Time.GetUtcNow(), figures.Measured, figures.Usual, _wanted?.Handover ?? 0);
        }

        var hasLocalWrites = cause == Ailment.Far && peers.LocalWrites.AreRecent;
        if (_wanted is not null) _wanted = _wanted with { HasLocalWrites = hasLocalWrites };
        peers.LocalWrites.AreKnown &= hasLocalWrites;
        // The node has minted all the same, as a last resort. That write is over, so the others can stop asking it again.
        if (_wanted is { Handover: > 0 } && peers.Tenure.SinceMint > 3 * peers.Options.ReplicaTimeout)
            _wanted = _wanted with { Handover = peers.Tenure.BeginNext() };
        if (_telling.IsCompleted) _telling = TellAsync();
        return _telling;

        static double Rounded(TimeSpan latency) => Math.Round(latency.TotalMilliseconds, 1);
    }

    private async Task<bool> TellAsync()
    {
        while (_isUnconfirmed || _told != _wanted)
        {
            var condition = _wanted;
            // The node may have missed writes meanwhile.
            if (condition is null) peers.Tenure.BeginNext();
            (_isUnconfirmed, peers.Tenure.IsKnownToAll) = (true, false);
            if (!await TellAllAsync(condition)) return false;
            (_told, _isUnconfirmed, peers.Tenure.IsKnownToAll) = (condition, false, condition is null);
            peers.LocalWrites.AreKnown = condition?.HasLocalWrites == true && _wanted?.HasLocalWrites == true;
            // No write is under way here now. From the next tenure on this node asks for each mint lock, so nobody else needs to ask it.
            if (condition is { Handover: 0 } && _wanted is { Handover: 0 })
                _wanted = _wanted with { Handover = peers.Tenure.BeginNext() };
        }

        return true;
    }

    private async Task<bool> TellAllAsync(NodeCondition? condition)
    {
        var record = await peers.Grains.GetGrain<IGossipNewsGrain>(peers.Node).TellAsync(condition);
        var nodes = peers.Nodes.Names.Where(node => peers.HasGossiped(node) && peers.StandingOf(node) < Standing.Silent).ToList();
        var answers = await peers.AskAllAsync(
            nodes, (ICheckupGrain node) => node.HearAsync(record), LongestAnswer,
            (node, failure) => logger.CheckupFailed(node, failure.Reason()));
        return answers.Count == nodes.Count;
    }
}
