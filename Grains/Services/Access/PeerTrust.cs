using OrleansKv.Access;

namespace OrleansKv.Services.Access;

/// <summary>
/// Decides whom this node takes for a node of its cluster. Safe on any thread.
/// <list type="number">
/// <item>Once the cluster has access keys and feature level 3, every peer must prove a secret. Neither is ever undone.</item>
/// <item>
/// Such a secret is one in the store of a member, a lasting administrator's key, or a key in this node's settings that the catalog
/// does not have as withdrawn.
/// </item>
/// <item>A node without a catalog cannot know these. It also trusts a node that it has called, and that has a catalog.</item>
/// <item>It waives the proof of callers only once such a node has said that it is below level 3. A closed connection says nothing.</item>
/// </list>
/// </summary>
internal sealed class PeerTrust(NodeCatalog catalog, NodeKeys own, SiloTransport transport)
{
    /// <summary>Stands for the fingerprint of a node that was called, and seems to run release 0.3.0. No key has this one.</summary>
    public const string OldCallee = "old";

    private const int MostIntroduced = 4_096;

    private ImmutableHashSet<string> _introduced = [OldCallee];

    /// <summary>True if the cluster has access keys, as far as this node can tell.</summary>
    public bool HasKeys => own.Configured is not null || !catalog.State.Keys.IsEmpty || catalog.ExpectsKeys;

    /// <summary>The cluster's feature level; 0 if the node does not know it.</summary>
    public int Level => catalog.AwaitsImport ? FeatureLevel.BeforeCatalog : catalog.State.Level;

    public PeerProof Required => transport.HasCertificates ? PeerProof.Certificate
        : !HasKeys ? PeerProof.None
        : IsBelowLevel ? PeerProof.Missing
        : PeerProof.Secret;

    private bool IsBelowLevel => Level > 0 ? Level < FeatureLevel.PeerProof : catalog.ExpectsLowLevel;

    /// <summary>Whether a peer that has signed with the keys of these fingerprints may talk to this node.</summary>
    public bool Admits(ImmutableArray<string> fingerprints) => Required != PeerProof.Secret || fingerprints.Any(Knows);

    /// <summary>Notes a node that this one has called, and that has admitted it.</summary>
    public void NoteCalled(int level, ImmutableArray<string> fingerprints)
    {
        if (Level > 0 || level == 0) return;
        if (level < FeatureLevel.PeerProof) catalog.ExpectsLowLevel = true;
        ImmutableInterlocked.Update(ref _introduced, known => known.Count < MostIntroduced ? known.Union(fingerprints) : known);
    }

    /// <summary>Whether the fingerprint is that of a secret of the cluster.</summary>
    public bool Knows(string fingerprint)
    {
        var state = catalog.State;
        return own.OfSettings.Any(key => key.Key.Fingerprint == fingerprint && state.Keys.GetValueOrDefault(key.Value)?.WithdrawnAt is null)
            || state.Members.Values.Any(member => member.Fingerprint == fingerprint)
            || state.Keys.Values.Any(key => key.Fingerprint == fingerprint && key.IsLastingAdministrator())
            || (state.Version == 0 && Volatile.Read(ref _introduced).Contains(fingerprint));
    }
}

/// <summary>Whether the silo's connections have mutual TLS, whose certificates are proof enough.</summary>
internal sealed record SiloTransport(bool HasCertificates);
