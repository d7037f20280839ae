using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Access;
using OrleansKv.Services.Rebalancing;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;
using OrleansKv.Transfer;

namespace OrleansKv.Hosting;

/// <summary>
/// What a node tells one that plans or follows a change of the ring: who it is, what it holds, and how far its moves are. Used in the turns
/// of the ring grain.
/// </summary>
internal sealed class PlanFacts(
    RingAgreement agreement, Peers peers, INodeStore store, NodeKeys keys, AutoJoin autoJoin, KvNodeOptions options,
    IOptions<ClusterOptions> cluster)
{
    /// <exception cref="IOException">The node's store does not take what tells its data directory from others.</exception>
    public async ValueTask<NodeIntroduction> IntroduceAsync()
    {
        await agreement.KeepAsync();
        var identity = agreement.Identity ?? throw new IOException("Its data directory cannot be written.");
        var (own, credentials) = (options.MemberOf(peers.Node), await keys.CredentialsAsync());
        var holdsKeys = store.Index?.Damage is not null || (await store.ListRangesAsync()).Any(range => range < options.Ring.KeyRanges);
        return new NodeIntroduction(
            cluster.Value.ClusterId, options.Ring.KeyRanges, options.Ring.TokensPerWeight, options.Ring.LoadBound,
            agreement.State.Catalog is null ? NodeFormat.Version : Math.Max(FeatureLevel.Catalog, peers.Catalog.State.Level),
            peers.Time.GetUtcNow(), identity, own.Weight, options.Zone ?? own.Zone, holdsKeys)
        {
            ReleaseLevel = FeatureLevel.Latest,
            AllowedLevel = peers.Options.AllowedLevel,
            ClusterLevel = peers.Catalog.State.Level,
            Credentials = credentials,
        };
    }

    public async ValueTask<ImmutableArray<RangeSize>> GetSizesAsync()
    {
        var keyRanges = peers.Ring.Snapshot.KeyRanges;
        if (store is not (OpenedNodeStore { DataBytes: null } or MemoryNodeStore))
            return [.. (await store.GetSizesAsync()).Where(size => size.Range < keyRanges)];
        // The PostgreSQL store and the memory store would list all their keys to count them.
        var sizes = ImmutableArray.CreateBuilder<RangeSize>();
        foreach (var range in (await store.ListRangesAsync()).Where(range => range < keyRanges))
            sizes.Add(new RangeSize(range, await peers.Grains.Replica<IReplicaTransferGrain>(range, peers.Node).CountKeysAsync(), 0));
        return sizes.ToImmutable();
    }

    public async ValueTask<MoveReport> GetMovesAsync()
    {
        var moves = await peers.Grains.GetGrain<IAntiEntropyGrain>(peers.Node).GetMovesAsync();
        autoJoin.NoteMoves();
        return new MoveReport(peers.Node, peers.Ring.DurableVersion, agreement.Identity, moves)
        {
            CatalogVersion = agreement.StoredCatalog,
        };
    }
}
