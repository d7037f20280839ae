using OrleansKv.Deletions;

namespace OrleansKv.Client.Api.Fakes;

/// <summary>Answers calls about deletions, and deletes nothing.</summary>
public sealed partial class FakeCluster : IDeletionGrain
{
    async ValueTask<DeletionsResult> IDeletionGrain.StartAsync(string bucket, DeletionScope scope, string? prefix) =>
        new(Fault is null ? null : await Fault(CancellationToken.None), [new("id", scope, prefix, default, DeletionState.Done, 100, [])]);

    ValueTask<DeletionsResult> IDeletionGrain.TrimAsync(string bucket, string partition, string? to) =>
        ((IDeletionGrain)this).StartAsync(bucket, DeletionScope.Prefix, partition);

    async ValueTask<DeletionsResult> IDeletionGrain.ListAsync(string bucket) =>
        new(Fault is null ? null : await Fault(CancellationToken.None), []);
}
