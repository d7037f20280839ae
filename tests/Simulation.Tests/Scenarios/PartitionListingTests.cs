using OrleansKv.Listing;

namespace OrleansKv.Simulation.Tests.Scenarios;

public sealed class PartitionListingTests
{
    [Fact]
    public Task A_node_that_learns_the_bucket_during_a_listing_gives_the_order_of_the_partition() => Scenario.RunAsync(3, kv =>
    {
        // UTF-16 has them the other way round.
        string[] keys = ["p/\uFFFD", "p/😀"];
        kv.MakeBucket("b", Scenario.Plain with { PartitionBy = "/" });
        foreach (var key in keys) kv.Write(0, Scenario.Put("b", 0) with { Key = new("b", key), W = 3 });
        var (node, links) = (kv.Nodes[2], kv.LinksAround(static each => each == 2));
        node.Kill();
        node.Wipe();
        links.ForEach(static link => link.Cut());
        kv.Run(node.StartAsync);

        var listing = node.Process!.Run(() => node.Lists.ListKeysAsync(new KeyListRequest("b", "p/"), default).AsTask());
        kv.Pass(3);
        links.ForEach(static link => link.Mend());
        kv.Run(() => listing);
        Assert.Equal(keys, listing.GetAwaiter().GetResult().Names);
    });
}
