using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Writes;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.SetAside;

/// <summary>
/// A node that was away while a bucket became linearizable, got a type or changed its separator may hold plain writes of it that do not
/// fit. They must neither enter the bucket nor be lost, so the node moves them to a plain bucket beside it. For one caller at a time, in
/// the turns of a grain.
/// </summary>
internal sealed class StrayWrites(
    Peers peers, INodeStore store, NodeStates states, CatalogJournal journal, BucketLookup buckets, BucketChanges changes,
    QuorumReader reader, QuorumWriter writer, TransferPace pace, ILogger<ClusterCatalog> logger)
{
    private const string Suffix = ".set-aside";
    private const int MaxNameLength = RequestRules.MaxBucketLength;
    private const int KeysAtOnce = 16;

    private readonly StateKeeper<Progress> _keeper = states.KeeperOf<Progress>("set-aside", GrainId.Create("ring", peers.Node));
    private readonly Dictionary<string, Task<BucketResult>> _targets = [];

    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    /// <summary>A name that would be too long ends with a hash of the whole.</summary>
    public static string BucketBeside(string bucket) => bucket.Length + Suffix.Length <= MaxNameLength
        ? bucket + Suffix
        : $"{bucket[..(MaxNameLength - Suffix.Length - 16)]}{KeyHash.Of(new ObjectKey(bucket, "")):x16}{Suffix}";

    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async Task SetAsideAsync(CancellationToken cancellationToken)
    {
        var catalog = peers.Catalog;
        // A node that has lost a part of its catalog may take plain writes again, until it has that back.
        if (_keeper.Stored is null && await _keeper.ReadAsync() is var kept && journal.WasWhole) catalog.CheckedUpTo = kept.UpTo;
        var state = catalog.State;
        if (state.Version <= catalog.CheckedUpTo || !await journal.SaveAsync()) return;
        var changed = state.Buckets.Values.Where(each => each.KindSince > catalog.CheckedUpTo)
            .Where(static each => each.IsFenced() || each.WasPartitioned).ToList();
        var unsure = changed.Select(static each => each.Name).Where(catalog.MayHoldPlain).Order(StringComparer.Ordinal).ToList();
        var isDone = true;
        _targets.Clear();
        foreach (var range in unsure.Count > 0 ? await peers.ListOwnRangesAsync(store) : [])
        {
            var replica = await peers.OpenOwnAsync(range);
            foreach (var bucket in unsure)
            {
                await foreach (var keys in replica.ListAsync(bucket))
                {
                    var begun = pace.Now;
                    foreach (var some in keys.Chunk(KeysAtOnce))
                        isDone &= !(await Task.WhenAll(some.Select(key => MoveAsync(replica, key)))).Contains(false);
                    await pace.RestAsync(begun, cancellationToken);
                }
            }
        }

        if (!isDone) await Task.Delay(peers.Options.RequestTimeout, peers.Time, cancellationToken);
        if (!isDone || (changed.Count > 0 && !await _keeper.SaveAsync(_ => new Progress { UpTo = state.Version }))) return;
        catalog.CheckedUpTo = state.Version;
        foreach (var each in catalog.FoundEmpty.Where(each => each.Value <= state.Version && state.EntryOf(each.Key).ReservedFor is null))
            catalog.FoundEmpty.TryRemove(each);
    }

    /// <summary>False if the key must be tried again. It does not hold up the others.</summary>
    private async Task<bool> MoveAsync(Replica replica, ObjectKey key)
    {
        if (!IsFenced()) return true;
        var (_, held) = await replica.PurgeAsync(key);
        // No majority has accepted a misplaced record, or the bucket would not have been empty.
        if (held.IsRegister()) return !IsMisplaced() || await replica.RemoveAsync(key);
        if (held.IsNothing || !IsFenced()) return true;
        foreach (var version in held.Live(peers.Time.GetUtcNow()).Where(static each => ValueChecksum.Verify(each.Content)))
        {
            if (await CopyAsync(key, version.Content) is not { } error) continue;
            logger.CatalogWorkFailed($"writes to bucket {key.Bucket} are not set aside yet. {error.Detail}");
            return false;
        }

        return !IsFenced() || await replica.RemoveAsync(key, ballot: 0);

        // A bucket with a type becomes plain again when it is dropped.
        bool IsFenced() => peers.Catalog.Find(key.Bucket)?.IsFenced() == true || IsMisplaced();

        bool IsMisplaced() => KeySpace.IsMisplaced(key, peers.Catalog.Find(key.Bucket), replica.Id.Range, peers.Ring.Snapshot.KeyRanges);
    }

    /// <summary>Adds the value as a sibling, unless an earlier attempt or another node has.</summary>
    private async Task<RequestError?> CopyAsync(ObjectKey key, ValueContent value)
    {
        var name = BucketBeside(key.Bucket);
        if (!_targets.TryGetValue(name, out var creating))
        {
            logger.WritesSetAside(key.Bucket, name);
            var plain = new BucketProperties(
                buckets.Defaults.N, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);
            _targets[name] = creating = changes.SetAsync(name, plain, static _ => true, Deadline);
        }

        var (error, properties) = await creating;
        if (properties is null) return error;
        var target = new DataTarget((name, key.Key), properties, properties.Consistency == Consistency.Eventual, Deadline);
        (error, var present) = await reader.ReadAsync(target);
        if (error is not null || present!.Siblings.Any(each => IsSame(each.Content))) return error;
        error = (await writer.WriteAsync(target, new(value, CausalContext.Empty))).Error;
        if (error is null) CatalogMetrics.SetAside.Add(1);
        return error;

        bool IsSame(ValueContent other) => other.Checksum == value.Checksum && other.Value.SequenceEqual(value.Value);
    }

    private sealed record Progress
    {
        public long UpTo { get; init; }
    }
}
