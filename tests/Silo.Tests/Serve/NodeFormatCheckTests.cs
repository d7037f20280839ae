using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Serve;
using OrleansKv.Services.Rebalancing;

namespace OrleansKv.Silo.Serve;

public sealed class NodeFormatCheckTests
{
    [Fact]
    public async Task A_node_starts_beside_one_of_the_same_format_and_is_refused_with_another_one()
    {
        var ports = NodePorts.Find(3);
        await using var first = Node(ports, 1, NodeFormat.Version);
        await first.StartAsync();
        await using var second = Node(ports, 2, NodeFormat.Version);
        await second.StartAsync();

        var third = Node(ports, 3, NodeFormat.Version + 1);
        var reason = StartFailure.ReasonOf(await Record.ExceptionAsync(() => third.StartAsync()));
        // Orleans does not stop a silo whose start has failed. If it is only disposed of, it keeps a core busy until the process ends.
        await third.Services.GetRequiredService<ISiloLifecycleSubject>().OnStop(CancellationToken.None);

        Assert.Equal(
            "Node 'node-3' stores and sends data in format 2, and node 'node-1' in format 1. Run a release with format 1.",
            reason?.Message);
        await second.StopAsync();
        await first.StopAsync();
    }

    /// <summary>A node whose silo shares a membership table with the others.</summary>
    private static WebApplication Node(NodePorts[] ports, int number, int format)
    {
        var builder = WebApplication.CreateBuilder(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"]);
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(ports[number - 1].Silo, ports[number - 1].Gateway, new IPEndPoint(IPAddress.Loopback, ports[0].Silo))
            .Configure<SiloOptions>(options => options.SiloName = $"node-{number}")
            .AddOrleansKv(new KvNodeOptions { Members = UpCluster.Members(3) }));
        builder.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            provider => ActivatorUtilities.CreateInstance<NodeFormatCheck>(provider, format));
        return builder.Build();
    }
}
