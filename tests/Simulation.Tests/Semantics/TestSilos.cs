using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Simulation.Engine;

namespace OrleansKv.Semantics;

/// <summary>Three silos of the simulator's engine, on the thread pool and in real time, for the tests that Microsoft.Orleans passes in Grains.Tests.</summary>
public sealed class TestSilos : IAsyncLifetime
{
    private readonly List<IHost> _hosts = [];

    public TestSilos() : this(new SimulatedClusterOptions())
    {
    }

    internal TestSilos(SimulatedClusterOptions options) => Cluster = new SimulatedCluster(options);

    internal SimulatedCluster Cluster { get; }

    /// <summary>Calls that come in at a silo, outside any grain. Silos are named Silo_0 and so on.</summary>
    public IGrainFactory At(int silo) => _hosts[silo].Services.GetRequiredService<IGrainFactory>();

    /// <summary>Ends a silo in no order, and makes it dead for the others, as Orleans' test cluster does.</summary>
    public Task KillAsync(int silo)
    {
        Cluster.Kill($"Silo_{silo}");
        foreach (var name in Cluster.Machines) Cluster.LatestOf(name).Membership.Remove($"Silo_{silo}");
        return Task.CompletedTask;
    }

    public async Task InitializeAsync()
    {
        for (var i = 0; i < 3; i++)
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.UseOrleans(silo =>
            {
                silo.UseSimulatedCluster(Cluster);
                silo.Configure<SiloOptions>(options => options.SiloName = $"Silo_{i}");
                PinnedGrains.Add(silo);
            });
            _hosts.Add(builder.Build());
            await _hosts[i].StartAsync();
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }
    }
}
