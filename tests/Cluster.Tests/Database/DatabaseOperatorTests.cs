using Xunit.Abstractions;

namespace OrleansKv.Cluster.Database;

/// <summary>The same with AdoNet clustering.</summary>
[Collection(DatabaseCollection.Name)]
[Trait("Part", "slow")]
public sealed class DatabaseOperatorTests(DatabaseCluster cluster, ITestOutputHelper output) : OperatorTests(cluster, output)
{
    /// <summary>Also: a node that was declared dead ends itself (100627); the database is away (5010).</summary>
    protected override string[] Needed => [.. base.Needed, "100627", "5010"];
}
