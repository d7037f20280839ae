using OrleansKv.Coordination;
using OrleansKv.Ring;

namespace OrleansKv.Catalog;

/// <summary>Exchanges the catalog with all nodes at once. Used in the turns of the ring grain.</summary>
internal sealed class CatalogSync(Peers peers, RingAgreement agreement, ILogger<ClusterCatalog> logger)
{
    /// <summary>A change has several steps. Only its first waits for a node that has just died, which gossip does not know yet.</summary>
    private readonly Dictionary<string, (SiloAddress? Silo, long At)> _late = [];

    /// <summary>Fails unless a majority of the members answers, and has stored the version.</summary>
    public async Task<CatalogReach> RunAsync(DateTimeOffset deadline, bool waitsForAll, long version = 0)
    {
        var (reached, majority, grace) = (new HashSet<string>(), new TaskCompletionSource(), peers.Options.ReplicaTimeout / 2);
        var calls = peers.Nodes.Names.Union([peers.Node]).ToDictionary(static node => node, async node =>
        {
            if (await Fallible.FailureOfAsync(() => ExchangeAsync(node)) is { } reason) logger.CatalogNotSynced(node, reason);
        });
        var hasHope = 2 * Members().Count(node => !peers.Nodes.IsAway(node)) > Members().Count();
        await WaitAsync(Task.WhenAny(majority.Task, Task.WhenAll(calls.Values)), hasHope ? TimeSpan.MaxValue : grace);
        var expected = calls.Keys.Where(node => waitsForAll && !peers.Nodes.IsSilent(node) && !IsLate(node)).ToList();
        await WaitAsync(Task.WhenAll(expected.Select(node => calls[node])), grace);
        foreach (var node in expected.Except(reached)) _late[node] = (peers.Nodes.AddressOf(node), peers.Time.GetTimestamp());
        var error = HasMajority() ? null : new RequestError(
            KvErrorCode.QuorumNotMet,
            $"This needs a majority of the nodes. No answer came from: {string.Join(", ", Members().Except(reached))}.").NotDone();
        return new CatalogReach(error, [.. calls.Keys.Where(reached.Contains)]);

        bool HasMajority() => 2 * Members().Count(reached.Contains) > Members().Count();

        ValueTask<bool> WaitAsync(Task work, TimeSpan most) =>
            Waits.EndsWithinAsync(work, deadline - peers.Time.GetUtcNow() is var left && left < most ? left : most, peers.Time);

        async Task ExchangeAsync(string node)
        {
            if ((node == peers.Node && version == 0) || await agreement.ExchangeAsync(node) >= version) reached.Add(node);
            _late.Remove(node);
            if (HasMajority()) majority.TrySetResult();
        }
    }

    private IEnumerable<string> Members() => peers.Ring.Snapshot.Ring.Members.Select(static member => member.Node);

    private bool IsLate(string node) => _late.TryGetValue(node, out var late) && Equals(late.Silo, peers.Nodes.AddressOf(node))
        && peers.Time.GetElapsedTime(late.At) < peers.Options.RequestTimeout;
}

/// <summary>The nodes that have answered, and an error if they are no majority.</summary>
internal sealed record CatalogReach(RequestError? Error, ImmutableArray<string> Nodes);
