namespace OrleansKv.Cluster.Database;

/// <summary>The same with AdoNet clustering, where nodes can vote a slow one dead.</summary>
[Collection(DatabaseCollection.Name)]
[Trait("Part", "slow")]
public sealed class DatabaseLoadedMachineTests(DatabaseCluster cluster) : LoadedMachineTests(cluster);
