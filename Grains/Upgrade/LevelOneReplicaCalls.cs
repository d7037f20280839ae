using OrleansKv.Configuration;
using OrleansKv.Coordination;
using OrleansKv.Pacing;
using OrleansKv.Replicas;

namespace OrleansKv.Upgrade;

/// <summary>Sends merges in the form that the links of level 1 understand. It has no place for hints.</summary>
internal sealed class LevelOneReplicaCalls(WorkUnderWay requests, NodeLinks links, ProcessLoad? process = null)
    : ReplicaCalls(requests, links, process)
{
    protected override LinkMessage? CallOf(NodeLink link, int range, MergeCommand merge) => link.Packs || merge.StandIn is not null
        ? base.CallOf(link, range, merge)
        : new MergeCall(merge.Key.Bucket, merge.Conflict, new(new(merge.Key.Key, range, merge.RingVersion), EncodedSets.Encode(merge.Set)))
        {
            KindVersion = merge.KindVersion,
        };
}
