using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Buckets;

/// <summary>Answers for this node's replicas. A coordinator that was away may not have heard yet that they may have forgotten.</summary>
internal sealed class Witness(
    TimeProvider time, CoordinationOptions options, RangeCompleteness completeness, BucketLookup buckets) : IWitness
{
    public bool MayLackCatalog => !completeness.IsWitness;

    public bool IsUnsure(int range, long ringVersion, string bucket) => MayLackCatalog
        || (completeness.FilledUpTo(range, ringVersion, RecordKinds.All) is < int.MaxValue and var upTo
            && upTo < buckets.PropertiesOf(bucket).N);

    public async Task<bool> KnowsKindAsync(string bucket) =>
        (await buckets.FindTrustedAsync(CellNames.OwnerOf(bucket), time.GetUtcNow() + options.ReplicaTimeout)).Error is null;
}
