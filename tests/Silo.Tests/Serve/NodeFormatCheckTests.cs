using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Ring;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Serve;

public sealed class NodeFormatCheckTests
{
    [Fact]
    public async Task A_node_starts_beside_one_of_the_same_format_and_is_refused_with_another_one()
    {
        using var data = new DataDirectory();
        await using var first = Node(data, "node-1", NodeFormat.Version);
        await first.StartAsync();
        await using var second = Node(data, "node-2", NodeFormat.Version);
        await second.StartAsync();

        var third = Node(data, "node-3", NodeFormat.Version + 1);
        var reason = StartFailure.ReasonOf(await Record.ExceptionAsync(() => third.StartAsync()));
        // Orleans does not stop a silo whose start has failed. If it is only disposed of, it keeps a core busy until the process ends.
        await third.Services.GetRequiredService<ISiloLifecycleSubject>().OnStop(CancellationToken.None);

        Assert.Equal(
            "Node 'node-3' stores and sends data in format 2, and node 'node-1' in format 1. Run a release with format 1.",
            reason?.Message);
        await second.StopAsync();
        await first.StopAsync();
    }

    private static WebApplication Node(DataDirectory data, string name, int format)
    {
        var ports = NodePorts.Find(1)[0];
        var builder = WebApplication.CreateBuilder(
        [
            "--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None", "--Kv:Members=node-1,node-2,node-3", $"--Kv:Node:Name={name}",
            $"--Kv:Node:SiloPort={ports.Silo}", $"--Kv:Node:GatewayPort={ports.Gateway}",
            $"--Kv:Clustering:Directory={data.Info.FullName}", "--Kv:Store:Kind=memory",
        ]);
        ServeSilo.Add(builder, ServeConfiguration.Read(builder.Configuration), null, static _ => { });
        builder.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            provider => ActivatorUtilities.CreateInstance<NodeFormatCheck>(provider, format));
        return builder.Build();
    }
}
