using System.Text.RegularExpressions;
using OrleansKv.Cluster.Network;
using OrleansKv.Infra;

namespace OrleansKv.Cluster.Containers;

/// <summary>The images and the Compose file in real containers, used as docs/operate/containers.md says.</summary>
[Trait("Part", "slow")]
public sealed partial class ContainerTests(Podman podman) : IClassFixture<Podman>
{
    /// <summary>The log event of a store that takes itself for a copy.</summary>
    private const string Copied = "[1625]";

    private static readonly string Tool = Path.Combine(AppContext.BaseDirectory, "kv.dll");

    private Dictionary<string, string> _client = [];

    [NetworkFact]
    public async Task The_image_alone_is_a_protected_store_that_survives_a_change_of_owner()
    {
        await podman.RunAsync(
            "run", "--detach", "--name=one", "--read-only", "--read-only-tmpfs=false", "--volume=one:/data",
            "--publish=127.0.0.1:18080:8080", Podman.NodeImage);
        var log = "";
        await Eventually.TrueAsync(async () => KeyCommand().IsMatch(log = await podman.LogOfAsync("one")), () => $"it starts:\n{log}");
        var key = await podman.RunAsync(["exec", "one", .. KeyCommand().Match(log).Groups[1].Value.Split(' ')]);
        Assert.DoesNotContain(key, log);
        Assert.DoesNotContain("warn:", log);

        _client = new() { ["KV_URL"] = "http://127.0.0.1:18080" };
        Assert.Contains("KV_KEY", (await Kv("get", "b", "k").RunAsync()).Error);
        _client["KV_KEY"] = key;
        await Kv("put", "b", "k", "value").SucceedAsync();
        await podman.RunAsync("healthcheck", "run", "one");

        await podman.RunAsync("stop", "one");
        Assert.Equal("0", await podman.RunAsync("inspect", "--format={{.State.ExitCode}}", "one"));
        var volume = await podman.RunAsync("volume", "inspect", "--format={{.Mountpoint}}", "one");
        await podman.Inside("chown", "-R", "1654:1654", volume).SucceedAsync();
        await podman.RunAsync("start", "one");
        Assert.Equal("value", await SoonAsync("get", "b", "k"));
        Assert.DoesNotContain(Copied, await podman.LogOfAsync("one"));
        await podman.RunAsync("rm", "--force", "one");
    }

    [NetworkFact]
    public async Task The_compose_cluster_keeps_its_writes_through_a_kill_and_new_containers()
    {
        var folder = podman.PathOf("compose");
        await new ChildProgram("bash", "-ec", """
            mkdir "$0" && cd "$0"
            cp "$1"/{compose.yaml,haproxy.cfg} . && cp "$1/.env.example" .env
            dotnet "$2" certs certs --nodes node-1,node-2,node-3,node-4,node-5,front-door-1,front-door-2,balancer
            mkdir certs/access && openssl rand -hex 32 > certs/access/admin-key
            chmod -R a+rX certs/*/
            """, folder, RepositoryFiles.PathOf("infra/compose"), Tool).SucceedAsync();
        var key = (await File.ReadAllTextAsync($"{folder}/certs/access/admin-key")).Trim();
        _client = new() { ["KV_URL"] = "https://localhost:8080", ["KV_CA"] = $"{folder}/certs/ca.crt", ["KV_KEY"] = key };

        await ComposeAsync("up", "--detach", "--no-build");
        await SoonAsync("status", "--wait-healthy");
        await SoonAsync("bucket", "strict", "consistency=linearizable");
        await Kv("put", "b", "before", "1").SucceedAsync();
        await Kv("put", "strict", "before", "2").SucceedAsync();
        await Eventually.TrueAsync(async () => (await Redis("SET", "visits", "3").RunAsync()).Output == "OK\n", "Redis clients are served");

        await ComposeAsync("kill", "node-2");
        await SoonAsync("put", "strict", "after", "4");

        await ComposeAsync("stop");
        var ends = await podman.RunAsync("ps", "--all", "--filter=name=orleanskv", "--format={{.Names}} {{.ExitCode}}");
        Assert.Contains("node-2", Assert.Single(ends.Split('\n'), static end => end.EndsWith(" 137", StringComparison.Ordinal)));
        Assert.Equal(6, ends.Split('\n').Count(static end => !end.Contains("balancer") && end.EndsWith(" 0", StringComparison.Ordinal)));
        await ComposeAsync("down");
        await ComposeAsync("up", "--detach", "--no-build");
        await SoonAsync("status", "--wait-healthy");

        Assert.Equal("1", await SoonAsync("get", "b", "before"));
        Assert.Equal("2", await SoonAsync("get", "strict", "before"));
        Assert.Equal("4", await SoonAsync("get", "strict", "after"));
        await Eventually.TrueAsync(async () => (await Redis("GET", "visits").RunAsync()).Output == "3\n", "Redis clients read");
        Assert.DoesNotContain(Copied, await ComposeAsync("logs"));
        await ComposeAsync("down", "--volumes");

        Task<string> ComposeAsync(params string[] arguments) => podman.Inside(
            [RepositoryFiles.PathOf("artifacts/containers/compose/bin/docker-compose"), "-f", $"{folder}/compose.yaml", .. arguments])
            .SucceedAsync();

        ChildProgram Redis(params string[] command) => podman.Inside(["redis-cli", "--tls", "--cacert", _client["KV_CA"], .. command])
            .With(new Dictionary<string, string> { ["REDISCLI_AUTH"] = key });
    }

    private ChildProgram Kv(params string[] arguments) => podman.Inside(["dotnet", Tool, .. arguments]).With(_client);

    /// <summary>Repeats a command until it succeeds, and returns its output.</summary>
    private async Task<string> SoonAsync(params string[] arguments)
    {
        (int Code, string Output, string Error) last = (0, "", "");
        await Eventually.TrueAsync(async () => (last = await Kv(arguments).RunAsync()).Code == 0, () => $"kv {arguments[0]} works: {last}");
        return last.Output;
    }

    [GeneratedRegex("docker exec CONTAINER (.*)")]
    private static partial Regex KeyCommand();
}
