using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Reads;

/// <summary>The fallback that is asked beside a slow home replica.</summary>
internal sealed partial class QuorumRead
{
    /// <summary>
    /// The one fallback that is asked because a home replica is slow (Dean and Barroso, "The Tail at Scale"); -1 for none. The home replica
    /// may answer yet, so what the fallback says counts only when it has something: else two that never got a write would make a quorum
    /// beside the one that has it. When a home replica is given up after all, the fallback takes its place like any other.
    /// </summary>
    private int _hedge = -1;

    /// <summary>The same one, also once it has taken a place: with its answer, no other home replica is waited for.</summary>
    private int _hedged = -1;
    private bool _isHedgeEmpty;

    /// <summary>
    /// Asks one fallback more, if the quorum is not met when a home replica has taken longer than 99 % of its node's last answers did, and
    /// hedges are within
    /// their share. In a strict quorum there is nobody to ask: all home replicas have been. Returns how much of the replicas' time has
    /// passed.
    /// </summary>
    private async ValueTask<TimeSpan> HedgeAsync()
    {
        _reader.Hedges.Earn();
        var waited = TimeSpan.Zero;
        // A quorum that is met, and merely waits for a home replica, needs no other fallback.
        while (!Quorum.IsMet && FindFirstSlow(out var patience) is >= 0 and var slow)
        {
            if (patience > waited)
            {
                if (await Waits.EndsWithinAsync(Quorum.Settled, patience - waited, _peers.Time)) return patience;
                waited = patience;
                continue;
            }

            if (_reader.Hedges.TrySpend() && _fallbacks!.Next(_homes[slow].Node) is { } fallback)
            {
                CoordinationMetrics.Hedges.Add(1, "fallback");
                _hedged = _hedge = Quorum.Add(fallback, slow);
                _ = AskAsync(_hedge, fallback, isLate: true);
            }

            break;
        }

        return waited;
    }

    /// <summary>The home replica that is the first to count as slow, of those that have not answered, and when; -1 for none.</summary>
    private int FindFirstSlow(out TimeSpan patience)
    {
        (var first, patience) = (-1, _peers.Options.ReplicaTimeout);
        for (var i = 0; i < _homes.Length; i++)
        {
            if (!Quorum.IsOpen(i) || !Quorum.Counts(i) || Waits.Patience(_peers, _homes[i], _isLarge) is not { } usual) continue;
            if (usual < patience) (first, patience) = (i, usual);
        }

        return first;
    }
}
