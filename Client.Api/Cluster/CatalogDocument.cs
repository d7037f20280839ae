using System.Collections.Immutable;
using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>The answering node's catalog, and what keeps the feature level from rising.</summary>
/// <param name="Identity">The cluster's identity; null until it has a catalog.</param>
/// <param name="Version">The catalog's version.</param>
/// <param name="FeatureLevel">The level in force; 0 while the node does not know it.</param>
/// <param name="LatestFeatureLevel">The highest level of the answering node's release.</param>
/// <param name="HeldBackBy">The nodes whose settings forbid a higher level.</param>
/// <param name="NotUpgraded">The nodes whose release lacks the latest level.</param>
/// <param name="Doubt">Why the node refuses requests that depend on its catalog; null if it serves them.</param>
internal sealed record CatalogDocument(
    string? Identity, long Version, int FeatureLevel, int LatestFeatureLevel, ImmutableArray<string> HeldBackBy,
    ImmutableArray<string> NotUpgraded, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Doubt = null)
{
    /// <summary>What the node asks of its peers: none, missing, secret or certificate. Null from a node of release 0.3.0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? PeerProof { get; init; }

    /// <summary>The members' configured keys; null unless they differ.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<ConfiguredKeyView>? ConfiguredKeys { get; init; }

    /// <summary>Null if the answering node runs a release before 0.3.0 that has no catalog.</summary>
    public static CatalogDocument? Of(ClusterView view)
    {
        return view.ReleaseLevel == 0 ? null : new CatalogDocument(
            view.CatalogVersion == 0 ? null : view.Identity, view.CatalogVersion, view.ClusterLevel, view.ReleaseLevel,
            Nodes(report => view.ClusterLevel < report.ReleaseLevel && report.AllowedLevel <= view.ClusterLevel),
            Nodes(report => report.ReleaseLevel < view.ReleaseLevel), view.CatalogDoubt)
        {
            PeerProof = view.PeerProof is { } proof ? EnumText.Of(proof) : null,
            ConfiguredKeys = view.ConfiguredKeys,
        };

        ImmutableArray<string> Nodes(Func<NodeReport, bool> matches) =>
            [.. view.Nodes.Where(node => node.Report is { } own && matches(own)).Select(static node => node.Node)];
    }
}
