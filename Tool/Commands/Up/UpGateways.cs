using Orleans.Messaging;

namespace OrleansKv.Silo.Up;

/// <summary>The gateways of the nodes through which client requests enter: what a load balancer would know from its health checks.</summary>
internal sealed class UpGateways(Func<IEnumerable<UpNode>> nodes) : IGatewayListProvider
{
    /// <summary>How soon the front door follows.</summary>
    public static readonly TimeSpan RefreshPeriod = TimeSpan.FromMilliseconds(500);

    public TimeSpan MaxStaleness => RefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public Task<IList<Uri>> GetGateways() => Task.FromResult<IList<Uri>>([.. nodes().Where(static node => node.IsEntry).Select(static node => node.Gateway.ToGatewayUri())]);
}
