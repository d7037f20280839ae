using System.Text.Json;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Commands.Data.Status;

namespace OrleansKv.Silo.Data;

public sealed class CatalogTextTests
{
    private static readonly ClusterState OfOldNode = JsonSerializer.Deserialize(
        """{"name":"c","answeredBy":"a","version":"0.2.0","keyRanges":4,"summary":{"unanswered":["z"]}}""",
        StatusJson.Default.ClusterState)!;

    [Fact]
    public void The_answer_of_an_earlier_release_adds_no_line() => Assert.Empty(CatalogText.LinesOf(OfOldNode));

    [Fact]
    public void A_new_node_does_not_claim_an_unfinished_upgrade() => Assert.Equal("catalog: none yet", TextOf(new(null, 0, 0, 2, [], [])));

    [Fact]
    public void The_latest_level_waits_for_no_node() =>
        Assert.Equal("catalog: version 7, cluster identity ab\nlevel:   feature level 2", TextOf(new("ab", 7, 2, 2, [], [])));

    [Fact]
    public void An_unfinished_upgrade_names_the_nodes_that_it_waits_for() => Assert.EndsWith(
        "feature level 1 of 2, the upgrade is unfinished\n  not upgraded: b, c, d, e, f\n  no answer from: z",
        TextOf(new(null, 0, 1, 2, [], ["b", "c", "d", "e", "f"])));

    [Fact]
    public void A_level_that_is_held_back_names_the_setting_and_at_most_five_nodes() => Assert.Contains(
        "feature level 1 of 2, held back\n  Kv:Coordination:MaxFeatureLevel is set on: a, b, c, d, e and 1 more\n",
        TextOf(new(null, 0, 1, 2, ["a", "b", "c", "d", "e", "f"], [])));

    [Theory]
    [InlineData("missing", "peers:   proof is missing: until feature level 3")]
    [InlineData(null, "peers:   proof is missing, unless the nodes have mutual TLS")]
    public void A_missing_proof_of_peers_is_named_also_if_release_0_3_answers(string? proof, string expected) =>
        Assert.Contains(expected, TextOf(new("ab", 7, 2, 3, [], []), proof));

    [Fact]
    public void Configured_keys_that_differ_are_listed_with_their_members() => Assert.EndsWith(
        "until no member has it\n  11 on: a\n  22 on: b, c",
        TextOf(new("ab", 7, 3, 3, [], []) { ConfiguredKeys = [new("11", ["a"]), new("22", ["b", "c"])] }, "secret"));

    private static string TextOf(CatalogDocument catalog, string? proof = "none") =>
        string.Join('\n', CatalogText.LinesOf(OfOldNode with { Catalog = catalog with { PeerProof = proof } }));
}
