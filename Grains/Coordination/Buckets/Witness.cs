using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;

namespace OrleansKv.Coordination;

/// <summary>Answers for this node's replicas. A coordinator that was away may not have heard yet that they may have forgotten.</summary>
internal sealed class Witness(Peers peers, RangeCompleteness completeness, BucketLookup buckets) : IWitness
{
    public bool MayLackCatalog => !completeness.IsWitness && peers.Catalog.State.Level != FeatureLevel.Oldest;

    /// <summary>A copy may lack records of any kind. But a store of the oldest releases passes for one during its upgrade.</summary>
    private RecordKinds Kinds => peers.Catalog.State.Level == FeatureLevel.Oldest ? RecordKinds.Plain : RecordKinds.All;

    public bool IsUnsure(int range, long ringVersion, string bucket) => MayLackCatalog
        || (completeness.FilledUpTo(range, ringVersion, Kinds) is < int.MaxValue and var upTo && upTo < buckets.PropertiesOf(bucket).N);

    public async Task<bool> KnowsKindAsync(string bucket) =>
        (await buckets.FindTrustedAsync(CellNames.OwnerOf(bucket), peers.Time.GetUtcNow() + peers.Options.ReplicaTimeout)).Error is null;
}
