namespace OrleansKv.Cluster.Database;

/// <summary>Tests of processes with a database share one cluster, one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class DatabaseCollection : ICollectionFixture<DatabaseCluster>
{
    public const string Name = "processes with a database";
}
