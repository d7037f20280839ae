using OrleansKv.Access;
using OrleansKv.Deletions;
using OrleansKv.Replication;

namespace OrleansKv.Primitives.Catalog;

/// <summary>
/// How the catalog may change. Pure. A proposer does not always hear that its change was decided, and then runs the rule again. So no
/// rule makes its change twice.
/// </summary>
internal static class CatalogRules
{
    /// <summary>A snapshot must fit in one record of the store.</summary>
    public const int MaxBuckets = 100_000;

    /// <summary>Withdrawn keys count too.</summary>
    public const int MaxKeys = 5_000;

    public const int MaxLinks = 16;

    /// <summary>So long a key is remembered after its end, which all clocks have reached by then.</summary>
    public static readonly TimeSpan KeyMemory = TimeSpan.FromDays(30);

    public static RequestError Raced { get; } =
        new(KvErrorCode.QuorumNotMet, "Another request changed the same entry of the catalog. Send this one again.");

    public static RequestError TooManyDeletions { get; } = new(
        KvErrorCode.Overloaded,
        $"The cluster remembers {DeletionTable.Capacity} deletions, which is the limit. It forgets finished ones while all nodes are up.");

    public static RequestError TooManyBuckets { get; } =
        RequestRules.Invalid($"{MaxBuckets} buckets have their own properties, which is the limit. Drop some.");

    /// <summary>Whether a cluster with this last step has its metadata in the catalog.</summary>
    /// <remarks>A release before 0.3.0 began an import with an empty first step, which a store may still hold.</remarks>
    public static bool IsInForce(CatalogRecord? last) =>
        last is not null && (last.Version > 1 || CatalogState.Empty.Apply(last).Level != FeatureLevel.BeforeCatalog);

    /// <summary>What says where and how keys are stored. It changes only while a bucket has none, except that N can rise.</summary>
    public static (int N, DataType? Type, bool IsLinearizable, string? PartitionBy) Kind(this BucketProperties bucket) =>
        (bucket.N, bucket.Type, bucket.Consistency == Consistency.Linearizable, bucket.PartitionBy);

    /// <summary>Sets properties if the entry is still as seen. A change of kind only reserves the bucket.</summary>
    public static Ruling SetBucket(this CatalogState state, BucketEntry seen, BucketProperties former, BucketProperties wanted, long now)
    {
        if (state.EntryOf(seen.Name) != seen || seen.ReservedFor is not null) return Raced;
        if (seen.Raise is { } raise && !raise.Allows(former, wanted)) return raise.Refusal();
        if (former.Kind().IsLinearizable && former.Kind() != (wanted with { PartitionBy = former.PartitionBy }).Kind())
        {
            return new RequestError(
                KvErrorCode.BucketInUse,
                $"The bucket is linearizable with n={former.N}. Its consistency stays and its n cannot fall, even after a drop.");
        }

        if (seen.Properties is null && state.Buckets.Count >= MaxBuckets) return TooManyBuckets;
        var stored = wanted with { DeadNodes = null };
        return Of(former.Kind() == wanted.Kind()
            ? state.With(seen, stored, now)
            : seen with { ReservedFor = stored, ReservedAt = state.Version + 1, DeadNodes = wanted.DeadNodes });
    }

    /// <summary>Ends a reservation, unless another node has. The bucket gets its new kind only if it was found empty.</summary>
    public static Ruling EndReservation(this CatalogState state, BucketEntry seen, bool isEmpty, long now)
    {
        if (state.EntryOf(seen.Name) is not { ReservedFor: { } wanted } entry || entry.ReservedAt != seen.ReservedAt) return default;
        entry = entry with { ReservedFor = null, DeadNodes = null };
        return Of(isEmpty ? state.With(entry, wanted, now) with { KindSince = state.Version + 1 } : entry);
    }

    /// <summary>Adds deletions. A drop also takes the properties that were written up to its cutoff.</summary>
    public static Ruling Delete(this CatalogState state, IEnumerable<Deletion> deletions, int capacity)
    {
        Deletion[] fresh = [.. deletions.Where(each => !state.Deletions.ContainsKey(each.Id))];
        if (fresh.Length == 0) return default;
        if (fresh.Any(each => each.KnownSince() <= state.ForgottenUpTo)) return Raced;
        if (state.Deletions.Count + fresh.Length > capacity) return TooManyDeletions;
        var dropped =
            from drop in fresh.Where(static each => each.Scope == DeletionScope.Bucket).OrderBy(static each => each.Cutoff)
            let entry = state.EntryOf(drop.Bucket)
            where entry.Properties is not null && new HybridTimestamp(entry.Written).UnixMilliseconds <= drop.Cutoff
            let left = entry.Properties!.Kind().IsLinearizable ? entry.Properties!.AfterDrop() : null
            select (left is null ? WithoutPartitions(entry) : entry) with
            {
                Properties = left,
                Written = DeletionTable.After(drop.Cutoff).Value,
            };
        return new CatalogChange { Deletions = fresh, Buckets = [.. dropped] };

        // Such an entry stays, so that replicas refuse a coordinator which still places keys by the separator.
        BucketEntry WithoutPartitions(BucketEntry entry) =>
            entry.WasPartitioned ? entry with { KindSince = state.Version + 1, Raise = null, Raised = null } : entry;
    }

    /// <summary>Notes that all nodes have swept their stores for these deletions.</summary>
    public static Ruling Finish(this CatalogState state, IEnumerable<Deletion> swept, long now)
    {
        var open = swept.Where(each => each.KnownSince() > state.ForgottenUpTo)
            .Where(each => state.Deletions.GetValueOrDefault(each.Id)?.FinishedAt is null).ToList();
        return new(open.Count == 0 ? null : new() { Deletions = [.. open.Select(each => each with { FinishedAt = now })] });
    }

