using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Scrub;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.States;

namespace OrleansKv.Services.Scrub;

/// <summary>The damaged keys that are left after a repair.</summary>
internal sealed class UnrepairedKeys
{
    /// <summary>Every status has these names, so they are few.</summary>
    private const int MaxNames = 20;

    public long Waiting { get; set; }

    public long Lost { get; private set; }

    public List<LostKey> LostKeys { get; } = [];

    public void AddLost(ObjectKey key)
    {
        Lost++;
        var name = CellNames.IsBucket(key.Bucket)
            ? new LostKey(CellNames.OwnerOf(key.Bucket), CellNames.ValueOf(key.Key).ToString())
            : new LostKey(key.Bucket, key.Key);
        if (LostKeys.Count < MaxNames && !name.Bucket.StartsWith('$') && !LostKeys.Contains(name)) LostKeys.Add(name);
    }
}

/// <summary>
/// Repairs the keys that the store has marked as damaged. They are in no Merkle tree, so an exchange brings them back. Of each key that
/// is left, the home replicas are asked what they hold.
/// </summary>
internal sealed class DamageRepair(
    INodeStore store, NodeStates states, Peers peers, BucketLookup buckets, TransferPace pace, AntiEntropyOptions options,
    ILogger<ScrubGrain> logger)
{
    /// <summary>A node that has just started refuses exchanges for a moment.</summary>
    private const int Attempts = 3;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async Task<UnrepairedKeys> RunAsync(CancellationToken stopping)
    {
        for (var attempt = 1; ; attempt++)
        {
            // A node that fails a call is asked no more in this attempt, or each key would wait for it.
            var (left, failed) = (new UnrepairedKeys(), new HashSet<string>(StringComparer.Ordinal));
            foreach (var keys in store.Index!.Ranges.Where(HasDamage).ToList())
            {
                var isShared = keys.Range < peers.Ring.Snapshot.KeyRanges;
                if (isShared) await ExchangeAsync(keys, failed, stopping);
                if (!HasDamage(keys)) continue;
                await foreach (var page in keys.PagePlacesAsync(static place => place.IsDamaged))
                {
                    foreach (var key in page.Select(static each => each.State.Key))
                    {
                        var begun = pace.Now;
                        await (isShared ? SettleAsync(keys, key, failed, left) : RewriteOwnAsync(keys, key, left));
                        await pace.RestAsync(begun, stopping);
                    }
                }
            }

            if (left.Waiting == 0 || attempt == Attempts) return left;
            await Task.Delay(RetryPause, peers.Time, stopping);
        }
    }

    private static bool HasDamage(RangeKeys keys) => keys.Sum(static bucket => bucket.Damaged) > 0;

    private static async Task<bool> IsDamagedAsync(RangeKeys keys, ObjectKey key) => await keys.FindAsync(key) is { Place.IsDamaged: true };

    private async Task ExchangeAsync(RangeKeys keys, HashSet<string> failed, CancellationToken stopping)
    {
        var (layout, widest) = (peers.Ring.Snapshot.LayoutOf(keys.Range), 0);
        foreach (var (bucket, _) in keys.Buckets.Where(static each => each.Totals.Damaged > 0))
            widest = Math.Max(widest, (await PropertiesOfAsync(bucket))?.N ?? 0);
        var homes = layout.ReadList.Take(widest).ToList();
        if (!homes.Contains(peers.Node)) return;
        var limit = pace.Limit(options.BytesPerSecond, options.MaxSlowdown);
        foreach (var peer in homes.Where(node => node != peers.Node && CanAsk(node, failed) && HasDamage(keys)))
        {
            var scope = new ExchangeScope(layout.Version, Math.Max(layout.PlaceOf(peers.Node), layout.PlaceOf(peer)) + 1);
            var exchange = new RangeExchange(
                scope, peers.ChannelTo(keys.Range, peers.Node), peers.ChannelTo(keys.Range, peer),
                async bucket => (await PropertiesOfAsync(bucket))?.Conflict, pace, bytes => limit.SpendAsync(bytes, stopping), options,
                peers.Time, new ExchangeResult())
            {
                Stopping = stopping,
            };
            if (await Fallible.FailureOfAsync(exchange.RunAsync) is { } reason) NoteFailure(peer, reason, failed);
            stopping.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Discards a damaged record, or counts it as waiting or lost. A lost key must never pass for a missing one.</summary>
    private async Task SettleAsync(RangeKeys keys, ObjectKey key, HashSet<string> failed, UnrepairedKeys left)
    {
        var (ring, n) = (peers.Ring.Snapshot, (await PropertiesOfAsync(key.Bucket))?.N ?? 0);
        var layout = ring.LayoutOf(keys.Range);
        var (homes, isHome) = (layout.ReadList.Take(n).ToList(), layout.ReadList.Take(n).Contains(peers.Node));
        var held = await Task.WhenAll(
            homes.Where(node => node != peers.Node).Select(node => AskAsync(node, keys.Range, layout.Version, n, key, failed)));
        if (!await IsDamagedAsync(keys, key)) return;
        var isFound = held.Contains(ReadStatus.Found);
        if (n == 0 || ring.Moves(keys.Range) || held.Contains(null) || (isFound && isHome))
            left.Waiting++;
        else if (isFound || RegisterRecords.IsInternal(key.Bucket) || (held.Length > 0 && !held.Contains(ReadStatus.Corrupt)))
            await (await peers.OpenOwnAsync(keys.Range)).DiscardDamagedAsync(key);
        else
            left.AddLost(key);
    }

    /// <summary>Found, missing or corrupt; null if the replica does not say, or may have forgotten the key.</summary>
    private async Task<ReadStatus?> AskAsync(string node, int range, long ringVersion, int n, ObjectKey key, HashSet<string> failed)
    {
        if (!CanAsk(node, failed)) return null;
        var replica = peers.Replicas.Fallback(range, node);
        var reply = await Fallible.TryAsync(
            () => replica.ReadDigestAsync(key, ringVersion).AsTask().WaitAsync(options.CallTimeout, peers.Time),
            reason => NoteFailure(node, reason, failed));
        return reply?.Status is ReadStatus.Found or ReadStatus.Corrupt
            || (reply?.Status == ReadStatus.Missing && reply.CompleteUpTo >= n) ? reply.Status : null;
    }

    /// <summary>No other node has these. Readers of a change feed get what a journal lacks from the other replicas.</summary>
    private async Task RewriteOwnAsync(RangeKeys keys, ObjectKey key, UnrepairedKeys left)
    {
        if (key.Bucket == SyncedWrites.States) await states.RewriteAsync(key);
        else if (await IsDamagedAsync(keys, key))
            await (await store.OpenRangeAsync(keys.Range, CancellationToken.None)).WriteAsync(key, VersionSet.Empty);
        if (await IsDamagedAsync(keys, key)) left.AddLost(key);
    }

    private bool CanAsk(string node, HashSet<string> failed) => peers.IsReachable(node) && !failed.Contains(node);

    private void NoteFailure(string node, string reason, HashSet<string> failed)
    {
        failed.Add(node);
        logger.ScrubCallFailed(node, reason);
    }

    private async ValueTask<BucketProperties?> PropertiesOfAsync(string bucket) =>
        (await buckets.FindAsync(bucket, peers.Time.GetUtcNow() + options.CallTimeout)).Properties;
}
