using System.Net;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Admission.Memory;
using OrleansKv.Client.Api.Access;

namespace OrleansKv.Client.Api.Hosting.Connections;

/// <summary>
/// Puts the listeners of Kestrel and Orleans under the <see cref="ConnectionBudget"/>. Middleware would be too late: both accept any
/// number of connections before it runs for the first.
/// </summary>
internal sealed class BudgetedListeners(IConnectionListenerFactory sockets, bool isOfOrleans, IServiceProvider services)
    : IConnectionListenerFactory
{
    /// <summary>Call it once, after the web server and the silo were added. Windows has no limit of open files.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (OperatingSystem.IsWindows()) return;
        for (var i = 0; i < services.Count; i++)
        {
            if (services[i] is var inner && inner.ServiceType != typeof(IConnectionListenerFactory)) continue;
            services[i] = ServiceDescriptor.KeyedSingleton<IConnectionListenerFactory>(
                inner.ServiceKey, (provider, _) => new BudgetedListeners(Create(inner, provider), inner.IsKeyedService, provider));
        }
    }

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var isSiloPort = isOfOrleans
            && (endpoint as IPEndPoint)?.Port == services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint.Port;
        var isHttp = !isOfOrleans && services.GetService<ApiOptions>() is not null;
        var kind = isSiloPort ? PortKind.Peers : isHttp ? PortKind.Http : PortKind.Sessions;
        var listener = await sockets.BindAsync(endpoint, cancellationToken);
        var logger = services.GetRequiredService<ILogger<ConnectionBudget>>();
        var heads = isHttp ? services.GetService<FrontDoorAdmission>()?.Heads : null;
        return new Listener(listener, ConnectionBudget.OfProcess.Open(kind, logger), heads);
    }

    private static IConnectionListenerFactory Create(ServiceDescriptor inner, IServiceProvider provider) => (IConnectionListenerFactory)(
        (inner.IsKeyedService
            ? inner.KeyedImplementationInstance ?? inner.KeyedImplementationFactory?.Invoke(provider, inner.ServiceKey)
            : inner.ImplementationInstance ?? inner.ImplementationFactory?.Invoke(provider))
        ?? ActivatorUtilities.CreateInstance(provider, inner.IsKeyedService ? inner.KeyedImplementationType! : inner.ImplementationType!));

    private sealed class Listener(IConnectionListener inner, ConnectionBudget.Port port, BufferShare? heads) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await inner.AcceptAsync(cancellationToken) is { } connection)
            {
                if (ConnectionBudget.OfProcess.TryAdmit(port, connection))
                {
                    if (heads is not null) RequestHeads.Watch(connection, heads);
                    return connection;
                }

                connection.Abort();
                await connection.DisposeAsync();
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            ConnectionBudget.OfProcess.Close(port);
            return inner.UnbindAsync(cancellationToken);
        }

        public ValueTask DisposeAsync()
        {
            ConnectionBudget.OfProcess.Close(port);
            return inner.DisposeAsync();
        }
    }
}
