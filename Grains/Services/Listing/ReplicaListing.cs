using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Listing;
using OrleansKv.Pinning;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Listing;

/// <summary>A replica's side of listings. Used in the replica's turns only.</summary>
internal sealed class ReplicaListing(
    KeyRangeId id, ReplicaReads reads, IHeldKeys held, RangeCompleteness completeness, BucketLookup buckets, DeletionTable deletions,
    Lazy<AcknowledgedIntents> intents, ILogger logger)
{
    /// <summary>Cells are gone through in pieces, so that requests to the replica do not wait for all of them.</summary>
    private const int CellsPerTurn = 4_096;

    private readonly SmallValues _small = new();

    /// <summary>The keys of a bucket that the replica holds.</summary>
    /// <param name="request">Which ones.</param>
    /// <param name="withCells">Whether they are cells, of which it is wanted what readers see of them.</param>
    public async ValueTask<HeldNames> ListAsync(HeldNamesRequest request, bool withCells)
    {
        if (reads.IsStale(request.RingVersion)) return Without(ExchangeStatus.StaleRing);
        var kinds = buckets.StateOf(request.Bucket) == BucketState.Linearizable ? RecordKinds.Votes : RecordKinds.Plain;
        try
        {
            // As for reads: before and after, since what is lacking may be filled, or damage be found, in between.
            var before = completeness.CompleteUpTo(id.Range, request.RingVersion, kinds);
            var wasUnsure = reads.IsUnsure(request.Bucket, request.RingVersion);
            var index = await held.GetKeysAsync();
            var settling = index.Intents > 0 ? await intents.Value.SettleAsync(request.Bucket, index) : Settling.Needless;
            if (settling == Settling.Failed) return Without(ExchangeStatus.StoreFailed) with { MetIntents = true };
            // Before the names: a trim that is swept by then has left tombstones.
            var trimmed = await index.FindTrimmedHeadsAsync(request.Bucket);
            var (keys, isLast) = withCells && !request.IsCount ? await ShowCellsAsync(index, request) : await NameAsync(index, request);
            if (reads.IsStale(request.RingVersion)) return Without(ExchangeStatus.StaleRing);
            var unfinished = deletions.Unfinished.RemoveAll(each => each.Bucket != CellNames.OwnerOf(request.Bucket));
            return new HeldNames(
                ExchangeStatus.Ok, keys, isLast, Math.Min(before, completeness.CompleteUpTo(id.Range, request.RingVersion, kinds)))
            {
                Deletions = unfinished.IsEmpty ? null : unfinished,
                MetIntents = settling == Settling.Done,
                TrimmedHeads = trimmed.IsEmpty ? null : trimmed,
                IsUnsure = wasUnsure || reads.IsUnsure(request.Bucket, request.RingVersion),
            };
        }
        catch (IOException exception)
        {
            logger.KeysNotListed(id, exception.Reason());
            return Without(ExchangeStatus.StoreFailed);
        }
    }

    private async ValueTask<VersionSet?> ReadCellAsync(ObjectKey cell) =>
        await reads.ReadSoundAsync(cell) is var set && set is not null && deletions.FindUnfinished(cell) is not null
            ? deletions.Apply(cell, set)
            : set;

    private async ValueTask<(ImmutableArray<byte> Keys, bool IsLast)> NameAsync(RangeKeys index, HeldNamesRequest request)
    {
        var page = await _small.ReadAsync(index, request);
        if (!request.IsCount || page.Keys.Count == 0) return (page.Pack(), page.IsLast);
        return (ShownCell.Pack([await ElementCount.OfAsync(page.Keys, request, reads.ReadSoundAsync)]), page.IsLast);
    }

    private async ValueTask<(ImmutableArray<byte> Keys, bool IsLast)> ShowCellsAsync(RangeKeys index, HeldNamesRequest request)
    {
        var (cells, after, isLast) = (new ShownCells(request, index, ReadCellAsync), request.After, false);
        while (!isLast && cells.Bytes < ReplicaPage.MaxBytes && cells.All.Count < request.MaxKeys)
        {
            var some = Math.Min(CellsPerTurn, request.MaxKeys - cells.All.Count);
            (var page, isLast) = await _small.ReadAsync(index, request with { After = after, MaxKeys = some });
            var taken = 0;
            for (; taken < page.Count && cells.Bytes < ReplicaPage.MaxBytes; after = page[taken++].Key.Key)
                await cells.AddAsync(page[taken]);
            isLast &= taken == page.Count;
            if (!isLast) await Task.Yield();
        }

        return (ShownCell.Pack(cells.All), isLast);
    }

    private static HeldNames Without(ExchangeStatus status) => new(status, [], false, 0);
}

