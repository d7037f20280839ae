using OrleansKv.Cluster.Network;

[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace OrleansKv.Kubernetes;

/// <summary>As <see cref="NetworkFactAttribute"/>, for a theory.</summary>
public sealed class NetworkTheoryAttribute : TheoryAttribute
{
    public NetworkTheoryAttribute() => Skip = new NetworkFactAttribute().Skip;
}

/// <summary>A test that runs on kind if there is such a cluster, and else needs network namespaces.</summary>
public sealed class KindOrNetworkFactAttribute : FactAttribute
{
    public KindOrNetworkFactAttribute() => Skip = KindCluster.Kubeconfig is null ? new NetworkFactAttribute().Skip : null;
}
