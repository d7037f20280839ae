using OrleansKv.Coordination.Health;
using OrleansKv.Membership;

namespace OrleansKv.Health;

public sealed class NeighborsTests
{
    private static readonly TimeSpan Margin = new HealthOptions().NetworkMargin;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(200)]
    public void A_node_probes_at_most_four_others_and_is_probed_by_the_same(int size)
    {
        string[] names = [.. Enumerable.Range(0, size).Select(static i => $"n{i}")];
        var probed = names.ToDictionary(static name => name, name => Of(name, names).All.Select(static each => each.Node).ToList());
        Assert.All(probed, node => Assert.Equal(Math.Min(4, size - 1), node.Value.Except([node.Key]).Count()));
        Assert.All(probed, node => Assert.All(node.Value, other => Assert.Contains(node.Key, probed[other])));
    }

    [Fact]
    public void A_finding_has_the_other_neighbors_figures_and_is_told_once()
    {
        var neighbors = Of("a", "b", "c");
        var (slow, usual) = (neighbors.All[0], neighbors.All[1]);
        foreach (var milliseconds in new[] { 90, 7, 2, 2, 2 }) usual.Record(Ms(milliseconds));
        slow.Record(Ms(40));
        Assert.Equal(new Finding(Ms(40), Ms(2), Ms(7)), Assert.Single(neighbors.TakeFindings(slow)));
        Assert.Empty(neighbors.TakeFindings(slow));
        Assert.Equal((true, false), (neighbors.IsSlow(slow), neighbors.IsSlow(usual)));
    }

    [Fact]
    public void An_only_neighbor_is_never_slow()
    {
        var neighbors = Of("a", "b");
        neighbors.All[0].Record(Ms(900));
        Assert.Empty(neighbors.TakeFindings(neighbors.All[0]));
        Assert.False(neighbors.IsSlow(neighbors.All[0]));
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private static Neighbors Of(string self, params string[] others)
    {
        var neighbors = new Neighbors(self, Margin);
        neighbors.Follow(others);
        return neighbors;
    }
}
