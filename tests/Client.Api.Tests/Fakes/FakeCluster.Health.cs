using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Fakes;

public sealed partial class FakeCluster : IHealthGrain
{
    internal Func<NodeHealth> Health { get; set; } = static () => new(IsWritable: true, HasMajority: true, IsFull: false);

    ValueTask<NodeHealth> IHealthGrain.GetHealthAsync() => new(Health());
}
