// A bucket's kind is its N, its data type, its separator and whether it is linearizable. It decides how and where keys are stored and which
// quorums count, so it changes only while the bucket has no keys. That takes two changes of the catalog: the first reserves the bucket, and
// the second applies the new kind or cancels the reservation.
//
// Invariants:
// 1. A replica that knows of the reservation refuses plain writes to the bucket, and votes too if the separator is to change. The nodes
//    are asked for keys under a catalog that has the reservation, so a node that reports none takes none afterwards.
// 2. The new kind is applied only if no node reports a key, and fewer than W nodes are absent, apart from those that the operator declares
//    dead. The absent nodes alone cannot have acknowledged a write with the bucket's W. A bucket gives up its type only if all nodes
//    answer.
// 3. While any node is absent, a node that is being refilled counts as absent too: the other may have the last copy of what it has lost.
// 4. The reservation holds the wanted properties, so any node can end it. A coordinator that crashes does not block the bucket for good.
//
// A higher N needs no empty bucket. It is a move of the ring: see BucketRaises.

using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Buckets;

/// <summary>Changes the properties of buckets.</summary>
internal sealed class BucketChanges(
    Peers peers, ClusterCatalog catalog, BucketLookup lookup, HybridLogicalClock clock, CatalogJournal journal, Random random,
    ISiblingSearch siblings, ILogger<ClusterCatalog> logger)
{
    private (CatalogState? State, List<BucketEntry> Reserved, long At) _looked = (null, [], 0);

    /// <summary>The properties of a new Redis database.</summary>
    public BucketProperties OfDatabase => BucketLookup.Linearizable with
    {
        N = peers.Options.DefaultBucket.N,
        QuotaBytes = peers.Options.DefaultBucket.QuotaBytes,
    };

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    /// <summary>
    /// Why a bucket cannot have these properties; null if it can. A small cluster takes the default N, and keeps a replica on each node
    /// until it has grown. What a bucket has at present may stay in a cluster that has shrunk.
    /// </summary>
    public string? Check(BucketProperties wanted, BucketProperties? present = null)
    {
        if (wanted.PartitionBy is not null && peers.Level < FeatureLevel.PeerProof)
        {
            return $"partitionBy needs feature level {FeatureLevel.PeerProof}, and the cluster is at {peers.Level}. "
                + "Upgrade all nodes, and lift MaxFeatureLevel.";
        }

        var nodes = peers.Ring.Snapshot.Ring.Members.Length;
        var fits = wanted.N <= lookup.Defaults.N || wanted.N == present?.N;
        return BucketRules.Check(wanted, fits ? BucketRules.MaxN : nodes, peers.Options.MaxTtl) ?? (wanted.Kind().IsLinearizable
            ? null
            : BucketRules.CheckCounts(wanted.R == present?.R ? default : wanted.R, wanted.W == present?.W ? default : wanted.W, nodes));
    }

    /// <summary>Gives a bucket the properties that a client asks for.</summary>
    public Task<BucketResult> WriteAsync(
        string bucket, BucketProperties wanted, DateTimeOffset deadline, BucketProperties? expected = null) =>
        SetAsync(bucket, Stored(wanted), static _ => false, deadline, expected: expected);

    /// <summary>
    /// Sets a bucket's properties, unless it already has some that the predicate keeps. Returns those in force. If they differ from the
    /// expected ones, it returns them with an error.
    /// </summary>
    public async Task<BucketResult> SetAsync(
        string bucket, BucketProperties asked, Func<BucketEntry, bool> stays, DateTimeOffset deadline, long? written = null,
        BucketProperties? expected = null)
    {
        var (wanted, isBegun) = (asked.WithoutOptions(), false);
        var (reservedAt, isInDoubt) = (default(long?), false);
        var (error, former) = await lookup.FindTrustedAsync(bucket, deadline);
        while (error is null || (error == CatalogRules.Raced && Now < deadline))
        {
            error = (await catalog.SyncAsync(former == wanted ? Now + Waits.Half(peers, deadline) : deadline)).Error;
            var entry = peers.Catalog.State.EntryOf(bucket);
            former = entry.Properties ?? lookup.Defaults;
            if (entry.ReservedFor is not null)
            {
                error ??= await EndReservationAsync(entry, deadline, written);
                continue;
            }

            if (entry.ReservedAt == reservedAt && entry.KindSince > reservedAt) return new(null, wanted);
            if (expected is not null && former != expected)
                return new(isInDoubt || entry.ReservedAt > reservedAt ? ClusterCatalog.InDoubt : CatalogRules.Raced, former);
            if (entry.Properties is null ? former == wanted && error is not null : former == wanted || stays(entry))
                return new(null, former);
            if (error is not null) break;
            // A change that would fail must not stop the writes to a bucket that is in use.
            if (await CheckAsync(bucket, former, asked, deadline) is { } refusal)
            {
                // The keys may be the first ones of the bucket that another caller has just created.
                await catalog.SyncAsync(Now + Waits.Half(peers, deadline));
                if (peers.Catalog.State.EntryOf(bucket) == entry) return new(refusal, null);
                continue;
            }

            var (seen, now) = (former, written ?? clock.Next().Value);
            // Two nodes that propose the same properties in one millisecond must not both win. This adds less than a millisecond.
            if (expected is not null) now = Math.Max(now, entry.Written + 1) + random.Next(1 << (HybridTimestamp.LogicalBits - 2));
            var proposal = new BucketProposal(
                journal, state => state.SetBucket(entry, seen, wanted with { DeadNodes = asked.DeadNodes }, now));
            error = await catalog.ChangeAsync(proposal.Rule, deadline);
            if (error is null && former.Kind() == wanted.Kind()) return new(null, wanted);
            if (error is null) reservedAt = proposal.Version;
            isInDoubt |= proposal.IsInDoubt;
            isBegun |= error is null || error == CatalogRules.Raced;
        }

        return new(isBegun && error.Code == KvErrorCode.QuorumNotMet ? ClusterCatalog.InDoubt : error, null);
    }

    /// <summary>Asks for a higher N in a bucket that may have keys. Returns the properties in force, which have the old N yet.</summary>
    public async Task<BucketResult> RaiseAsync(string bucket, BucketProperties former, BucketProperties wanted, DateTimeOffset deadline)
    {
        if (await CheckSiblingsAsync(bucket, former, wanted, deadline) is { } refusal) return new(refusal, null);
        var (stored, now) = (Stored(wanted).WithoutOptions(), clock.Next().Value);
        var error = await catalog.ChangeAsync(state => state.BeginRaise(bucket, former, stored, lookup.Defaults, now), deadline);
        return new(error, error is null || error == CatalogRules.Raced ? lookup.PropertiesOf(bucket) : null);
    }

    /// <summary>Ends the reservations that their coordinators have abandoned. For one caller at a time.</summary>
    public async Task EndOldReservationsAsync()
    {
        var (state, before) = (peers.Catalog.State, _looked);
        if (before.State is not null && peers.Time.GetElapsedTime(before.At) < peers.Options.ReplicaTimeout) return;
        var entries = ReferenceEquals(state, before.State) ? before.Reserved : state.Buckets.Values;
        _looked = (state, [.. entries.Where(static each => each.ReservedFor is not null)], peers.Time.GetTimestamp());
        await Task.WhenAll(_looked.Reserved.Intersect(before.Reserved).Select(async entry =>
        {
            if (await EndReservationAsync(entry, Now + peers.Options.RequestTimeout, null) is { } error)
                logger.CatalogWorkFailed($"bucket {entry.Name} is still reserved. {error.Detail}");
        }));
    }

    /// <summary>
    /// Asks all nodes for keys of a bucket, since any may hold hints. It does not wait for silent nodes that it can do without.
    /// </summary>
    public async Task<(bool HasKeys, List<string> Absent)> FindKeysAsync(
        string bucket, Func<List<string>, bool> mayBeAbsent, DateTimeOffset deadline)
    {
        var reach = await catalog.SyncAsync(deadline, waitsForAll: true);
        var (present, version) = (reach.Nodes, peers.Catalog.State.Version);
        var nodes = peers.Ring.Snapshot.Nodes.ToList();
        var answers = await peers.AskAllAsync(
            mayBeAbsent(Absent(present)) ? present : nodes.Union(present),
            (ICatalogGrain node) => node.HasKeysAsync(bucket, version, peers.Node), deadline > Now ? (deadline - Now) / 2 : default,
            (node, exception) => logger.CatalogNotSynced(node, exception.Reason()));
        return (answers.ContainsValue(true), Absent(answers.Keys));

        // An absent node may have the only copy left of what a refilling one has forgotten.
        List<string> Absent(IEnumerable<string> heard) =>
            nodes.Except(heard).ToList() is [_, ..] absent ? [.. absent.Union(nodes.Intersect(reach.Refilling))] : [];
    }

    private static BucketProperties Stored(BucketProperties wanted)
    {
        if (wanted.Kind().IsLinearizable) wanted = wanted with { Conflict = ConflictPolicy.LastWriteWins, KeepsConflictUnderKeys = false };
        // An Orleans client may send back what it has read.
        return wanted with { IsDropped = false };
    }

    private static RequestError InUse(BucketProperties former, BucketProperties wanted)
    {
        var (what, present) = former.N > wanted.N
            ? ("n", $"n={former.N}")
            : former.PartitionBy != wanted.PartitionBy
            ? ("partitionBy", former.PartitionBy is { } separator ? $"partitionBy '{separator}'" : "no partitions")
            : ("type", former.Type is { } type ? $"the type '{EnumText.Of(type)}'" : "no type");
        var detail = former.Kind() == wanted.Kind() || RaiseRules.IsRaise(former, wanted)
            ? "The bucket has keys, so it keeps its conflict rule."
            : wanted.Kind().IsLinearizable && !former.Kind().IsLinearizable
                ? "The bucket has keys. Make another bucket linearizable before its first write, and copy the keys."
                : $"The bucket has keys, with {present}, which cannot {(what == "n" ? "fall" : "change")} under them. "
                    + $"Give another bucket the {what} that is wanted before its first write, and copy the keys.";
        return new(KvErrorCode.BucketInUse, detail);
    }

    private async Task<RequestError?> EndReservationAsync(BucketEntry entry, DateTimeOffset deadline, long? written)
    {
        var wanted = entry.ReservedFor! with { DeadNodes = entry.DeadNodes };
        var isEmpty = await CheckAsync(entry.Name, entry.Properties ?? lookup.Defaults, wanted, deadline) is null;
        var now = written ?? clock.Next().Value;
        return await catalog.ChangeAsync(state => state.EndReservation(entry, isEmpty, now), deadline);
    }

    /// <summary>Null unless a change to last-write-wins may discard values that the caller has not agreed to lose.</summary>
    private async Task<RequestError?> CheckSiblingsAsync(
        string bucket, BucketProperties former, BucketProperties wanted, DateTimeOffset deadline)
    {
        if (wanted.Conflict != ConflictPolicy.LastWriteWins || former.Conflict == wanted.Conflict || wanted.DiscardSiblings) return null;
        var (hasKeys, _) = await FindKeysAsync(bucket, static _ => true, deadline);
        // A quarter of the time is left for the change itself.
        return hasKeys ? await siblings.CheckAsync(bucket, former, deadline - ((deadline - Now) / 4)) : null;
    }

    /// <summary>Null unless the bucket's keys, or those that absent nodes may hold, forbid the change.</summary>
    private async Task<RequestError?> CheckAsync(string bucket, BucketProperties former, BucketProperties wanted, DateTimeOffset deadline)
    {
        var isSameKind = former.Kind() == wanted.Kind();
        if (former.Kind().IsLinearizable && former.PartitionBy == wanted.PartitionBy) return null;
        if (isSameKind && !(wanted.KeepsConflictUnderKeys && former.Conflict != wanted.Conflict))
            return await CheckSiblingsAsync(bucket, former, wanted, deadline);
        var (w, losesType) = (QuorumArithmetic.Resolve(former.W, former.N), former.Type is not null && former.Type != wanted.Type);
        var (hasKeys, absent) = await FindKeysAsync(bucket, MayBeAbsent, deadline);
        if (hasKeys) return InUse(former, wanted);
        if (MayBeAbsent(absent)) return null;
        var remedy = losesType
            ? "A bucket gives up its type only while all nodes answer. Start or remove them first."
            : $"They may hold keys of the bucket, which has w={w}. Start or remove them, or state that they are dead with --dead.";
        var detail = $"These nodes are being refilled or do not answer: {string.Join(", ", absent)}. {remedy}";
        return new RequestError(KvErrorCode.QuorumNotMet, detail).NotDone();

        // Fewer than W nodes cannot acknowledge a write alone. What they take with a lower w is set aside, but a CRDT cannot be.
        bool MayBeAbsent(List<string> nodes) =>
            isSameKind || (losesType ? nodes.Count == 0 : nodes.Except(wanted.DeadNodes?.Split(',') ?? []).Count() < w);
    }
}
