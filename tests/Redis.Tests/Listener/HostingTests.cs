using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo;

namespace OrleansKv.Redis;

public sealed class HostingTests
{
    private const string RunOrRefused = "^(:|-UNAVAILABLE .* stopping.$|-BARRIER )";

    [Theory]
    [InlineData("Port", "65536")]
    [InlineData("BucketPrefix", "a/b")]
    [InlineData("Databases", "0")]
    [InlineData("MaxPipelineDepth", "0")]
    [InlineData("Address", "127.0.0.2")]
    public void A_setting_that_cannot_be_used_is_named(string name, string value)
    {
        var variables = new ConfigurationBuilder().AddInMemoryCollection([new($"Kv:Redis:{name}", value)]).Build();
        var refusal = Assert.Throws<ArgumentException>(() => UpVariables.Apply(new(1, 0, StoreSettings.Memory), variables));
        Assert.Matches($"Redis(:|__){name}", refusal.Message);
    }

    [Fact]
    public async Task A_taken_port_of_any_node_is_named()
    {
        var (port, error) = (TestPorts.Free(2), new StringWriter());
        using var other = new TcpListener(IPAddress.Loopback, port + 1);
        other.Start();
        Assert.Equal(1, await KvCommandLine.RunAsync($"up --nodes 2 --store memory --port 0 --redis {port}".Split(' '), error, error));
        Assert.Contains($"Port {port + 1} is taken. --redis", error.ToString());
    }

    [Fact]
    public async Task A_stop_answers_all_of_a_pipeline_under_way_and_closes_idle_connections()
    {
        await using var cluster = await RedisCluster.StartAsync(1);
        Assert.Contains($"redis-cli -p {cluster.PortOf(0)}", StartMessage.For(cluster.Up));
        using RespClient idle = await cluster.ConnectAsync(), busy = await cluster.ConnectAsync();
        Assert.Equal(":0", await idle.RunAsync("WAIT 1 0"));
        await busy.SendAsync("INCR a\r\nINCR");
        Assert.Equal(":1\r\n", await busy.ReadAsync());
        var stop = cluster.Up.Cluster.StopAsync(CancellationToken.None);
        Assert.Equal("", await idle.ReadToEndAsync());
        await busy.SendAsync(" a\r\n");
        Assert.Matches("^(:2|-UNAVAILABLE .* stopping.)\r\n$", await busy.ReadToEndAsync());
        await stop;
    }

    [Fact, Trait("Part", "slow")]
    public async Task All_listeners_of_a_process_stop_before_its_first_node_does()
    {
        await using var cluster = await RedisCluster.StartAsync(2);
        using var client = await cluster.ConnectAsync(1);
        await client.SendAsync(string.Concat(Enumerable.Repeat("INCR a\r\nWAIT 0 0\r\n", 20_000)));
        await client.ReadAsync();
        var replies = client.ReadToEndAsync();
        await cluster.DisposeAsync();
        Assert.All((await replies).Split("\r\n")[..^1], static reply => Assert.Matches(RunOrRefused, reply));
    }

    [Fact, Trait("Part", "slow")]
    public async Task A_stop_refuses_the_rest_of_a_long_pipeline_rather_than_cut_it()
    {
        await using var cluster = await RedisCluster.StartAsync(1);
        using var client = await cluster.ConnectAsync();
        await client.SendAsync(string.Concat(Enumerable.Repeat("INCR a\r\nWAIT 0 0\r\n", 20_000)));
        await client.ReadAsync();
        var replies = client.ReadToEndAsync();
        await cluster.Up.Cluster.StopAsync(CancellationToken.None);
        var lines = (await replies).Split("\r\n")[..^1];
        Assert.Equal(39_999, lines.Length);
        Assert.All(lines, static reply => Assert.Matches(RunOrRefused, reply));
    }

    [Theory, Trait("Part", "slow")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Nodes_that_are_restarted_or_added_serve_at_their_ports(bool areProcesses)
    {
        await using var cluster = await RedisCluster.StartAsync(3, up => up with { HasFaults = areProcesses });
        using var first = await cluster.ConnectAsync(1);
        await Eventually.TrueAsync(async () => await first.RunAsync("SET a 1") == "+OK", "it is written");
        Assert.True(await cluster.Up.Cluster.KillAsync("node-2"));
        Assert.Equal("", await first.ReadToEndAsync());
        await Assert.ThrowsAsync<SocketException>(() => cluster.ConnectAsync(1));
        Assert.True(await cluster.Up.Cluster.RestartAsync("node-2"));
        Assert.True(await cluster.Up.Cluster.StartNewAsync("node-4", null, null));
        foreach (var node in new[] { 1, 3 })
        {
            using var client = await cluster.ConnectAsync(node);
            await Eventually.TrueAsync(async () => await client.RunAsync("GET a") == "$1 1", $"node {node} serves the key");
        }
    }

    [Fact, Trait("Part", "slow")]
    public async Task A_node_of_its_own_takes_only_TLS_and_keeps_its_HTTP_address()
    {
        var (port, directory) = (TestPorts.Free(4), Directory.CreateTempSubdirectory("kv-redis-").FullName);
        Assert.Equal(0, await KvCommandLine.RunAsync(["certs", directory, "--nodes", "a"], TextWriter.Null, TextWriter.Null));
        using var node = new ChildProgram(
            "dotnet", typeof(KvCommandLine).Assembly.Location, "serve", "--name=a", "--members=a", $"--address=127.0.0.1:{port + 1}",
            $"--seeds=127.0.0.1:{port + 1}", $"--Kv:Node:GatewayPort={port + 2}", $"--urls=http://127.0.0.1:{port + 3}",
            $"--Kv:Redis:Port={port}", "--Kv:Redis:Tls=true", "--Kestrel:Certificates:Default:Path=a/tls.crt",
            "--Kestrel:Certificates:Default:KeyPath=a/tls.key")
        { Directory = directory }.Start(pipeError: false);
        try
        {
            var cli = new ChildProgram("redis-cli", "-p", $"{port}", "--tls", "--cacert", $"{directory}/ca.crt", "SET", "a", "secret");
            await Eventually.TrueAsync(async () => (await cli.RunAsync()).Output == "OK\n", "it takes TLS");
            using var plain = await RespClient.ConnectAsync(port);
            await plain.SendAsync(RespClient.Encode("GET", "a"));
            Assert.DoesNotContain("secret", await plain.ReadToEndAsync());
            using var http = new HttpClient();
            Assert.Equal("secret", await http.GetStringAsync($"http://127.0.0.1:{port + 3}/v1/buckets/redis-0/keys/a"));
        }
        finally
        {
            node.Kill();
            await node.WaitForExitAsync();
            Directory.Delete(directory, recursive: true);
        }
    }
}