/// <summary>Log messages of listings: event ids 1750 to 1799.</summary>
internal static partial class ListLog
{
    [LoggerMessage(1750, LogLevel.Error, "Replica {Replica}: the store could not be read to list keys: {Reason}")]
    public static partial void KeysNotListed(this ILogger logger, KeyRangeId replica, string reason);
}

/// <summary>Knows the buckets of its node; pinned to it. Reentrant: nothing is kept from one question to the next.</summary>
internal sealed class NodeListGrain(INodeStore store, CurrentRing ring, IServiceProvider services)
    : PinnedGrain, INodeListGrain, INodeRangesGrain
{
    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly NodeIndex _index = services.GetRequiredService<NodeIndex>();
    private readonly RangeCompleteness _completeness = services.GetRequiredService<RangeCompleteness>();
    private readonly IWitness _witness = services.GetRequiredService<IWitness>();

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<string>> ListBucketsAsync(string after, int max)
    {
        var byDropped = _peers.Catalog.State.Buckets.Values.ToLookup(static each => each.Properties?.IsDropped, static each => each.Name);
        var names = new SortedSet<string>(byDropped[false].Where(IsAfter), StringComparer.Ordinal);
        var dropped = byDropped[true].ToHashSet();
        var searchUntil = _peers.Time.GetUtcNow() + (_peers.Options.RequestTimeout / 2);
        foreach (var range in await store.ListRangesAsync())
        {
            if (range >= ring.Snapshot.KeyRanges) continue;
            var replica = GrainFactory.Replica<IReplicaListGrain>(range, this.GetPrimaryKeyString());
            foreach (var bucket in (await replica.ListBucketsAsync()).Select(CellNames.OwnerOf).Where(IsAfter))
            {
                if (!names.Contains(bucket) && (!dropped.Contains(bucket) || await MayHaveValuesAsync(range, bucket, searchUntil)))
                    names.Add(bucket);
            }
            while (names.Count > max) names.Remove(names.Max!);
        }

        return [.. names.Take(max)];

        bool IsAfter(string bucket) => !bucket.StartsWith('$') && string.CompareOrdinal(bucket, after) > 0;
    }

    async ValueTask<ImmutableArray<int>?> INodeRangesGrain.FindRangesAsync(long ringVersion, string? bucket)
    {
        var snapshot = ring.Snapshot;
        if (snapshot.Version != ringVersion) return null;
        // Before and after, as for a replica's own list.
        var found = Doubtful().ToHashSet();
        foreach (var range in (await store.ListRangesAsync()).Where(range => range < snapshot.KeyRanges))
            if (bucket is null || await HoldsAsync(range, bucket)) found.Add(range);
        // By a newer ring, a hand-over may have dropped keys meanwhile.
        return ring.Snapshot.Version == ringVersion ? found.Union(Doubtful()).ToImmutableArray() : null;

        IEnumerable<int> Doubtful() => bucket is null ? [] : Enumerable.Range(0, snapshot.KeyRanges).Where(range =>
            _completeness.CompleteUpTo(range, snapshot.VersionOf(range), RecordKinds.All) < int.MaxValue
            || _witness.IsUnsure(range, snapshot.VersionOf(range), bucket));
    }

    private async ValueTask<bool> HoldsAsync(int range, string bucket)
    {
        var keys = await _index.GetAsync(range);
        // The totals of a damaged index may lack the last writes.
        keys.Index.ThrowIfDamaged();
        return keys.Holds(bucket);
    }

    /// <summary>A dropped linearizable bucket has tombstones. In doubt it is listed, because an export must not miss new keys.</summary>
    private async Task<bool> MayHaveValuesAsync(int range, string bucket, DateTimeOffset deadline)
    {
        var left = deadline - _peers.Time.GetUtcNow();
        if (left <= TimeSpan.Zero) return true;
        var search = (await _peers.OpenOwnAsync(range)).HasValuesAsync(bucket);
        return !await Waits.EndsWithinAsync(search, Waits.Whole(left), _peers.Time) || await search;
    }
}
