using System.Net;
using System.Text.Json;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Data;

/// <summary>The right to monitor, of a key that was made and of the one in a node's settings.</summary>
public sealed class MonitorKeyTests : IDisposable
{
    private const string Configured = "the-configured-key-for-monitoring";

    private readonly DataDirectory _files = new();

    public void Dispose() => _files.Dispose();

    [Fact]
    public async Task It_opens_metrics_and_status_and_nothing_else()
    {
        await using var up = await StartAsync(3);
        await CommandRun.RunAsync(up.Url, [], false, "put", "b", "hidden", "v");
        var root = (await CommandRun.RunAsync(up.Url, [], false, "keys", "add", "root", "--admin")).Text.Trim();
        var made = (await RunAsync(up, root, "keys add prometheus --monitor")).Text.Trim();
        var list = (await RunAsync(up, root, "keys list")).Text;
        Assert.Matches("prometheus .* monitor the cluster", list);
        Assert.DoesNotContain("configured-monitor", list);
        Assert.Matches("'prometheus' .*: monitor the cluster", (await RunAsync(up, root, "audit")).Text);

        string[] allowed = ["status", "status --wait-healthy --timeout 180", "plan status", "replicate list"];
        string[] refused =
        [
            "get b hidden", "ls b", "put b k v", "bucket b", "hot", "top", "audit", "keys list", "keys add more --monitor", "scrub",
            "replicate pause west", "pace 50", $"backup {_files.Info}/all.kvb",
        ];
        foreach (var key in new[] { made, Configured })
        {
            using var http = new Door(new Uri(up.Url), Key: key).Connect();
            Assert.Contains("kv_", await http.GetStringAsync("metrics"));
            foreach (var line in allowed) Assert.Equal((line, 0), (line, (await RunAsync(up, key, line)).Code));
            foreach (var line in refused)
                Assert.Matches($"^{line}: (?s).*key lacks (the|any) right", $"{line}: {(await RunAsync(up, key, line)).Error}");
            var status = JsonElement.Parse((await RunAsync(up, key, "status --json")).Text);
            Assert.Equal(3, status.GetProperty("nodes").GetArrayLength());
            Assert.Equal(JsonValueKind.Object, status.GetProperty("replication").ValueKind);
        }
    }

    [Fact]
    public async Task The_configured_key_does_not_turn_authentication_on_and_ends_with_its_setting()
    {
        await using (var open = await StartAsync(1, _files.Settings))
        {
            Assert.Equal(0, (await CommandRun.RunAsync(open.Url, [], false, "put", "b", "k", "v")).Code);
            Assert.Equal(0, (await CommandRun.RunAsync(open.Url, [], false, "keys", "add", "root", "--admin")).Code);
            Assert.Equal(HttpStatusCode.OK, await MetricsAsync(open));
        }

        await using var without = await StartAsync(1, _files.Settings, monitorKey: null);
        Assert.Equal(HttpStatusCode.Unauthorized, await MetricsAsync(without));

        static async Task<HttpStatusCode> MetricsAsync(UpApplication up)
        {
            using var http = new Door(new Uri(up.Url), Key: Configured).Connect();
            return (await http.GetAsync("metrics")).StatusCode;
        }
    }

    private static Task<UpApplication> StartAsync(int nodes, StoreSettings? store = null, string? monitorKey = Configured) =>
        UpApplication.StartAsync(
            new UpSettings(nodes, 0, store ?? StoreSettings.Memory) { Configure = node => Configure(node, monitorKey) },
            CancellationToken.None);

    private static KvNodeOptions Configure(KvNodeOptions node, string? monitorKey) => node with
    {
        Access = node.Access with { MonitorKey = monitorKey },
        Ring = node.Ring with { KeyRanges = 8 },
        AntiEntropy = node.AntiEntropy with { Interval = TimeSpan.FromMilliseconds(500) },
    };

    private async Task<CommandRun.Result> RunAsync(UpApplication up, string key, string line)
    {
        var file = Path.Combine(_files.Info.FullName, "key");
        await File.WriteAllTextAsync(file, key);
        return await CommandRun.RunAsync(up.Url, [], false, [.. line.Split(' '), "--key-file", file]);
    }
}
