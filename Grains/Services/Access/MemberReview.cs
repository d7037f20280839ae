using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Audit;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Access;

/// <summary>
/// Asks the members for their releases and credentials, and changes the catalog by <see cref="MemberRules"/>. Neither changes while a
/// process runs, so each process is asked once. Any node may do it; the first member does it regularly.
/// </summary>
internal sealed class MemberReview(
    Peers peers, ClusterCatalog catalog, NodeKeys own, AuditTrail audit, ILogger<ClusterCatalog> logger)
{
    /// <summary>Used in the turns of the ring grain.</summary>
    private readonly Dictionary<string, (SiloAddress? Process, NodeIntroduction Said)> _heard = [];

    /// <summary>True if this node is a member, and its catalog does not know yet which key it has configured.</summary>
    public bool IsOwnKeyNews => peers.Catalog.State is var state && peers.Ring.Snapshot.Contains(peers.Node)
        && ((own.Configured is { } key && !state.Keys.ContainsKey(key.Id))
            || (state.Members.TryGetValue(peers.Node, out var entry) && entry.KeyId != own.Configured?.Id));

    /// <summary>One step of the background work.</summary>
    public Task ContinueAsync() => IsOwnKeyNews || (peers.Catalog.State.Version > 0 && peers.IsFirstMember)
        ? RunAsync(peers.Time.GetUtcNow() + peers.Options.RequestTimeout)
        : Task.CompletedTask;

    /// <summary>Called before the node is ready. So when the last member is back with a new key, the old one has stopped working.</summary>
    public Task StartAsync() => IsOwnKeyNews && peers.Catalog.State.Version > 0
        ? RunAsync(peers.Time.GetUtcNow() + peers.Options.ReplicaTimeout)
        : Task.CompletedTask;

    /// <summary>Returns why the catalog could not be changed, or null.</summary>
    public Task<RequestError?> RunAsync(DateTimeOffset deadline) => catalog.InTurnAsync(async () =>
    {
        await AskAsync();
        if (Follow(peers.Catalog.State).Change is null) return null;
        (CatalogState Before, CatalogChange Change)? proposed = null;
        var error = await catalog.ChangeAsync(Propose, deadline);
        if (proposed is var (before, change)) await ReportAsync(before, change, isSure: error is null);
        return error;

        Ruling Propose(CatalogState state)
        {
            var ruling = Follow(state);
            if (ruling.Change is not null) proposed = (state, ruling.Change);
            return ruling;
        }
    });

    private async Task AskAsync()
    {
        var members = peers.Ring.Snapshot.Nodes;
        foreach (var former in _heard.Keys.Except(members).ToList()) _heard.Remove(former);
        var unheard = members.Where(node => !IsHeard(node)).ToDictionary(static node => node, peers.Nodes.AddressOf);
        var answers = await catalog.IntroductionsOfAsync(unheard.Keys);
        foreach (var (node, said) in answers)
        {
            // A node whose store did not take its secret is asked again.
            if (said.Credentials is not null || said.ReleaseLevel < FeatureLevel.PeerProof) _heard[node] = (unheard[node], said);
        }
    }

    private bool IsHeard(string node) =>
        _heard.TryGetValue(node, out var heard) && Equals(heard.Process, peers.Nodes.AddressOf(node)) && Runs(node);

    private bool Runs(string node) => node == peers.Node || peers.StandingOf(node) < Standing.Away;

    private Ruling Follow(CatalogState state)
    {
        var ring = peers.Ring.Snapshot;
        var answers = ring.Nodes.Where(IsHeard).ToDictionary(static node => node, node => _heard[node].Said);
        return state.FollowMembers([.. ring.Nodes], answers, node => !ring.IsRemoved(node) && Runs(node), peers.Time.GetUtcNow());
    }

    private async Task ReportAsync(CatalogState before, CatalogChange change, bool isSure)
    {
        if (isSure && before.Level > 0 && change.Level is { } level) logger.LevelRaised(level);
        // An attempt that has failed is made again, and must not fill the trail.
        if (!isSure && peers.Catalog.State.Version == before.Version) return;
        foreach (var key in change.Keys.Where(key => key.IsRetired || before.Keys.GetValueOrDefault(key.Id) is not { WithdrawnAt: null }))
        {
            var action = key.IsRetired
                ? $"withdraw the access key '{key.Name}' ({key.Id}): no member has it in its settings any more"
                : $"add the access key '{key.Name}' ({key.Id}) from the settings of a member: all rights";
            var isInForce = peers.Catalog.State.Keys.GetValueOrDefault(key.Id) is { WithdrawnAt: null };
            await audit.RecordSharedAsync(action, before.Version, isSure || isInForce != key.IsRetired);
        }
    }
}
