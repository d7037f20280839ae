using System.Net;
using System.Text.Json;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Cluster;

public sealed class ConditionTests : ApiTest
{
    private const string Drain = "/v1/cluster/nodes/n2/drain";

    [Fact]
    public async Task Sick_and_drained_nodes_are_up_and_are_counted_and_described()
    {
        var since = new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.Zero);
        NodeCondition?[] conditions =
        [
            null,
            new(Ailment.DiskWrites, IsDrained: false, since, TimeSpan.FromMilliseconds(300), TimeSpan.FromMilliseconds(1.5), Handover: 0),
            new(Ailment.None, IsDrained: true, since, default, default, Handover: 4),
        ];
        var nodes = conditions.Select(static (each, i) => new NodeView($"n{i}", "z", 1, NodeStatus.Up, "a@1") { Condition = each });
        var document = ClusterDocument.Of(await Cluster.GetClusterAsync() with { Nodes = [.. nodes] });

        Assert.Equal((3, 1, 1), (document.Summary.Up, document.Summary.Sick, document.Summary.Drained));
        var shown = JsonSerializer.SerializeToNode(document, ApiJson.Default.ClusterDocument)!["nodes"]!.AsArray();
        Assert.False(shown[0]!.AsObject().ContainsKey("condition"));
        Assert.Equal(
            "cause=disk-writes drained=false handedOver=false since=2026-01-02T03:04:05+00:00 measuredSeconds=0.3 usualSeconds=0.0015 "
            + "detail=its disk writes slowly, or hangs (300 ms, against 1.5 ms on other nodes)",
            FieldsOf(1));
        Assert.Equal("drained=true handedOver=true since=2026-01-02T03:04:05+00:00", FieldsOf(2));

        string FieldsOf(int node) =>
            string.Join(' ', shown[node]!["condition"]!.AsObject().Select(static each => $"{each.Key}={each.Value}"));
    }

    [Fact]
    public async Task A_drain_and_its_undoing_reach_the_cluster_and_bring_back_its_warning()
    {
        Cluster.DrainReply = new(DrainStatus.Done, "Too few.");
        var drained = await SendAsync(HttpMethod.Post, Drain);
        Assert.Equal("""{"node":"n2","drained":true,"warnings":["Too few."]}""", await drained.Content.ReadAsStringAsync());
        Cluster.DrainReply = new(DrainStatus.Done, null);
        var undone = await SendAsync(HttpMethod.Delete, Drain);
        Assert.Equal("""{"node":"n2","drained":false,"warnings":[]}""", await undone.Content.ReadAsStringAsync());
        Assert.Equal([("n2", true), ("n2", false)], Cluster.Drains);
    }

    [Theory]
    [InlineData(nameof(DrainStatus.UnknownNode), HttpStatusCode.NotFound, "node-not-found")]
    [InlineData(nameof(DrainStatus.Refused), HttpStatusCode.Conflict, "drain-refused")]
    [InlineData(nameof(DrainStatus.Unfinished), HttpStatusCode.ServiceUnavailable, "cluster-unavailable")]
    public async Task A_drain_that_is_not_done_is_an_error_in_the_cluster_s_words(string outcome, HttpStatusCode status, string code)
    {
        Cluster.DrainReply = new(Enum.Parse<DrainStatus>(outcome), "The reason.");
        Assert.Equal("The reason.", await ProblemAsync(await SendAsync(HttpMethod.Post, Drain), status, code));
    }
}
