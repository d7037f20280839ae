using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Serve;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Export;

namespace OrleansKv.Silo.Serve;

public sealed class StopSignalsTests : IDisposable
{
    private static readonly Dictionary<string, string> NoVariables = [];
    private readonly DirectoryInfo _tables = Directory.CreateTempSubdirectory("orleanskv-signals-");

    public void Dispose() => _tables.Delete(recursive: true);

    [Fact]
    public async Task A_front_door_that_waits_for_its_gateways_ends_with_0_when_it_is_told_to_stop()
    {
        using var gateway = RefusingPort();
        await using var door = KvProcess.FrontDoor(NoVariables, $"--Kv:Gateways:0={gateway.LocalEndPoint}", "--urls=http://127.0.0.1:0");
        await Eventually.TrueAsync(
            () => Task.FromResult(door.Said.Contains("cannot be reached yet", StringComparison.Ordinal)), () => $"it waits:\n{door.Said}");
        await StopsWithZeroAsync(door);
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_node_that_waits_for_its_store_ends_with_0_when_it_is_told_to_stop()
    {
        using var database = new TcpListener(IPAddress.Loopback, 0);
        database.Start();
        await using var node = KvProcess.ServeAlone(
            NoVariables, "--Kv:Node:StopTimeout=00:00:02", $"--Kv:Clustering:Directory={_tables.FullName}", "--Kv:Store:Kind=Postgres",
            $"--Kv:Store:ConnectionString=Host={database.LocalEndpoint};Username=kv;Database=kv").Node;
        // The database never answers, so the signal comes during the start.
        using var silent = await database.AcceptSocketAsync().WaitAsync(Eventually.Patience);
        await StopsWithZeroAsync(node);
    }

    [Fact]
    public async Task A_node_that_still_starts_ends_when_its_parent_closes_its_input()
    {
        using var database = RefusingPort();
        await using var node = KvProcess.ServeAlone(
            NoVariables, ServeCommand.WithParent, "--Kv:Store:Kind=Memory", "--Kv:Clustering:Kind=AdoNet",
            $"--Kv:Clustering:ConnectionString=Host={database.LocalEndPoint};Username=kv;Database=kv").Node;
        var (code, _) = await node.StopAsync().WaitAsync(Eventually.Patience);
        Assert.True(code == 0, $"It ended with {code}:\n{node.Said}");
    }

    [Fact]
    public async Task A_cluster_that_is_told_to_stop_while_its_front_door_starts_says_so()
    {
        var error = await Assert.ThrowsAsync<IOException>(
            () => UpApplication.StartAsync(new UpSettings(1, 0, StoreSettings.Memory), CancellationToken.None, StopAsASignalDoes));
        Assert.Equal("It was told to stop.", error.Message);

        static void StopAsASignalDoes(WebApplication door) => door.Lifetime.StopApplication();
    }

    /// <summary>The port is bound and nobody listens at it, so each connection is refused.</summary>
    private static Socket RefusingPort()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }

    private static async Task StopsWithZeroAsync(KvProcess process)
    {
        await process.TerminateAsync();
        var code = await process.EndedAsync();
        Assert.True(code == 0, $"It ended with {code}:\n{process.Said}");
    }
}
