using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Coordination;

/// <summary>Checks a call of such a grain, and makes it if it is allowed.</summary>
internal delegate Task ClientCallFilter(IIncomingGrainCallContext context);

/// <summary>
/// Marks the grains that clients of the cluster may call, and has these calls checked. Calls of all others cost nothing more: clients do not
/// get through to them. A filter for the whole silo would make every call between nodes slower.
/// </summary>
internal interface IOpenToClients : IIncomingGrainCallFilter
{
    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) =>
        context.TargetContext.ActivationServices.GetRequiredService<ClientCallFilter>()(context);
}
