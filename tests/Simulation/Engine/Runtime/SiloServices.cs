using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace OrleansKv.Simulation.Engine;

/// <summary>The services of a silo.</summary>
internal sealed class SiloServices(IServiceCollection services) : ISiloBuilder
{
    public IServiceCollection Services => services;

    public static ISiloBuilder Add(IServiceCollection services)
    {
        services.AddLogging();
        services.AddOptions();
        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton(static provider => new SiloRuntime(
            provider.GetRequiredService<SimulatedCluster>(), provider.GetRequiredService<IOptions<SiloOptions>>().Value.SiloName, provider));
        services.AddSingleton<ILocalSiloDetails>(static provider => provider.GetRequiredService<SiloRuntime>());
        services.AddSingleton<IGrainFactory>(static provider => provider.GetRequiredService<SiloRuntime>().GrainFactory);
        services.AddSingleton<IClusterMembershipService>(static provider => provider.GetRequiredService<SiloRuntime>().Membership);
        services.AddHostedService<SiloHostedService>();
        return new SiloServices(services);
    }
}
