using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Access;

namespace OrleansKv.Services.Access.Clients;

/// <summary>Stands for the check of calls through gateways, of which there are none here.</summary>
internal sealed class ClientCalls : IAccessCheck
{
    /// <summary>Lets every call pass.</summary>
    public static void AddTo(ISiloBuilder silo) => silo.Services.AddSingleton<IAccessCheck, ClientCalls>();

    public Task<TResult> RunAsync<TResult>(AccessNeed need, object? request, Func<Task<TResult>> call) => call();
}
