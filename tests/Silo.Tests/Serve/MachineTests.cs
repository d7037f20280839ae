using OrleansKv.Redis;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Serve;

/// <summary>A real node on a machine with unlucky settings.</summary>
public sealed class MachineTests : IDisposable
{
    private readonly DataDirectory _data = new();

    private string Store => Path.Combine(_data.Info.FullName, "store");

    public void Dispose() => _data.Dispose();

    [Fact]
    [Trait("Part", "slow")]
    public async Task With_1024_open_files_and_900_idle_connections_on_each_port_a_node_takes_writes_and_warns()
    {
        var (redis, idle) = (TestPorts.Free(1), new List<RespClient>());
        await using var node = new LoneNode(Store, "sh", "-c", $"ulimit -n 1024; Kv__Redis__Port={redis} exec \"$@\"", "sh");
        await node.CreateAsync();
        using var early = await RespClient.ConnectAsync(redis);
        Assert.Equal("+PONG\r\n", await early.CallAsync("PING"));
        Assert.DoesNotContain("[5130]", node.Log);
        // Each write needs a new connection, and together they need new segments.
        node.Http.DefaultRequestHeaders.ConnectionClose = true;
        try
        {
            foreach (var port in Enumerable.Range(node.Http.BaseAddress!.Port, 3).Prepend(redis))
            {
                for (var i = 0; i < 900; i++) idle.Add(await RespClient.ConnectAsync(port));
                for (var i = 0; i < 3; i++) await PutAsync(node, $"{port}-{i}");
            }

            Assert.Equal("+PONG\r\n", await early.CallAsync("PING"));
        }
        finally
        {
            idle.ForEach(static connection => connection.Dispose());
        }

        await node.StopAsync();
        Assert.Contains("near its limit of 1024 open files", node.Log);
        Assert.DoesNotMatch("Too many open files|fail:|crit:", node.Log);
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_node_keeps_its_files_private_withdraws_its_former_admin_key_and_ends_when_its_directory_is_moved()
    {
        // Each start has another key.
        const string Start = "umask 0; Kv__Access__AdminKey=$(printf %032d $$) Kv__AntiEntropy__Interval=30 exec \"$@\"";
        const string Withdrawal = "no member has it in its settings any more";
        await using var node = new LoneNode(Store, "sh", "-c", Start, "sh");
        await node.StartAsync();
        await node.UntilAsync("the key is stored", async () =>
            (await new ChildProgram("grep", "-rq", "configured", Store).RunAsync()).Code == 0);
        await node.StopAsync();
        Assert.Contains("which means 30 days", node.Log);
        Assert.DoesNotContain(Withdrawal, node.Log);
        Assert.NotEmpty(Directory.GetFiles(Store, "*.sst", SearchOption.AllDirectories));
        Assert.Equal("", await new ChildProgram("find", Store, "-perm", "/077").SucceedAsync());

        await node.StartAsync();
        await AwaitLogAsync(node, Withdrawal);
        Directory.Move(Store, $"{Store}.moved");
        await AwaitLogAsync(node, "is no longer the file that the node has open");
        await AwaitLogAsync(node, "stops serving because its store has failed");
    }

    private static Task AwaitLogAsync(LoneNode node, string text) =>
        node.UntilAsync(text, () => Task.FromResult(node.Log.Contains(text, StringComparison.Ordinal)));

    private static Task PutAsync(LoneNode node, string key) => node.UntilAsync("a write succeeds", async () =>
    {
        using var value = new ByteArrayContent(new byte[1_000_000]);
        using var answer = await node.Http.PutAsync($"/v1/buckets/b/keys/{key}", value);
        return answer.IsSuccessStatusCode;
    });
}
