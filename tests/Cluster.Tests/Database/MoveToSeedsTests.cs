namespace OrleansKv.Cluster.Database;

/// <summary>From AdoNet clustering to seeds: all stop, and start with other settings and the same data.</summary>
[Trait("Part", "slow")]
public sealed class MoveToSeedsTests(DatabaseCluster cluster) : IClassFixture<DatabaseCluster>
{
    [Fact]
    public async Task A_cluster_keeps_its_database_until_it_is_moved_to_seeds_with_its_data_and_can_go_back()
    {
        var written = new List<string>();
        (string[] Options, bool RunsDatabase)[] starts = [([], true), (["--no-postgres"], false), ([], false), (cluster.Clustering, true)];
        foreach (var (options, runsDatabase) in starts)
        {
            await using var load = Load.Start([cluster.FrontDoor, cluster.UrlOf(1), cluster.UrlOf(5)]);
            await load.AwaitAsync(300);
            Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(2)));
            Assert.Empty(load.Errors);
            written.AddRange(load.Acknowledged);

            cluster.Clustering = options;
            await cluster.StopAndStartAsync();
            Assert.Equal(runsDatabase, cluster.RunsDatabase);
            Assert.Empty(await Load.FindLostAsync(written, cluster.FrontDoor));
        }
    }
}
