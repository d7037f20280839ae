using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Access.Silos;

/// <summary>
/// A node that was removed while it was away may have no secret left that the others accept, and so never gets the ring. It would go on
/// serving, and with others of its kind take writes. So a refusal tells it of its removal, signed by a member that it knows.
/// </summary>
internal sealed class RemovalNotices(CurrentRing ring, NodeCatalog catalog, ILocalSiloDetails silo, NodeRemoval removal)
{
    public string Node => silo.Name;

    /// <summary>The notice for a caller that gives this name; null if no such node was removed.</summary>
    public RemovalNotice? Find(string? node) => node is not null && ring.Snapshot.State.FindFormer(node) is { WasRemoved: true } removed
        ? new(catalog.State.Cluster, node, removed.Version)
        : null;

    /// <summary>Stops this node if a genuine notice is for it. A copy of its cluster has the same secrets, but another identity.</summary>
    public void Obey(RemovalNotice notice)
    {
        if (notice.Node == Node && notice.Cluster == catalog.State.Cluster) removal.Stop(notice.RingVersion);
    }
}

/// <summary>Says that a cluster has removed a node in a version of its ring.</summary>
internal sealed record RemovalNotice(string Cluster, string Node, long RingVersion);
