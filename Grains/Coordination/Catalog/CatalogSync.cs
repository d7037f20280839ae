using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Catalog;

/// <summary>Exchanges the catalog with all nodes at once. Used in the turns of the ring grain.</summary>
internal sealed class CatalogSync(
    Peers peers, RingAgreement agreement, RangeCompleteness completeness, CatalogDoubt doubt, ILogger<ClusterCatalog> logger)
{
    /// <summary>A change has several steps. Only its first waits for a node that has just died, which gossip does not know yet.</summary>
    private readonly Dictionary<string, (SiloAddress? Silo, long At)> _late = [];

    public CatalogDoubt Doubt => doubt;

    /// <summary>
    /// Fails unless a majority of the members answers, and has stored the version. Without a version it must find every change. A majority
    /// has stored each, so that takes half of the members as witnesses. If all members answer, nobody knows more.
    /// </summary>
    public async Task<CatalogReach> RunAsync(DateTimeOffset deadline, bool waitsForAll, long version = 0)
    {
        var (reached, majority, grace) = (new HashSet<string>(), new TaskCompletionSource(), peers.Options.ReplicaTimeout / 2);
        var (witnesses, confirmed, lapses) = (new HashSet<string>(), new TaskCompletionSource(), completeness.Lapses);
        var refilling = new List<string>();
        var calls = peers.Nodes.Names.Union([peers.Node]).ToDictionary(static node => node, async node =>
        {
            if (await Fallible.FailureOfAsync(() => ExchangeAsync(node)) is { } reason) logger.CatalogNotSynced(node, reason);
        });
        var hasHope = 2 * Members().Count(node => peers.StandingOf(node) < Standing.Away) > Members().Count();
        await WaitAsync(Task.WhenAny(majority.Task, Task.WhenAll(calls.Values)), hasHope ? TimeSpan.MaxValue : grace);
        if (version == 0 && HasMajority() && !confirmed.Task.IsCompleted)
        {
            var areAway = Members().Except(reached).All(node => peers.StandingOf(node) >= Standing.Away);
            var wait = areAway ? grace : 2 * peers.Options.ReplicaTimeout;
            await WaitAsync(Task.WhenAny(confirmed.Task, Task.WhenAll(calls.Values)), wait);
        }

        var expected = calls.Keys.Where(node => waitsForAll && peers.StandingOf(node) < Standing.Silent && !IsLate(node)).ToList();
        await WaitAsync(Task.WhenAll(expected.Select(node => calls[node])), grace);
        foreach (var node in expected.Except(reached)) _late[node] = (peers.Nodes.AddressOf(node), peers.Time.GetTimestamp());
        var present = Members().Where(reached.Contains).ToLookup(IsWitness);
        var unconfirmed = version > 0 || confirmed.Task.IsCompleted
            ? null
            : doubt.Fail([.. present[true]], [.. present[false]], Members().Except(reached));
        var error = HasMajority() ? unconfirmed : new RequestError(
            KvErrorCode.QuorumNotMet,
            $"This needs a majority of the nodes. No answer came from: {string.Join(", ", Members().Except(reached))}.").NotDone();
        return new CatalogReach(error, [.. calls.Keys.Where(reached.Contains)]) { HasMajority = HasMajority(), Refilling = [.. refilling] };

        bool HasMajority() => 2 * Members().Count(reached.Contains) > Members().Count();

        bool IsWitness(string node) => node == peers.Node ? agreement.IsWitness : witnesses.Contains(node);

        ValueTask<bool> WaitAsync(Task work, TimeSpan most) =>
            Waits.EndsWithinAsync(work, deadline - peers.Time.GetUtcNow() is var left && left < most ? left : most, peers.Time);

        async Task ExchangeAsync(string node)
        {
            var news = node == peers.Node && version == 0 ? null : await agreement.ExchangeAsync(node);
            if (news is null || news.StoredVersion >= version) reached.Add(node);
            if (news?.Forgetful is null) witnesses.Add(node);
            if (news?.IsRefilling ?? completeness.IsRefilling) refilling.Add(node);
            if (version == 0 && !confirmed.Task.IsCompleted) Judge(node);
            _late.Remove(node);
            if (HasMajority()) majority.TrySetResult();
        }

        void Judge(string node)
        {
            if (Members().All(reached.Contains) || (HasMajority() && 2 * Members().Count(IsWitness) >= Members().Count()))
            {
                doubt.Confirm(lapses);
                confirmed.SetResult();
            }
            else
            {
                doubt.Note(node, IsWitness(node));
            }
        }
    }

    private IEnumerable<string> Members() => peers.Ring.Snapshot.Ring.Members.Select(static member => member.Node);

    private bool IsLate(string node) => _late.TryGetValue(node, out var late) && Equals(late.Silo, peers.Nodes.AddressOf(node))
        && peers.Time.GetElapsedTime(late.At) < peers.Options.RequestTimeout;
}

/// <summary>The nodes that have answered, and an error if they are too few.</summary>
internal sealed record CatalogReach(RequestError? Error, ImmutableArray<string> Nodes)
{
    /// <summary>Whether they are a majority of the members. They may still be too few witnesses.</summary>
    public bool HasMajority { get; init; }

    /// <summary>Those of them that may lack keys which they have acknowledged.</summary>
    public ImmutableArray<string> Refilling { get; init; } = [];
}
