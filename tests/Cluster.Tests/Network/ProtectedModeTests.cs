using System.Text;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network;

/// <summary>Protected mode with real listeners beyond loopback.</summary>
[Trait("Part", "slow")]
public sealed class ProtectedModeTests(ITestOutputHelper output) : NetworkTest(output)
{
    [NetworkFact]
    public async Task A_node_starts_on_the_network_only_when_the_risk_is_named_or_its_store_has_a_key()
    {
        var open = Access;
        await StartNodesAsync("a");
        var node = Nodes[0];
        await node.StopAsync();
        Access = [];
        await AssertRefusedAsync(node, node.Machine.Address);

        Access = open;
        node.Start();
        await AwaitServingAsync(node);
        const string Admin = """{"name":"ops","grants":[{"buckets":null,"rights":["administer"]}]}""";
        using var grants = new StringContent(Admin, Encoding.UTF8, "application/json");
        using var created = await node.Http.PostAsync("/v1/keys", grants);
        Assert.True(created.IsSuccessStatusCode, await created.Content.ReadAsStringAsync());
        await node.StopAsync();

        Access = [];
        node.Start();
        await AwaitAsync("it asks for a key", async () => (await node.PutAsync("b", "k", ""))?.Contains("unauthorized") == true);
    }

    [NetworkFact]
    public async Task A_front_door_before_a_node_on_loopback_starts_on_the_network_only_when_the_risk_is_named()
    {
        PublishNames();
        var node = Add("node", _ =>
        [
            ProcessCluster.Program("Silo", "OrleansKv.Silo"), "serve", "--name=a", "--members=a", "--seeds=127.0.0.1",
            "--urls=http://127.0.0.1:8081",
        ]);
        node.Start();
        Access = [];
        var door = Add("door", address =>
            [ProcessCluster.Program("Client.Api", "OrleansKv.Client.Api"), $"--urls=http://{address}:8080", .. Access]);
        door.Machine = node.Machine;
        await AssertRefusedAsync(door, $"http://{node.Machine.Address}:8080");

        Access = ["--Kv:Access:OpenToAnyone=true"];
        door.Start();
        await AwaitServingAsync(door);
    }

    private static async Task AssertRefusedAsync(Server server, string address)
    {
        server.Start();
        await ProcessCluster.EventuallyAsync($"{server.Name} ends", () => Task.FromResult(server.ExitCode is not null));
        Assert.Equal(1, server.ExitCode);
        var refusal = Assert.Single(server.ReadLog(), static line => line.Contains("Protected mode", StringComparison.Ordinal));
        Assert.All([address, "Kv:Access:AdminKey", "Kv:Access:OpenToAnyone=true"], part => Assert.Contains(part, refusal));
    }
}
