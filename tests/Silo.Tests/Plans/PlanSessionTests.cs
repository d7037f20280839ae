using System.Net;
using System.Net.Http.Json;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Plans;

namespace OrleansKv.Silo.Plans;

/// <summary>What <c>--now</c> does where a plan is under way already, and <c>resize</c> before gossip has told of a new node.</summary>
public sealed class PlanSessionTests
{
    private static readonly Plan UnderWay = new(
        "plan-1", "committed", [new NodeChange("weight", "node-1") { Weight = 2 }], default, default(DateTimeOffset), default(DateTimeOffset),
        [], 1, 1, 1, 1, 0, 0, 0, 9, 128, []);

    [Fact]
    public async Task A_plan_of_the_same_change_is_followed()
    {
        var said = await CarryOutAsync(new NodeChange("weight", "node-1") { Weight = 2 });
        Assert.Contains("'./kv node status --port 8090' shows how far it is", said);
        Assert.Contains("weight of node-1: 2: done", said);
    }

    [Fact]
    public async Task A_plan_with_another_weight_is_not_taken_for_the_one_that_is_wanted()
    {
        var refused = await Assert.ThrowsAsync<CommandException>(() => CarryOutAsync(new NodeChange("weight", "node-1") { Weight = 3 }));
        Assert.Equal("409 a new plan", refused.Message);
    }

    [Fact]
    public async Task A_resize_waits_for_gossip_to_tell_of_a_node_that_has_just_started()
    {
        using var http = new HttpClient(new Cluster()) { BaseAddress = new Uri("http://cluster") };
        var session = new PlanSession(new PlanClient(http), Door.OnPort(8090), TextWriter.Null);
        var refused = await Assert.ThrowsAsync<CommandException>(() => session.ResizeAsync(2, CancellationToken.None));
        Assert.Equal("409 a new plan", refused.Message);
    }

    private static async Task<string> CarryOutAsync(NodeChange change)
    {
        var output = new StringWriter();
        using var http = new HttpClient(new Cluster()) { BaseAddress = new Uri("http://cluster") };
        await new PlanSession(new PlanClient(http), Door.OnPort(8090), output).CarryOutAsync(change, CancellationToken.None);
        return output.ToString();
    }

    /// <summary>
    /// A cluster with one plan, which is done when it is looked at, and that refuses new ones. It lists a spare from the third look on.
    /// </summary>
    private sealed class Cluster : HttpMessageHandler
    {
        private static readonly NodeState Member = new("node-1", "a", "member", "up"), Spare = new("node-2", "b", "spare", "up");
        private int _looks;

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) => Task.FromResult(
            request.Method == HttpMethod.Post ? new HttpResponseMessage(HttpStatusCode.Conflict) { Content = new StringContent("a new plan") }
            : new HttpResponseMessage
            {
                Content = request.RequestUri!.AbsolutePath.EndsWith("/plan-1", StringComparison.Ordinal)
                    ? JsonContent.Create(UnderWay with { Status = "done" }, PlanJson.Default.Plan)
                    : request.RequestUri.AbsolutePath.EndsWith("/nodes", StringComparison.Ordinal)
                    ? JsonContent.Create(new NodeStates(++_looks < 3 ? [Member] : [Member, Spare]), StatusJson.Default.NodeStates)
                    : JsonContent.Create(new PlanList(7, [UnderWay]), PlanJson.Default.PlanList),
            });
    }
}
