using System.Collections.Concurrent;
using OrleansKv.Ring;

namespace OrleansKv.Coordination;

/// <summary>
/// Knows whether all nodes support expiry and partial reads of CRDTs. An earlier release would take an expiring cell for a removed one.
/// Once all have said so, a node that is down no longer matters. Each restarted node is asked again, since it may have been rolled back.
/// </summary>
internal sealed class ExpirySupport(Peers peers, BucketCatalog catalog)
{
    private readonly ConcurrentDictionary<string, (SiloAddress? Silo, bool Knows)> _answers = new(StringComparer.Ordinal);

    /// <summary>Null if the features may be used.</summary>
    public async ValueTask<RequestError?> CheckAsync(DateTimeOffset deadline)
    {
        if (FindDoubtful() is null) return null;
        await AskAsync(Waits.Half(peers, deadline));
        return FindDoubtful() is not { } node ? null : new RequestError(
            KvErrorCode.QuorumNotMet,
            $"All nodes must support expiry and partial reads of data types. Node {node} is down, or runs an earlier release. "
            + "Start, upgrade or remove it first.").NotDone();
    }

    /// <summary>Asks the nodes that have not answered since they started.</summary>
    public async Task AskAsync(TimeSpan wait)
    {
        var silos = peers.MembersAndSpares.ToDictionary(static node => node, peers.Nodes.AddressOf);
        var unknown = silos.Keys.Where(node => !_answers.TryGetValue(node, out var known) || !Equals(known.Silo, silos[node]));
        var answers = await peers.AskAllAsync(unknown, static (IRingAgreementGrain other) => other.IntroduceAsync(), wait);
        foreach (var (node, answer) in answers) _answers[node] = (silos[node], answer.KnowsExpiry);
        if (answers.Values.Any(static answer => answer.AllKnowExpiry) || FindDoubtful() is null) catalog.AllKnowExpiry = true;
    }

    private string? FindDoubtful() =>
        peers.MembersAndSpares.FirstOrDefault(node => !(_answers.TryGetValue(node, out var known) ? known.Knows : catalog.AllKnowExpiry));
}
