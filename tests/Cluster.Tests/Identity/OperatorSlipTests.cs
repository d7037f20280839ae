using System.Net;
using OrleansKv.Cluster.Catalog;
using OrleansKv.Cluster.Restarts;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Identity;

public sealed class OperatorSlipTests(ITestOutputHelper output) : ServedClusterTest(output)
{
    private static readonly string[] Paths =
        [.. from bucket in new[] { "one", "plain" } from key in Enumerable.Range(0, 10) select $"buckets/{bucket}/keys/{key}"];

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_rehearsal_of_a_recovery_and_a_changed_setting_harm_no_data_and_a_real_recovery_fences_the_dead()
    {
        await StartAllAsync(released: null);
        await Apis[0].PutAsync("buckets/one", new { consistency = "linearizable" });
        await WriteAllAsync(Apis[0], "production");
        await RunAsync(0, "status", "--wait-healthy");
        await Nodes[1].StopAsync();

        // The copy has the name of node-2, remembers the others' addresses, and has them as seeds.
        var copies = Directory.CreateDirectory($"{Nodes[1].Store}-copy");
        await using var copy = new ServedNode(1, TestPorts.Free(ServedNode.Ports), copies.FullName)
        {
            Arguments = ["--new-identity", "rehearsal"],
            Settings = { ["Kv__Clustering__Seeds"] = $"127.0.0.1:{Nodes[0].RedisPort + 1}" },
        };
        await new ChildProgram("cp", "-a", Nodes[1].Store, copy.Store).SucceedAsync();
        await RecoverAsync(copy);
        await WriteAllAsync(new Api(copy.Http.BaseAddress!), "rehearsal");
        await copy.KillAsync();
        copy.Arguments = [];
        // The recovered copy remembers no other node, so a seed that refuses it would end its start.
        copy.Settings.Clear();
        await copy.StartAsync();
        await ReadAllAsync(new Api(copy.Http.BaseAddress!), "rehearsal");
        await copy.KillAsync();
        Assert.Matches("'node-2' has the data of cluster (.+)-rehearsal, and 'node-1' of cluster \\1", Log);

        Nodes[1].Settings["Kv__Ring__KeyRanges"] = "256";
        Assert.Contains("KeyRanges is '256', but the data of node 'node-2' was written with '128'", await Nodes[1].FailToStartAsync());
        Nodes[1].Settings.Clear();
        await ReadAllAsync(Apis[0], "production");

        await Nodes[0].KillAsync();
        await Nodes[2].KillAsync();
        await RecoverAsync(Nodes[1]);
        Nodes[0].Launch();
        await ProcessCluster.EventuallyAsync("node-1 is fenced", () => Task.FromResult(Log.Contains("Node node-1 was removed")));
        await WriteAllAsync(Apis[1], "recovered");
        await ReadAllAsync(Apis[1], "recovered");
    }

    /// <summary>Starts a node alone, and makes it the only member.</summary>
    private static async Task RecoverAsync(ServedNode node)
    {
        node.Launch();
        await ProcessCluster.EventuallyAsync("it asks first", async () => (await Kv("recover").RunAsync()).Error.Contains("Add --yes"));
        Assert.Contains("'kv recover'", (await Kv("node", "remove", "node-1").RunAsync()).Error);
        Assert.Contains("given up:  node-1, node-3", await Kv("recover", "--yes").SucceedAsync());
        await ReadAllAsync(new Api(node.Http.BaseAddress!), "production");

        ChildProgram Kv(params string[] words) =>
            new(["dotnet", ProcessCluster.Program("Tool", "kv"), .. words, "--url", $"{node.Http.BaseAddress}"]);
    }

    private static async Task WriteAllAsync(Api api, string value)
    {
        // A plain write without a context would add a sibling.
        foreach (var path in Paths.Where(path => value == "production" || path.Contains("/one/"))) await api.PutAsync(path, value);
    }

    private static async Task ReadAllAsync(Api api, string value)
    {
        foreach (var path in Paths)
        {
            (HttpStatusCode Status, string) answer = default;
            await ProcessCluster.EventuallyAsync(
                $"{path} is served", async () => (answer = await api.SendAsync(HttpMethod.Get, path)).Status < (HttpStatusCode)500);
            Assert.Equal((HttpStatusCode.OK, path.Contains("/one/") ? $"\"{value}\"" : "\"production\""), answer);
        }
    }
}
