// Two clusters at once would starve each other.
[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace OrleansKv.Cluster;

/// <summary>Tests of processes with seeds share one cluster, one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class ProcessCollection : ICollectionFixture<ProcessCluster>
{
    public const string Name = "processes";
}
