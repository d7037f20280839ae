using System.Runtime.InteropServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using OrleansKv.AntiEntropy;
using OrleansKv.DataTypes;
using OrleansKv.Handoff;
using OrleansKv.Listing;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;

namespace OrleansKv.Replicas;

/// <summary>
/// A vnode: the node's replica of one key range. Reentrant, so that writes wait for the store together; the version set
/// that a write leaves is computed within one turn from the newest one, stored or on its way to the store, which makes
/// the turn the point where writes of a key are put in order.
/// </summary>
[Reentrant, Pinned, GrainDirectory(PinnedPlacement.Directory), Immovable, KeepAlive]
public sealed partial class KeyRangeGrain(
    INodeStore store,
    CurrentRing ring,
    HybridLogicalClock clock,
    TimeProvider time,
    VersioningOptions options,
    StoreFailure failure,
    HintTable hints,
    RangeCompleteness completeness,
    OwnReplicas replicas,
    ILogger<KeyRangeGrain> logger) : Grain, IKeyRangeGrain, IReplicaExchangeGrain, IReplicaReapGrain, IReplicaHandOverGrain, IReplicaListGrain
{
    private readonly Dictionary<ObjectKey, WriteInFlight> _inFlight = [];
    private KeyRangeId _id;
    private Turns _turns = null!;
    private ReplicaTree _range = null!;
    private ReplicaListing _listing = null!;
    private ReplicaMerging _merging = null!;
    private BucketLookup _buckets = null!;
    private CoordinatorServices _coordination = null!;
    private AntiEntropyOptions _antiEntropy = null!;

    /// <summary>The range's store, and what it holds.</summary>
    internal ReplicaTree Tree => _range;

    /// <inheritdoc/>
    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        OpenAsync(KeyRangeId.Parse(this.GetPrimaryKeyString()), ServiceProvider, cancellationToken);

    /// <summary>Opens the replica's range.</summary>
    internal async Task OpenAsync(KeyRangeId id, IServiceProvider services, CancellationToken cancellationToken)
    {
        (_id, _turns) = (id, new Turns());
        _tellsEarly = _mayTellEarly = store.BeginsEpochAfterCrash;
        if (_id.Range >= ring.Snapshot.KeyRanges)
            throw new InvalidOperationException($"The ring has {ring.Snapshot.KeyRanges} key ranges; there is no range {_id.Range}.");
        _range = new ReplicaTree(await store.OpenRangeAsync(_id.Range, cancellationToken), time);
        _listing = new ReplicaListing(_id, this, version => Refuse(version) is not null, completeness, logger);
        _merging = new ReplicaMerging(
            _range, ReadNewestAsync, services.GetRequiredService<ValueMerges>(),
            services.GetRequiredService<DataTypeOptions>(), logger);
        _buckets = services.GetRequiredService<BucketLookup>();
        _coordination = services.GetRequiredService<CoordinatorServices>();
        _antiEntropy = services.GetRequiredService<AntiEntropyOptions>();
        replicas.Add(_id.Range, this);
    }

    /// <inheritdoc/>
    public ValueTask<WriteStatus> MergeAsync(MergeCommand command) => new(MergeInTurnAsync(command));

    /// <summary>Merges in a turn of this replica. It may be called on any thread.</summary>
    private async Task<WriteStatus> MergeInTurnAsync(MergeCommand command)
    {
        await _turns;
        if (Refuse(command.RingVersion) is { } refusal) return refusal;
        // Who knows of the type may spread what was there before.
        if (command.Conflict != ConflictPolicy.Merge && _buckets.HasType(command.Key.Bucket)) return WriteStatus.BucketHasType;
        if (!command.Set.Verify())
        {
            logger.ContentDamagedOnArrival(_id);
            return WriteStatus.ChecksumMismatch;
        }

#if PLANTED_BUGS
        if (PlantedBug.Is(PlantedBug.TombstoneAsAbsent) && command.Set.Live(time.GetUtcNow()).IsEmpty) return WriteStatus.Stored;
#endif
        var flight = Enter(command.Key);
        try
        {
            var current = flight.Newest ?? await LoadAsync(command.Key, flight);
            var next = VersionSets.Sync(current, command.Set, command.Conflict);
            // What is damaged counts as missing: the merge brings it back.
            if (CarriesDamage(next, command.Set))
            {
                completeness.Doubt(_id.Range);
                next = command.Set;
            }

#if PLANTED_BUGS
            if (RequestContext.Get(PlantedBug.ReadRepairOverwrites) is not null) next = command.Set;
            if (RequestContext.Get(PlantedBug.HintReplayOverwrites) is not null) next = command.Set;
#endif
            if (ReferenceEquals(next, flight.Loaded))
            {
                hints.Add(_id.Range, command.Key, next, command.StandIn);
                return Merged(command, next);
            }

            if (!ReferenceEquals(next, current))
            {
                foreach (var sibling in command.Set.Siblings) clock.Observe(sibling.Written);
                NoteKnown(command.Set.Context);
                flight.Newest = next;
            }

            // Written again even if a write in flight has it already, which may yet fail: only what this call awaits is known to be durable.
            _range.Note(command.Key, next, await _range.WriteUnnotedAsync(command.Key, next));
            hints.Add(_id.Range, command.Key, next, command.StandIn);
            return Merged(command, next);
        }
        catch (IOException exception)
        {
            return NotStored(exception);
        }
        finally
        {
            Leave(command.Key, flight);
        }
    }

    /// <summary>The answer to a merge that is stored. Only among siblings can a delete stay beside a later write.</summary>
    private WriteStatus Merged(MergeCommand command, VersionSet next)
    {
        if (!command.IsNewWrite || command.Conflict != ConflictPolicy.Siblings) return WriteStatus.Stored;
        foreach (var sibling in next.Siblings)
            if (!command.Set.Context.Contains(sibling.Dot) && !sibling.Content.IsLive(time.GetUtcNow()))
                return WriteStatus.StoredBesideDelete;
        return WriteStatus.Stored;
    }

    /// <summary>Answers a read at once, on any thread; null where it takes a turn of its own.</summary>
    internal ReadReply? TryRead(ObjectKey key, long ringVersion)
    {
        if (Refuse(ringVersion) is not null) return Replies.StaleRing;
        var upTo = completeness.CompleteUpTo(_id.Range, ringVersion);
        return _range.TryRead(key, out var set) ? ReplyOf(set, Math.Min(upTo, completeness.CompleteUpTo(_id.Range, ringVersion))) : null;
    }

    /// <summary>Null where what was read is damaged.</summary>
    private static ReadReply? ReplyOf(VersionSet? set, int upTo)
    {
        if (set is null) return upTo == int.MaxValue ? Replies.Missing : new ReadReply(ReadStatus.Missing, null, upTo);
        return set.Verify() ? new ReadReply(ReadStatus.Found, set, upTo) : null;
    }

    /// <inheritdoc/>
    public async ValueTask<ReadReply> ReadAsync(ObjectKey key, long ringVersion)
    {
        if (TryRead(key, ringVersion) is { } known) return known;
        try
        {
            // As of before the read, which may take so long that what it finds is filled over meanwhile, and as of after it, which may have found damage.
            var before = completeness.CompleteUpTo(_id.Range, ringVersion);
            var set = await _range.ReadAsync(key);
            if (ReplyOf(set, Math.Min(before, completeness.CompleteUpTo(_id.Range, ringVersion))) is { } reply) return reply;
        }
        catch (RecordDamagedException)
        {
            // Answered like content that fails its checksum.
        }
        catch (StoreFailedException exception)
        {
            failure.Report(exception);
            throw;
        }

        logger.StoredContentDamaged(_id);
        return Replies.Corrupt;
    }

    /// <inheritdoc/>
    public ValueTask<ReadReply> ReadUnlessAsync(ObjectKey key, long ringVersion, uint digest) =>
        TryAnswerSame(key, ringVersion, digest) is { } same ? new(same) : ReadAsync(key, ringVersion);

    /// <summary>Answers, on any thread, that the replica holds the version set of a digest; null where its index does not say so.</summary>
    private ReadReply? TryAnswerSame(ObjectKey key, long ringVersion, uint digest)
    {
        // As of before and after the look, as with a read.
        var before = completeness.CompleteUpTo(_id.Range, ringVersion);
        if (Refuse(ringVersion) is not null || _range.FindDigest(key) != digest) return null;
        var upTo = Math.Min(before, completeness.CompleteUpTo(_id.Range, ringVersion));
        return upTo == int.MaxValue ? Replies.Same : new ReadReply(ReadStatus.Same, null, upTo);
    }

    /// <summary>The digest of what the replica holds of a key, on any thread; null where that takes more than a look.</summary>
    internal uint? FindDigest(ObjectKey key) => _range.FindDigest(key);

    /// <inheritdoc/>
    public async ValueTask<ReadReply> ReadDigestAsync(ObjectKey key, long ringVersion)
    {
        var reply = await ReadAsync(key, ringVersion);
        return reply.Set is { } set ? reply with { Set = set.WithoutValues() } : reply;
    }

    /// <summary>Removes keys, all at once, so that this is durable with one or a few batches of the store; returns of how many it is.</summary>
    private async Task<int> RemoveAsync(IEnumerable<ObjectKey> keys) =>
        (await Task.WhenAll(keys.Select(RemoveAsync))).Count(static isRemoved => isRemoved);

    /// <summary>Removes what is stored of a key, from this turn on: what comes after it builds on nothing. False when the store did not take it.</summary>
    private async Task<bool> RemoveAsync(ObjectKey key)
    {
        var flight = Enter(key);
        try
        {
            flight.Newest = VersionSet.Empty;
            await _range.WriteAsync(key, VersionSet.Empty);
            return true;
        }
        catch (IOException exception)
        {
            NotStored(exception);
            return false;
        }
        finally
        {
            Leave(key, flight);
        }
    }

    /// <summary>
    /// Refuses a coordinator that goes by an older layout of the range: the replicas that it asks may have no quorum in common with those that requests
    /// by the newer one ask. One that goes by a newer one knows better than this replica, as long as the node is in the ring at all.
    /// </summary>
    private WriteStatus? Refuse(long ringVersion)
    {
        var own = ring.Snapshot;
        var version = own.VersionOf(_id.Range);
        if (ringVersion == version) return null;
#if PLANTED_BUGS
        if (PlantedBug.Is(PlantedBug.StaleRingAccepted)) return null;
#endif
        return ringVersion < version || !own.Contains(_id.Node) ? WriteStatus.StaleRing : null;
    }

    /// <summary>Has a new epoch begin where somebody knows of dots of this replica that it does not remember: its store is an older copy of itself.</summary>
    private void NoteKnown(CausalContext context)
    {
        var counter = _range.Counter;
        var actor = counter.Actor;
        if (context.HighestCounter(actor) <= counter.HighWaterMark) return;
        counter.Renew(actor);
        completeness.Doubt(_id.Range);
        logger.OlderThanKnown(_id, counter.Actor.Epoch);
    }

    /// <summary>Puts into an answer why the store did not take a write. One that has failed for good ends the node.</summary>
    private WriteStatus NotStored(IOException exception)
    {
        switch (exception)
        {
            // The store has logged it once for all that waited.
            case StoreFullException: return WriteStatus.StoreFull;
            case StoreOverloadedException:
                logger.StoreOverloaded(_id, exception.Message);
                return WriteStatus.StoreOverloaded;
            case StoreFailedException failed:
                failure.Report(failed);
                return WriteStatus.StoreFailed;
            default:
                logger.NotStored(_id, exception);
                return WriteStatus.StoreFailed;
        }
    }

    private WriteInFlight Enter(ObjectKey key)
    {
        var flight = CollectionsMarshal.GetValueRefOrAddDefault(_inFlight, key, out _) ??= new WriteInFlight();
        flight.Users++;
        return flight;
    }

    private void Leave(ObjectKey key, WriteInFlight flight)
    {
        if (--flight.Users == 0) _inFlight.Remove(key);
    }

    /// <summary>
    /// The stored version set. Its contents are not checked here: most of them are about to be replaced. A damaged record
    /// counts as missing: the store has begun a new epoch, so that no dot minted now claims to have seen what was in it.
    /// </summary>
    private async ValueTask<VersionSet> LoadAsync(ObjectKey key, WriteInFlight flight)
    {
        var loading = flight.Loading;
        if (loading is null)
        {
            var read = ReadStoredAsync(key);
            if (read.IsCompletedSuccessfully) return flight.SetLoaded(read.Result);
            flight.Loading = loading = read.AsTask();
        }

        // Whoever continues first sets it; a write that follows at once is what the others must then build on.
        var stored = await loading;
        return flight.Newest ?? flight.SetLoaded(stored);
    }

    private ValueTask<VersionSet> ReadNewestAsync(ObjectKey key) =>
        _inFlight.TryGetValue(key, out var flight) && flight.Newest is { } newest ? new(newest) : ReadStoredAsync(key);

    private async ValueTask<VersionSet> ReadStoredAsync(ObjectKey key)
    {
        try
        {
            return await _range.ReadAsync(key) ?? VersionSet.Empty;
        }
        catch (RecordDamagedException)
        {
            logger.StoredContentDamaged(_id);
            completeness.Doubt(_id.Range);
            return WriteInFlight.DamagedRecord;
        }
    }

    /// <summary>
    /// True when a sibling that did not come with the command fails its checksum. No dot may be minted beside it: it would
    /// count as having replaced what was lost, wherever that still is.
    /// </summary>
    private bool CarriesDamage(VersionSet next, VersionSet arrived)
    {
        foreach (var sibling in next.Siblings)
            if (!arrived.Siblings.Contains(sibling) && IsDamaged(sibling.Content)) return true;
        return false;
    }

    private bool CarriesDamage(VersionSet next, ValueContent arrived)
    {
        foreach (var sibling in next.Siblings)
            if (!ReferenceEquals(sibling.Content, arrived) && IsDamaged(sibling.Content)) return true;
        return false;
    }

    private bool IsDamaged(ValueContent content)
    {
        if (ValueChecksum.Verify(content)) return false;
        logger.StoredContentDamaged(_id);
        return true;
    }

    private static WriteReply Refused(WriteStatus status) => new(status, null, default);

    private static class Replies
    {
        public static readonly ReadReply Missing = new(ReadStatus.Missing, null);
        public static readonly ReadReply Corrupt = new(ReadStatus.Corrupt, null);
        public static readonly ReadReply StaleRing = new(ReadStatus.StaleRing, null);
        public static readonly ReadReply Same = new(ReadStatus.Same, null);
    }
}
