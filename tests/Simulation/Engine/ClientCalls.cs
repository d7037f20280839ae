using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Access.Clients;

/// <summary>Stands for the check of calls through gateways, of which there are none here.</summary>
internal sealed class ClientCalls : Coordination.IAccessCheck
{
    /// <summary>Lets every call pass.</summary>
    public static void AddTo(ISiloBuilder silo) => silo.Services.AddSingleton<Coordination.IAccessCheck, ClientCalls>();

    public Task<TResult> RunAsync<TResult>(AccessNeed need, object? request, Func<Task<TResult>> call) => call();
}

/// <summary>Marks the grains that clients may call, as there.</summary>
internal interface IOpenToClients;
