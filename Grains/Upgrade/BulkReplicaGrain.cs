using OrleansKv.Pinning;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Serves the bulk writes of the previous release, which does not send them over the link.</summary>
internal sealed class BulkReplicaGrain(Peers peers) : PinnedGrain, IBulkReplicaGrain
{
    private readonly BulkReplicas _replicas = new(peers);

    public async ValueTask<ImmutableArray<Probed>> ProbeAsync(string bucket, int completeUpTo, ImmutableArray<BulkKey> keys) =>
        ((BulkProbeDone)await _replicas.ServeAsync(new BulkProbeCall(bucket, completeUpTo, keys))).Answers;

    public async ValueTask<ImmutableArray<BulkMinted>> MintAsync(
        string bucket, ConflictPolicy conflict, DateTimeOffset deadline, ImmutableArray<BulkMint> writes) =>
        ((BulkMintDone)await _replicas.ServeAsync(new BulkMintCall(bucket, conflict, deadline, writes))).Answers;

    public async ValueTask<ImmutableArray<WriteStatus>> MergeAsync(
        string bucket, ConflictPolicy conflict, ImmutableArray<BulkMerge> sets) =>
        ((BulkMergeDone)await _replicas.ServeAsync(new BulkMergeCall(bucket, conflict, sets))).Answers;
}
