using OrleansKv.Coordination;
using OrleansKv.Partitions;

namespace OrleansKv.Client.Api.Fakes;

/// <summary>Answers calls about partitions, and stores nothing. Only the bucket "eventual" needs a deletion for a trim.</summary>
public sealed partial class FakeCluster : IPartitionGrain
{
    async ValueTask<AppendResult> IPartitionGrain.AppendAsync(AppendRequest request, CancellationToken cancellationToken) =>
        new(await FaultOfAsync(cancellationToken), [.. request.Values.Select(static (_, i) => $"p/{i + 1:D20}")], request.Values.Length);

    async ValueTask<TrimResult> IPartitionGrain.TrimAsync(TrimRequest request, CancellationToken cancellationToken) =>
        new(await FaultOfAsync(cancellationToken)) { NeedsDeletion = request.Bucket == "eventual" };

    async ValueTask<WaitResult> IPartitionGrain.WaitAsync(WaitRequest request, CancellationToken cancellationToken) =>
        new(await FaultOfAsync(cancellationToken), HasKeys: true);

    private ValueTask<RequestError?> FaultOfAsync(CancellationToken cancellationToken) => Fault?.Invoke(cancellationToken) ?? default;
}
