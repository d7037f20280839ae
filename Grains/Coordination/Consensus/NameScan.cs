using OrleansKv.Listing;

namespace OrleansKv.Consensus;

/// <summary>
/// Phase 1 for all keys that the proposer's replica lacks. It lists the names that each acceptor holds under the term's promise. After
/// that, a new key needs no query. Each query for a missing key pays for one page, so a term that sees few of them lists little.
/// </summary>
internal sealed class NameScan(Quorums quorums, Func<int, string, ValueTask<ConsensusReply>> list, Func<ValueTask<OrderedNames?>> ownNames)
{
    /// <summary>With more, the scan waits until anti-entropy has brought the keys.</summary>
    private const int MaxElsewhere = 256;

    private readonly HashSet<string> _elsewhere = new(StringComparer.Ordinal);
    private readonly string?[] _after = new string?[quorums.Nodes.Length];
    private int _done = Quorums.Own;
    private int _running;

    /// <summary>The acceptors that are known to lack a key, if the own replica lacks it.</summary>
    public int Lacking(string key) => _elsewhere.Contains(key) ? Quorums.Own : _done;

    public void Continue()
    {
        for (var i = 0; i < _after.Length; i++)
            if (((_done | _running) & (1 << i)) == 0) _ = ListAsync(i);
    }

    /// <summary>If the own store cannot be listed, this acceptor's scan never ends, and keys are queried one by one.</summary>
    private async Task ListAsync(int acceptor)
    {
        _running |= 1 << acceptor;
        var names = (await list(acceptor, _after[acceptor] ?? "")).Names;
        if (names is []) _done |= 1 << acceptor;
        if (names is [.., var last] page)
        {
            var own = await ownNames();
            var missing = page.Where(name => own?.DigestOf(name) is null && !_elsewhere.Contains(name)).ToList();
            if (_elsewhere.Count + missing.Count <= MaxElsewhere)
            {
                _elsewhere.UnionWith(missing);
                _after[acceptor] = last;
            }
        }
        _running &= ~(1 << acceptor);
    }
}
