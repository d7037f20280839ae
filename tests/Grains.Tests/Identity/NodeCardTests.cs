using OrleansKv.Primitives.Catalog;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Ring;
using OrleansKv.Upgrade;

namespace OrleansKv.Identity;

public sealed class NodeCardTests
{
    private static readonly NodeCard Empty = new("a", 1, IsUnused: false, [], [new("Fixed", "1", true), new("Watched", "1", false)]);
    private static readonly NodeCard Grown = Empty with { Node = "b", Cluster = "production", RingVersion = 9, Directories = ["x", "y"] };
    private static readonly NodeCard Staging = Empty with { Cluster = "staging", Directories = ["z"] };

    [Fact]
    public void A_refusal_names_both_clusters() =>
        Assert.Contains("'b' has the data of cluster production, and 'a' of cluster staging", NodeCards.Refusal(Staging, Grown));

    [Fact]
    public void Only_a_store_with_nothing_to_lose_joins_another_cluster()
    {
        Assert.True(Fit(Empty, Grown));
        Assert.True(Fit(Staging with { IsUnused = true }, Grown));
        Assert.False(Fit(Staging with { IsUnused = true }, Grown with { RingVersion = 1 }));
        Assert.False(Fit(Staging, Grown));
        Assert.False(Fit(Grown with { Cluster = "production-rehearsal" }, Grown));
    }

    [Fact]
    public void Without_a_catalog_the_directories_tell_clusters_apart()
    {
        Assert.False(Fit(Staging with { Cluster = null }, Grown));
        Assert.True(Fit(Empty with { Directories = ["y", "z"] }, Grown));
    }

    [Fact]
    public void Only_a_setting_that_both_hold_fixed_keeps_nodes_apart()
    {
        Assert.False(Fit(Empty with { Settings = [new("Fixed", "2", true)] }, Grown));
        var other = Empty with { Settings = [new("Fixed", "2", false), new("Watched", "2", false), new("Unknown", "2", true)] };
        Assert.True(Fit(other, Grown));
        Assert.Equal(2, NodeCards.Differences(other, Grown, areFixed: false).Count());
    }

    [Fact]
    public void Long_lists_of_founders_are_shortened_and_still_differ()
    {
        Assert.Equal(new string('n', 120), Shorten(new string('n', 120)));
        Assert.InRange(Shorten(new string('n', 50_000)).Length, 1, 125);
        Assert.NotEqual(Shorten(new string('n', 120) + "1"), Shorten(new string('n', 120) + "2"));

        static string Shorten(string value) => NodeCards.Shorten(new("Kv:Members", value, true)).Value;
    }

    [Theory]
    [InlineData("a", true)]
    [InlineData("rehearsal-2027-01-02-of-32-chars", true)]
    [InlineData("rehearsal-2027-01-02-of-33-charss", false)]
    [InlineData("", false)]
    [InlineData("a\"b", false)]
    public void A_new_identity_has_a_short_plain_name(string name, bool isValid) => Assert.Equal(isValid, new NewIdentity(name).IsValid());

    [Fact]
    public void The_places_of_keys_show_any_number_of_key_ranges()
    {
        var keys = Enumerable.Range(0, 5).Select(static i => new ObjectKey("b", $"{i}")).ToList();
        for (var count = KeySpace.MinKeyRanges; count <= KeySpace.MaxKeyRanges; count *= 2)
            Assert.Equal(count, InferredSettings.KeyRangesOf(keys.ConvertAll(key => (KeySpace.RangeOf("b", key.Key, count), key)), 128));
        Assert.Equal(256, InferredSettings.KeyRangesOf([], 256));
    }

    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(9)]
    public void The_ranges_of_a_node_show_other_tokens_and_copies_of_a_fallback_do_not(int nodes)
    {
        var ring = new HashRing(Enumerable.Range(1, nodes).Select(static i => new RingMember($"n{i}")), new RingParameters());
        var slipped = new HashRing(ring.Members, ring.Parameters with { TokensPerWeight = 128 });
        foreach (var node in ring.Members.Select(static member => member.Node))
        {
            Assert.Equal(ring.Parameters, InferredSettings.ParametersOf(slipped, node, Held(3)));
            Assert.Equal(ring.Parameters, InferredSettings.ParametersOf(ring, node, Held(4)));

            List<(int, int)> Held(int n) =>
                [.. from range in Enumerable.Range(0, ring.KeyRanges) where ring.HomeReplicas(range, n).Contains(node) select (3, range)];
        }
    }

    private static bool Fit(NodeCard one, NodeCard other) =>
        Assert.Single(new[] { NodeCards.Refusal(one, other) is null, NodeCards.Refusal(other, one) is null }.Distinct());
}
