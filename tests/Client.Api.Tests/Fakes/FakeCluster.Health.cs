using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Fakes;

public sealed partial class FakeCluster : IHealthGrain, IDrainGrain
{
    internal Func<NodeHealth> Health { get; set; } = static () => new(IsWritable: true, HasMajority: true, IsFull: false);

    internal DrainReply DrainReply { get; set; } = new(DrainStatus.Done, null);

    public List<(string Node, bool IsDrained)> Drains { get; } = [];

    ValueTask<NodeHealth> IHealthGrain.GetHealthAsync() => new(Health());

    async ValueTask<DrainReply> IDrainGrain.SetDrainedAsync(string node, bool isDrained)
    {
        if (Fault is not null)
            await Fault(CancellationToken.None);
        Drains.Add((node, isDrained));
        return DrainReply;
    }
}
