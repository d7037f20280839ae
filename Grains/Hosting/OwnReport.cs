using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Reaping;
using OrleansKv.Services.Handoff;
using OrleansKv.Services.Scrub;
using OrleansKv.Storage;
using OrleansKv.Time;
using OrleansKv.Traffic;

namespace OrleansKv.Hosting;

/// <summary>Gathers what a node says of itself in <c>kv status</c>.</summary>
internal sealed class OwnReport(
    Peers peers, HintTable hints, ReadRepair readRepair, WorkUnderWay requests, INodeStore store, NodeMemory memory, ScrubProgress scrub,
    RecentOverload overload, IRefusedCommands? redis = null)
{
    public async ValueTask<NodeReport> GetAsync()
    {
        var antiEntropy = peers.Grains.GetGrain<IAntiEntropyGrain>(peers.Node).GetSummaryAsync().AsTask();
        var reaping = peers.Grains.GetGrain<IReapGrain>(peers.Node).GetStatusAsync().AsTask();
        await Task.WhenAll(antiEntropy, reaping);
        return new NodeReport(hints.View(), await antiEntropy, await reaping, readRepair.Counts, peers.Members.Current.Opinions())
        {
            Load = new NodeLoad(requests.Pieces, requests.Ended, store.DataBytes),
            ClockOffset = peers.Time is ClusterClock { IsChecked: true } clock ? clock.Read().Offset : null,
            ReleaseLevel = FeatureLevel.Latest,
            AllowedLevel = peers.Options.AllowedLevel,
            Scrub = scrub.Status,
            RefusedCommands = redis?.Report() is { IsEmpty: false } refused ? refused : null,
            Overload = overload.Report(),
            Troubles = FindTroubles().ToImmutableArray() is { IsEmpty: false } troubles ? troubles : null,
        };
    }

    private IEnumerable<NodeTrouble> FindTroubles()
    {
        if (store.Disk is { Level: not DiskLevel.Normal } disk)
            yield return new(NodeTrouble.DiskFull, $"its disk is full: only {disk.FreeBytes >> 20} MiB of its reserve are free");
        else if (store.Meter is { WasFull: true }) yield return new(NodeTrouble.DiskFull, "its disk is full: a write has just failed");
        if (memory.Level != MemoryLevel.Normal) yield return new(NodeTrouble.MemoryFull, "its memory is full: it refuses new keys");
    }
}