    /// <summary>Forgets finished deletions. A writable bucket that other clusters send to keeps the time of its last one.</summary>
    public static Ruling Forget(this CatalogState state, long upTo)
    {
        var forgotten = state.Deletions.Values.Where(each => each.KnownSince() <= upTo).ToList();
        if (forgotten.Exists(static each => each.FinishedAt is null)) return Raced;
        var copies =
            from times in forgotten.GroupBy(static each => each.Bucket, static each => each.KnownSince())
            let copy = state.Copies.GetValueOrDefault(times.Key)
            where copy is { Since: null }
            select copy with { Version = copy.Version + 1, ForgottenUpTo = times.Max() };
        return new(upTo <= state.ForgottenUpTo ? null : new() { ForgottenUpTo = upTo, Copies = [.. copies] });
    }

    public static Ruling AddKey(this CatalogState state, AccessKey key, DateTimeOffset now)
    {
        var others = state.Keys.Values;
        if (state.Keys.TryGetValue(key.Id, out var same) && same.Hash == key.Hash && same.Name == key.Name) return default;
        if (state.Keys.IsEmpty && !key.IsLastingAdministrator())
        {
            return Refused("The first key must be an administrator's, and not expire: from then on everybody needs a key, "
                + "and nobody else could make one.");
        }

        if (state.Level < FeatureLevel.PeerProof && key.HasOnCluster(AccessRights.Monitor))
        {
            return Refused($"The key '{key.Name}' has the right to monitor, which needs feature level {FeatureLevel.PeerProof}; the "
                + $"cluster is at {state.Level}. Upgrade all nodes and lift MaxFeatureLevel, or set Kv:Access:MonitorKey.");
        }

        if (same is not null || others.Any(other => other.Name == key.Name && other.IsInForce(now)))
            return Refused($"There is a key '{key.Name}' already.");
        string[] old = [.. others.Where(other => other.ExpiresAt < now - KeyMemory).Select(static other => other.Id)];
        return state.Keys.Count - old.Length >= MaxKeys
            ? Refused($"The cluster remembers {MaxKeys} keys, as many as it can. Those that expire are forgotten 30 days later.")
            : new CatalogChange { Keys = [state.Storable(key)], ForgottenKeys = old };
    }

    public static Ruling WithdrawKey(this CatalogState state, string id, DateTimeOffset now)
    {
        if (state.Keys.GetValueOrDefault(id) is { IsRetired: true } retired)
            return new CatalogChange { Keys = [retired with { IsRetired = false }] };
        if (state.Keys.GetValueOrDefault(id) is not { WithdrawnAt: null } key) return default;
        return state.Keys.Values.Any(other => other.Id != id && other.IsLastingAdministrator())
            ? new CatalogChange { Keys = [key.Withdrawn(now)] }
            : Refused("It is the last administrator's key that does not expire: make another one first, or nobody could make any more.");
    }

    /// <summary>Replaces the limits of a key that was not withdrawn.</summary>
    public static Ruling LimitKey(this CatalogState state, string id, KeyLimits? limits) => new(
        state.Keys.GetValueOrDefault(id) is { WithdrawnAt: null } key && key.Limits != limits
            ? new() { Keys = [key with { Limits = limits }] }
            : null);

    /// <summary>Replaces a link if it still has the seen version, which is 0 for a new link.</summary>
    public static Ruling SetLink(this CatalogState state, long seen, LinkEntry entry)
    {
        var present = state.Links.GetValueOrDefault(entry.Link.Name)?.Link.Version ?? 0;
        if (present == (entry.Link.Target is null ? 0 : entry.Link.Version)) return default;
        if (present == 0 && state.Links.Count >= MaxLinks)
            return new RequestError(KvErrorCode.LinkRefused, $"A cluster has at most {MaxLinks} links.");
        return present == seen ? new CatalogChange { Links = [entry] } : Raced;
    }

    /// <summary>The same for copies, all or none.</summary>
    public static Ruling SetCopies(this CatalogState state, IEnumerable<(long Seen, BucketCopy Copy)> copies)
    {
        var open = copies.Where(each => VersionOf(each.Copy) != each.Copy.Version).ToList();
        return open.Exists(each => VersionOf(each.Copy) != each.Seen)
            ? Raced
            : new Ruling(open.Count == 0 ? null : new() { Copies = [.. open.Select(static each => each.Copy)] });

        long VersionOf(BucketCopy copy) => state.Copies.GetValueOrDefault(copy.Bucket)?.Version ?? 0;
    }

    /// <summary>New properties are later than the former ones and than each drop, whatever the clock says.</summary>
    public static BucketEntry With(this CatalogState state, BucketEntry entry, BucketProperties properties, long now)
    {
        var drops = state.Deletions.Values.Where(each => each.Bucket == entry.Name && each.Scope == DeletionScope.Bucket);
        var written = drops.Select(static each => DeletionTable.After(each.Cutoff).Value).Append(entry.Written + 1).Append(now).Max();
        var wasPartitioned = entry.WasPartitioned || properties.PartitionBy is not null;
        return entry with { Properties = properties, Written = written, WasPartitioned = wasPartitioned };
    }

    public static CatalogChange Of(BucketEntry entry) => new() { Buckets = [entry] };

    private static RequestError Refused(string reason) => new(KvErrorCode.PreconditionFailed, reason);
}
