namespace OrleansKv.Coordination.Consensus;

/// <summary>
/// Phase 1 for all keys that the proposer's replica lacks. It lists the keys that each acceptor holds under the term's promise. After
/// that, a new key needs no query. Each query for a missing key pays for one page, so a term that sees few of them lists little.
/// </summary>
internal sealed class NameScan(AcceptorQuorums quorums, Func<int, ulong, ValueTask<ConsensusReply>> list, IHeldKeys own)
{
    /// <summary>With more, the scan waits until anti-entropy has brought the keys.</summary>
    private const int MaxElsewhere = 256;

    private readonly HashSet<ulong> _elsewhere = [];
    private readonly ulong[] _from = new ulong[quorums.Nodes.Length];
    private int _done = AcceptorQuorums.Own;
    private int _running;

    /// <summary>The acceptors that are known to lack a key, if the own replica lacks it.</summary>
    public int Lacking(ObjectKey key) => _elsewhere.Contains(KeyHash.Of(key)) ? AcceptorQuorums.Own : _done;

    public void Continue()
    {
        for (var i = 0; i < _from.Length; i++)
            if (((_done | _running) & (1 << i)) == 0) _ = ListAsync(i);
    }

    /// <summary>If the own store cannot be listed, this acceptor's scan never ends, and keys are queried one by one.</summary>
    private async Task ListAsync(int acceptor)
    {
        _running |= 1 << acceptor;
        var reply = await list(acceptor, _from[acceptor]);
        if (reply.Keys is []) _done |= 1 << acceptor;
        if (reply.Keys is [.., var last] page)
        {
            var missing = await own.FindDifferingAsync(page);
            missing.RemoveAll(_elsewhere.Contains);
            if (_elsewhere.Count + missing.Count <= MaxElsewhere)
            {
                _elsewhere.UnionWith(missing);
                _from[acceptor] = last.Key + 1;
            }
        }
        _running &= ~(1 << acceptor);
    }
}
