namespace OrleansKv.Cluster.Database;

/// <summary>A cluster with AdoNet clustering, and a PostgreSQL of its own.</summary>
public sealed class DatabaseCluster : ProcessCluster
{
    public DatabaseCluster() => Clustering = ["--postgres-port", $"{TestPorts.Free()}"];
}
