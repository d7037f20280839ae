// A replica is one key range on one node, which Dynamo calls a virtual node. It mints versions, merges those of other replicas, and stores
// the records of consensus. It runs in the turns in which it is created, which other replicas may share.
//
// Invariants:
// 1. Every change of a key passes through CommitAsync. It reports the change to the change feed and to the backup history, and tells the
//    observers only after the store has acknowledged it.
// 2. A write checks its condition, computes the new version set and queues it in the store within one turn. It builds on the key's newest
//    set, stored or in flight. So the writes of a key are ordered, yet share a sync. A lock for each key would allow one write per sync.
// 3. Success is reported only when the store has the set. The write to the store is skipped only for the set that was loaded from it: an
//    equal set in flight may still fail.
// 4. Other replicas get a new version before it is durable here only if a crash would start a new epoch. If the store then refuses the
//    version, the replica starts a new epoch too. Otherwise its next dot would cover the lost one, and merges would drop that as replaced.
// 5. Nothing is minted after the command's deadline, because the coordinator may have turned to another minter. Nothing is minted beside a
//    corrupt sibling either.
// 6. A mint or merge is refused if it carries an older version of the range, or of the bucket's kind, than this node knows. That fences
//    coordinators that would count a quorum among the wrong replicas. The range's version is checked again after the key is read, or
//    the write could land after a new replica has copied the range.
// 7. Plain versions and linearizable records never overwrite each other. An accept never lowers the ballot of a readable record.
// 8. A record is replaced unread only if its fingerprint shows that a merge would store the same set.
// 9. In a bucket that has or had partitions, a key is refused unless the catalog's separator places it in this range.

using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;

namespace OrleansKv.Replicas;

