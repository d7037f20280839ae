using System.Text.Json.Nodes;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Tool;

namespace OrleansKv.Silo.Data;

public sealed class DrainCommandTests
{
    [Fact]
    [Trait("Part", "long")]
    public async Task An_operator_drains_nodes_sees_that_and_undoes_it()
    {
        await using var up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);
        using var http = new HttpClient { BaseAddress = new Uri(up.Url) };
        await StatusAsync("--wait-healthy");
        Assert.Equal((ExitCode.Failed, "kv: There is no node 'node-9'.\n"), await NodeAsync("drain", "node-9"));

        for (var i = 0; i < 2; i++) Assert.DoesNotContain("Warning", await DoneAsync("drain", "node-1"));
        var status = await StatusAsync("--wait-healthy");
        Assert.Contains("nodes: 3 up (1 drained), 0 suspected, 0 down", status);
        Assert.Contains("drained: node-1, until", status);
        var node = JsonNode.Parse(await StatusAsync("--json"))!["nodes"]![0]!;
        Assert.Equal(("up", true, null), ((string?)node["status"], (bool)node["condition"]!["drained"]!, node["condition"]!["cause"]));
        // The one front door of these nodes serves through all of them.
        Assert.Equal("""{"status":"ok"}""", await http.GetStringAsync("/health/writable"));

        await DoneAsync("drain", "node-2");
        Assert.Contains("Warning: In 128 of 128 key ranges", await DoneAsync("drain", "node-3"));
        foreach (var name in new[] { "node-1", "node-2", "node-3", "node-3" })
            Assert.Equal($"{name} is not drained.\n", await DoneAsync("undrain", name));

        await DoneAsync("kill", "node-3");
        await Eventually.TrueAsync(async () => (await StatusAsync()).Contains("1 down", StringComparison.Ordinal), "node-3 is down");
        var (code, text) = await NodeAsync("drain", "node-3");
        Assert.Equal(ExitCode.Unavailable, code);
        Assert.Contains("node-3 is down", text);

        async Task<(int Code, string Text)> NodeAsync(string action, string name)
        {
            using var said = new StringWriter { NewLine = "\n" };
            return (await ToolCommandLine.RunAsync(["node", action, name, "--url", up.Url], said, said), said.ToString());
        }

        async Task<string> DoneAsync(string action, string name)
        {
            var result = await NodeAsync(action, name);
            Assert.True(result.Code == ExitCode.Done, result.Text);
            return result.Text;
        }

        async Task<string> StatusAsync(params string[] options)
        {
            var result = await CommandRun.RunAsync(up.Url, [], isTerminal: false, ["status", .. options]);
            Assert.True(result.Code == ExitCode.Done, result.Error);
            return result.Text;
        }
    }

    [Fact]
    public void The_status_names_a_sick_node_and_its_cause()
    {
        var condition = new ConditionDocument("stalls", Drained: false, HandedOver: true, DateTimeOffset.UnixEpoch, Detail: "it pauses");
        var node = new NodeState("n3", "z", "member", "up") { Condition = condition };
        Assert.Equal(
            ["sick:    n3: it pauses", "         its roles are handed over, since 1970-01-01 00:00:00 UTC"], ConditionText.LinesOf(node));
        Assert.Equal(", sick", ConditionText.Suffix(node));
        Assert.Equal("3 up (1 sick, 2 drained)", ConditionText.Up(new(3, 0, 0, [], 0, 0, 0, 0, null) { Sick = 1, Drained = 2 }));
    }
}
