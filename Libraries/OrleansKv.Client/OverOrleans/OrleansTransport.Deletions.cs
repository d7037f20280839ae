using System.Collections.Immutable;
using OrleansKv.Deletions;
using OrleansKv.Membership;

namespace OrleansKv.Client.OverOrleans;

internal sealed partial class OrleansTransport
{
    public async Task<KvDeletion> StartDeletionAsync(
        string address, string bucket, KvDeletionScope scope, string? prefix, CancellationToken cancellationToken) => DeletionsOf(
        await CallAsync(
            address, (IClusterGrain grain) => grain.StartDeletionAsync(bucket, (DeletionScope)scope, prefix), cancellationToken))[0];

    public async Task<ImmutableArray<KvDeletion>> ListDeletionsAsync(string address, string bucket, CancellationToken cancellationToken) =>
        DeletionsOf(await CallAsync(address, (IClusterGrain grain) => grain.ListDeletionsAsync(bucket), cancellationToken));

    private static ImmutableArray<KvDeletion> DeletionsOf(DeletionsResult result) =>
        result.Error is { } error ? throw CoordinatorErrors.Of(error, 0) : [.. result.Deletions.Select(DeletionOf)];

    private static KvDeletion DeletionOf(DeletionStatus status) => new()
    {
        Id = status.Id,
        Scope = (KvDeletionScope)status.Scope,
        Prefix = status.Prefix,
        To = status.To,
        Cutoff = status.Cutoff,
        State = (KvDeletionState)status.State,
        Percent = status.Percent,
        PendingNodes = status.PendingNodes,
    };
}
