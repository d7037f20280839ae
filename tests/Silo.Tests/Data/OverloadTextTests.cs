using System.Text.Json;
using OrleansKv.Commands.Data.Status;

namespace OrleansKv.Silo.Data;

public sealed class OverloadTextTests
{
    [Fact]
    public void The_front_door_and_each_overloaded_node_have_a_line()
    {
        var cluster = JsonSerializer.Deserialize(
            """{"frontDoorOverload":{"refusedRequests":1,"endedUploads":0,"endedDownloads":2,"secondsAgo":7}}""",
            StatusJson.Default.ClusterState)!;
        var nodes = JsonSerializer.Deserialize(
            """{"nodes":[{"node":"a"},{"node":"b","overload":{"refusedRequests":0,"endedUploads":24,"secondsAgo":0}}]}""",
            StatusJson.Default.NodeStates)!;

        Assert.Equal(
            [
                "overload: this front door refused 1 request, ended 2 slow downloads in 5 min, last 7 s ago",
                "overload: b ended 24 slow uploads in 5 min, last 0 s ago",
            ],
            OverloadText.LinesOf(cluster, nodes.Nodes));
    }
}
