using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using OrleansKv.Logging;

namespace OrleansKv.Access.Clients;

/// <summary>Has a silo check the calls of clients.</summary>
internal static class ClientCalls
{
    public static void AddTo(ISiloBuilder silo)
    {
        silo.Services.AddSingleton<ClientCallCheck>();
        silo.Services.AddSingleton<ClientCallFilter>(static services => services.GetRequiredService<ClientCallCheck>().InvokeAsync);
        silo.Services.AddSingleton<ClosedGrains>().LogSparingly<ClosedGrains>();
        silo.Services.AddSingleton<Coordination.IAccessCheck>(static services => services.GetRequiredService<ClientCallCheck>());
        // Behind whatever else is there for connections: what encrypts them has its turn first.
        silo.Services.PostConfigure<SiloConnectionOptions>(static options => options.ConfigureGatewayInboundConnection(GatewayGuard.AddTo));
    }
}
