namespace OrleansKv.Cluster.Network;

/// <param name="Link">The router's interface to it.</param>
internal sealed record Machine(NetworkNamespace Namespace, string Address, string Link);