/// <summary>One key range on one node.</summary>
internal sealed partial class Replica(
    KeyRangeId id, IRangeStore store, ReplicaNode node, ReplicaMerging merging, Func<string, bool> hasType, ICommitObserver[] observers,
    ILogger logger)
{
    private readonly Dictionary<ObjectKey, WriteInFlight> _inFlight = [];
    private readonly Turns _turns = new();

    /// <summary>Whether others may get a version before it is durable here. False from a refused write to the next stored one.</summary>
    private bool _tellsEarly = node.Store.BeginsEpochAfterCrash;

    /// <summary>See <see cref="MergeCommand.RepairTicket"/>. It begins with another number in each activation.</summary>
    public long RepairTicket { get; set; } = node.Time.GetUtcNow().UtcTicks;

    public KeyRangeId Id => id;

    public Turns Turns => _turns;

    public IDotCounter Counter => store.Counter;

    public ReplicaReads Reads { get; } =
        new(id, store, node.Ring, node.Completeness, observers, node.Failure, node.StateOf, hasType, node.Catalog, node.Deletions,
            node.Witness, logger);

    /// <summary>The keys whose writes have begun and are not committed yet.</summary>
    public ICollection<ObjectKey> InFlight => _inFlight.Keys;

    private async Task<WriteReply> MintNowAsync(WriteCommand command, bool isOperation, TaskCompletionSource<WriteReply>? early)
    {
        await _turns;
        if (command.Content.ExpiresAt is not null && store.FindDigest(command.Key) is null)
            await Task.Delay(node.Memory.PauseBefore(command.Deadline.ToUnixTimeMilliseconds()), node.Time);
        if (!await node.KnowsKindAsync(command.Key, command.KindVersion)) return Refused(WriteStatus.NeedsConsensus);
        if (!isOperation && hasType(command.Key.Bucket)) return Refused(WriteStatus.BucketHasType);
        if (node.StateOf(command.Key.Bucket) != BucketState.Plain) return Refused(WriteStatus.NeedsConsensus);
        if (command.KindVersion < node.Catalog?.KindVersionOf(command.Key.Bucket)) return Refused(WriteStatus.NeedsConsensus);
        if (node.IsMisplaced(id.Range, command.Key)) return Refused(WriteStatus.NeedsConsensus);
        if (Reads.IsStale(command.RingVersion)) return Refused(WriteStatus.StaleRing);
        if (!ValueChecksum.Verify(command.Content) || command.Known?.Verify() == false)
        {
            logger.ContentDamagedOnArrival(id);
            return Refused(WriteStatus.ChecksumMismatch);
        }

        var flight = Enter(command.Key);
        WriteReply? minted = null;
        try
        {
            Reads.ThrowIfWithheld();
            var around = command.Conflict == ConflictPolicy.Merge ? await merging.LookAroundAsync(command, ReadNewestAsync) : default;
            var current = flight.Newest ?? await LoadAsync(command.Key, flight);
            // A node votes on linearizable keys before it hears of their bucket.
            if (current.IsRegister()) return Refused(WriteStatus.NeedsConsensus);
            // Checked after the last wait: once the coordinator has given this replica up, it asks another to mint.
            if (command.Deadline <= node.Time.GetUtcNow()) return Refused(WriteStatus.DeadlinePassed);
            if (Reads.IsStale(command.RingVersion)) return Refused(WriteStatus.StaleRing);
            if (command.KnownDigest is { } digest && RecordCodec.DigestOf(id.Range, command.Key, current) != digest)
                return Refused(WriteStatus.HoldsOther);
            if (command.Known is { } known) current = VersionSets.Sync(current, known);
            // In this order: a deletion that arrives in between must not count as applied.
            var cutoff = Math.Max(node.Deletions.CutoffOf(command.Key), DeletedCounts.MarkOf(command.Key, current));
            current = node.Deletions.Apply(command.Key, current);
            var earlier = command.WriteId is { } writeId ? WriteReceipts.Find(current, writeId, node.Time.GetUtcNow()) : null;
            var precondition = earlier is null ? command.Precondition : null;
            if (precondition is not null && !PreconditionCheck.Holds(precondition, current, node.Time.GetUtcNow()))
                return Refused(WriteStatus.PreconditionFailed) with { Seen = command.AsksForSeen ? current.Context : null };
            var refusal = earlier is { } first
                ? Repeat(command, current, first, out var dot, out var next)
                : Mint(command, current, around, cutoff, out dot, out next);
            if (refusal is { } reason) return Refused(reason);
            if (node.LacksSpaceFor(command.Key, current, next, mayUseReserve: false)) return Refused(WriteStatus.StoreFull);
            if (flight.IsNewKey && !node.Memory.Admits(command.Key, !current.IsNothing || !NodeMemory.AddsValue(command.Key, next)))
                return Refused(WriteStatus.MemoryFull);
            if (flight.IsNewKey) node.Memory.Created(command.Key, command.Content);
            minted = new WriteReply(WriteStatus.Stored, next, dot) { Replaces = NameReplaced(command, flight, next) };
            var storing = CommitAsync(command.Key, flight, next, command.StandIn);
            if (!storing.IsCompleted && earlier is null && MayTellOf(next, command.Conflict)) early?.SetResult(minted);
            await storing;
            _tellsEarly = node.Store.BeginsEpochAfterCrash;
            return minted;
        }
        catch (IOException exception)
        {
            var status = NotStored(exception);
            if (minted is null) return Refused(status);
            // Others may have the version by now, and this replica forgets it: no later dot may count as having seen it.
            if (early is { Task.IsCompleted: true }) Counter.Renew(minted.Dot.Actor);
            // Stop replying early: each further refusal would cost an epoch, and version vectors have room for few.
            _tellsEarly = false;
            return minted with { Status = status };
        }
        finally
        {
            Leave(command.Key, flight);
        }
    }

    /// <summary>Merges in a turn of this replica. It may be called on any thread.</summary>
    public Task<WriteStatus> MergeAsync(MergeCommand command) => MergeAsync(command, superseded: null, changed: null);

    /// <summary>
    /// The same, with callbacks in this replica's turn: if an arriving value is superseded here, and if the record changes.
    /// </summary>
    public async Task<WriteStatus> MergeAsync(MergeCommand command, Action? superseded, Action? changed)
    {
        await _turns;
        if (!await node.KnowsKindAsync(command.Key, command.KindVersion)) return WriteStatus.NeedsConsensus;
        if (Reads.IsStale(command.RingVersion)) return WriteStatus.StaleRing;
        if (node.IsMisplaced(id.Range, command.Key)) return WriteStatus.NeedsConsensus;
        var isRepair = command.RepairTicket == RepairTicket;
        var cause = isRepair ? CommitCause.Exchange : CommitCause.Write;
        if (command.Set.IsRegister()) return isRepair ? await AcceptAsync(command.Key, command.Set, cause) : WriteStatus.NeedsConsensus;
        if (node.StateOf(command.Key.Bucket) != BucketState.Plain) return WriteStatus.NeedsConsensus;
        // A bucket with a type takes only merges of cells. Plain values from before the type still spread, unless their nodes set them
        // aside.
        if (hasType(command.Key.Bucket)
            && (command.Conflict != ConflictPolicy.Merge || node.Catalog?.Find(command.Key.Bucket)?.KindSince > 0))
            return WriteStatus.BucketHasType;
        if (command.KindVersion < node.Catalog?.KindVersionOf(command.Key.Bucket)) return WriteStatus.NeedsConsensus;
        if (!command.Set.Verify())
        {
            logger.ContentDamagedOnArrival(id);
            return WriteStatus.ChecksumMismatch;
        }

        var flight = Enter(command.Key);
        try
        {
            Reads.ThrowIfWithheld();
            var current = flight.Newest ?? (ReplacesUnread(command) ? VersionSet.Empty : await LoadAsync(command.Key, flight, command.Set));
            if (current.IsRegister()) return WriteStatus.NeedsConsensus;
            if (Reads.IsStale(command.RingVersion)) return WriteStatus.StaleRing;
            current = node.Deletions.Apply(command.Key, current);
            if (node.Deletions.Apply(command.Key, command.Set) is var left && !ReferenceEquals(left, command.Set))
                command = command with { Set = left };
            if (flight.IsNewKey && !node.Memory.Admits(command.Key, !command.IsNewWrite || !NodeMemory.AddsValue(command.Key, command.Set)))
                return WriteStatus.MemoryFull;
            var next = VersionSets.Sync(current, command.Set, command.Conflict);
            if (node.LacksSpaceFor(command.Key, current, next, mayUseReserve: !command.IsNewWrite)) return WriteStatus.StoreFull;
            // A set with a corrupt sibling counts as missing. The arriving set replaces it, and the range is refilled.
            if (CarriesDamage(next, command.Set))
            {
                node.Completeness.Doubt(id.Range);
                RenewBeforeForgetting(current);
                next = command.Set;
            }

            if (!ReferenceEquals(next, current))
            {
                foreach (var sibling in command.Set.Siblings) node.Clock.Observe(sibling.Written);
                NoteKnown(command.Set.Context);
                changed?.Invoke();
            }

            await CommitAsync(command.Key, flight, next, command.StandIn, cause);
            if (superseded is not null && next.LacksValueOf(command.Set, node.Time)) superseded();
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

    /// <summary>Stores the record of a linearizable key, unless the replica has a higher ballot.</summary>
    /// <remarks><paramref name="isLatest"/>: whether the record is known to be no older than a damaged one here.</remarks>
    public async Task<WriteStatus> AcceptAsync(
        ObjectKey key, VersionSet record, CommitCause cause = CommitCause.Write, bool isLatest = false)
    {
        if (CarriesDamage(record, arrived: VersionSet.Empty)) return WriteStatus.ChecksumMismatch;
        var flight = Enter(key);
        try
        {
            var held = flight.Newest ?? (ReplacesUnread(key, record) ? VersionSet.Empty : await LoadAsync(key, flight, record, isLatest));
            // This may be the only copy of an acknowledged write. The replica has no vote on the key until that is set aside.
            if (!held.Siblings.IsEmpty && !held.IsRegister()) return WriteStatus.NeedsConsensus;
            if (flight.IsNewKey && !node.HasMemoryFor(key, record)) return WriteStatus.MemoryFull;
            var highest = RegisterRecords.BallotOf(held) >= RegisterRecords.BallotOf(record) ? held : record;
            if (node.LacksSpaceFor(key, held, highest, mayUseReserve: true)) return WriteStatus.StoreFull;
            await CommitAsync(key, flight, highest, standIn: null, cause);
            return WriteStatus.Stored;
        }
        catch (IOException exception)
        {
            return NotStored(exception);
        }
        finally
        {
            Leave(key, flight);
        }
    }

    /// <summary>Removes keys concurrently, so that they share a few batches of the store. Returns how many were removed.</summary>
    public async Task<int> RemoveAsync(IEnumerable<ObjectKey> keys) =>
        (await Task.WhenAll(keys.Select(key => RemoveAsync(key)))).Count(static isRemoved => isRemoved);

    /// <summary>
    /// Removes a key's record. From this turn on, later writes build on an empty set. Returns false if the store refuses, or if a ballot is
    /// given and the record has another by now.
    /// </summary>
    public async Task<bool> RemoveAsync(ObjectKey key, long? ballot = null)
    {
        await _turns;
        var flight = Enter(key);
        try
        {
            if (ballot is not null && RegisterRecords.BallotOf(flight.Newest ?? await LoadAsync(key, flight)) != ballot) return false;
            await CommitAsync(key, flight, VersionSet.Empty, standIn: null, CommitCause.Removal);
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
    /// Whether others may get a new version before it is durable here. Under last-write-wins they may not if its time is ahead of the
    /// clock. If a crash took such a version from this replica, the next write would get an earlier time, and lose.
    /// </summary>
    private bool MayTellOf(VersionSet set, ConflictPolicy conflict) =>
        _tellsEarly && (conflict != ConflictPolicy.LastWriteWins || set.Context.LatestWrite.Time <= node.Time.GetUtcNow());

    /// <summary>Makes the version of a write, within one turn; returns why it cannot be made, or null.</summary>
    private WriteStatus? Mint(WriteCommand command, VersionSet current, Surroundings around, long cutoff, out Dot dot, out VersionSet next)
    {
        (dot, next) = (default, current);
        var namesPresent = command.Precondition is not null && PreconditionCheck.NamesVersions(command.Precondition);
        var context = namesPresent ? command.Context.Union(current.Context) : command.Context;
        foreach (var sibling in current.Siblings) node.Clock.Observe(sibling.Written);
        NoteKnown(current.Context);
        NoteKnown(context);
        node.Marks?.RenewIfInDoubt(Counter);
        dot = Counter.Next();
        var (timestamp, content) = (NextAfter(cutoff), command.Content);
        if (command.Conflict == ConflictPolicy.Merge)
        {
            // What is damaged must not become a part of what is written.
            if (current.Siblings.Any(sibling => IsDamaged(sibling.Content))) return WriteStatus.StoredContentDamaged;
            if (merging.Join(command, current, around, dot, timestamp, ref context, out content) is { } refusal) return refusal;
            content = DeletedCounts.Mark(command.Key, content, cutoff);
        }

        if (!VersionSets.AllowsWrite(current, context, command.Conflict, node.Options))
        {
            // Deleted and expired siblings make room, since no client can see and resolve them.
            context = context.Union(current.EndedDots(node.Time.GetUtcNow()));
            if (!VersionSets.AllowsWrite(current, context, command.Conflict, node.Options)) return WriteStatus.TooManySiblings;
        }

        next = VersionSets.Write(current, dot, content, context, timestamp, command.Conflict, node.Options, command.IsTouch);
        if (command.WriteId is { } writeId) next = WriteReceipts.Add(next, writeId, dot, timestamp, command.Conflict);
        // The write may replace a corrupt sibling, but must not keep one, because it would spread.
        return CarriesDamage(next, content) ? WriteStatus.StoredContentDamaged : null;
    }

    /// <summary>A retry makes no version. What is known is stored and spread: the first attempt may have missed its quorum.</summary>
    private WriteStatus? Repeat(WriteCommand command, VersionSet current, EarlierWrite first, out Dot dot, out VersionSet next)
    {
        (dot, next) = (first.Dot, VersionSets.Reduce(current, command.Conflict));
        return !first.IsSame ? WriteStatus.KeyReused : CarriesDamage(next, VersionSet.Empty) ? WriteStatus.StoredContentDamaged : null;
    }

    /// <summary>The answer to a merge that is stored. Only among siblings can a delete stay beside a later write.</summary>
    private WriteStatus Merged(MergeCommand command, VersionSet next)
    {
        if (!command.IsNewWrite || command.Conflict != ConflictPolicy.Siblings) return WriteStatus.Stored;
        foreach (var sibling in next.Siblings)
            if (!command.Set.Context.Contains(sibling.Dot) && !sibling.Content.IsLive(node.Time.GetUtcNow()))
                return WriteStatus.StoredBesideDelete;
        return WriteStatus.Stored;
    }

    /// <summary>
    /// Starts a new epoch if a context has a dot of this replica above its high-water mark. The store must then be an old copy.
    /// </summary>
    private void NoteKnown(CausalContext context)
    {
        var counter = Counter;
        var actor = counter.Actor;
        if (context.HighestCounter(actor) <= counter.HighWaterMark) return;
        counter.Renew(actor);
        node.Completeness.Doubt(id.Range);
        logger.OlderThanKnown(id, counter.Actor.Epoch);
    }

    /// <summary>A new dot covers all earlier ones of its actor, so that actor must not mint again once one is forgotten.</summary>
    private void RenewBeforeForgetting(VersionSet set)
    {
        var actor = Counter.Actor;
        if (set.Context.HighestCounter(actor) > 0) Counter.Renew(actor);
    }

    /// <summary>Maps a store's exception to a status. A store that has failed for good ends the node.</summary>
    private WriteStatus NotStored(IOException exception)
    {
        switch (exception)
        {
            // The store has logged it once for all that waited.
            case StoreFullException: return WriteStatus.StoreFull;
            case RangeWithheldException: return WriteStatus.StoreOverloaded;
            case StoreOverloadedException:
                logger.StoreOverloaded(id, exception.Message);
                return WriteStatus.StoreOverloaded;
            case StoreFailedException failed:
                node.Failure.Report(failed);
                return WriteStatus.StoreFailed;
            default:
                logger.NotStored(id, exception);
                return WriteStatus.StoreFailed;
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
        logger.StoredContentDamaged(id);
        return true;
    }

    private static WriteReply Refused(WriteStatus status) => new(status, null, default);
}
