using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Storage;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Catalog;

/// <summary>Serves other nodes' calls about the catalog.</summary>
internal sealed class CatalogGrain(
    ClusterCatalog catalog, RingAgreement agreement, CatalogJournal journal, Peers peers, INodeStore store, BucketsInUse inUse,
    Handshakes handshakes)
    : PinnedGrain, ICatalogGrain
{
    public async ValueTask StartAsync() => await catalog.Starting;

    public async ValueTask<bool> IsInUseAsync(string bucket) => await inUse.HasAsync(bucket);

    public async ValueTask<CatalogNews> SyncAsync(CatalogNews news) =>
        await (news.Card is { } card ? handshakes.AnswerAsync(card, news.Marks) : LearnAsync(news));

    private Task<CatalogNews> LearnAsync(CatalogNews news) => catalog.InTurnAsync(async () =>
    {
        if (news.Forgetful is { } node) catalog.Doubt.Note(node, isWitness: false);
        await Waits.EndsWithinAsync(agreement.LearnAsync(news.Agreed, news.Records), peers.Options.RequestTimeout, peers.Time);
        return agreement.NewsFor(news.Version);
    });

    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async ValueTask<bool> HasKeysAsync(string bucket, long version, string caller) => await catalog.InTurnAsync(async () =>
    {
        if (journal.State.Version < version) await agreement.ExchangeAsync(caller);
        var entry = journal.State.EntryOf(bucket);
        if (await peers.HasOwnKeysAsync(store, bucket)) return true;
        if (journal.State.Version < version || !await journal.SaveAsync()) throw new IOException("The node has not stored the catalog.");
        if (entry.ReservedFor is not null) peers.Catalog.FoundEmpty[bucket] = entry.ReservedAt;
        return false;
    });
}
