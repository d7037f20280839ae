// Dotted version vectors (Preguiça et al., 2010), with one context for all siblings (Almeida et al., 2014). A version set is a key's
// siblings and its context: the dots that the replica has seen. IDotCounter says what a replica promises about its own dots.
//
// Invariants:
// 1. A dot names one version forever. So two sets are compared by their dots, and never by their values.
// 2. The siblings are sorted by dot, and the context covers each of them. A dot that is in the context but not among the siblings was
//    replaced.
// 3. A write replaces only the siblings that its context covers, and their twins (see WriteReceipts). Under last-write-wins it replaces
//    all. Its timestamp is above all that the set and its context have seen, whatever the replica's clock says.
// 4. A merge keeps a version if both sets have it, or if the set that lacks it has never seen it. Of those, it drops only duplicates of one
//    request, and the losers under last-write-wins.
// 5. A merge is commutative, associative and idempotent, and reads no clock and no setting. So replicas converge, however often and in
//    whatever order they exchange sets. The order can matter only when a context is pruned.
// 6. Pruning keeps the dots of all siblings. It can let a replaced version return as a sibling, but it never loses a value.
// 7. Sets are immutable. A merge that adds nothing to one of its arguments returns that argument, so callers detect a change by reference.
//
// A plain version vector cannot express a gap. A client that wrote beside a sibling would get a context that covers that sibling, and its
// next write would erase a value that it never read.

namespace OrleansKv.Primitives.Versioning;

/// <summary>The operations on version sets: the merge of two, which the papers call sync, and a client's write.</summary>
internal static class VersionSets
{
    /// <summary>
    /// Merges the sets of two replicas. Returns <paramref name="left"/> itself if <paramref name="right"/> adds nothing to it, and the
    /// other way round.
    /// </summary>
    /// <remarks>A context of over 256 actors is pruned alike on every replica. Only then can the order of joins matter.</remarks>
    public static VersionSet Sync(VersionSet left, VersionSet right)
    {
        if (ReferenceEquals(left, right)) return left;
        // The first write of a key.
        if (ReferenceEquals(left, VersionSet.Empty) && !right.Siblings.IsEmpty) return right;
        var context = left.Context.Union(right.Context);
        var siblings = SameDots(left.Siblings, right.Siblings) ? left.Siblings : Survivors(left, right);
        var receipts = WriteReceipts.Join(left.Receipts, right.Receipts, context);
        if (receipts is not null && siblings.Length > 1) siblings = WriteReceipts.WithoutTwins(siblings, receipts, context, left, right);
        if (Is(left, context, siblings, receipts)) return left;
        if (Is(right, context, siblings, receipts)) return right;
        if (!ContextPruning.IsTooLongToStore(context)) return new VersionSet(context, siblings) { Receipts = receipts };
        // Only a new set is pruned. A longer one, stored before 0.3.0, is taken as it is, or the two replicas would never be equal.
        var pruned = new VersionSet(ContextPruning.Prune(context, siblings), siblings) { Receipts = receipts };
        return AreEqual(pruned, left) ? left : AreEqual(pruned, right) ? right : pruned;
    }

    /// <summary>
    /// Applies a bucket's conflict policy: <see cref="ConflictPolicy.LastWriteWins"/> keeps the version with the latest
    /// timestamp, of equal ones that with the highest dot. The context stays, so the others do not come back. Because a
    /// write gets a later timestamp than all it replaces, the winner of a join is the later of the two winners, and
    /// reducing after every join is itself a join.
    /// </summary>
    public static VersionSet Reduce(VersionSet set, ConflictPolicy policy)
    {
        if (policy != ConflictPolicy.LastWriteWins || set.Siblings.Length < 2 || set.IsRegister()) return set;
        // Siblings are in ascending order of dots: of equal timestamps the last one wins.
        var winner = set.Siblings.Aggregate(static (latest, version) => version.Written.Value >= latest.Written.Value ? version : latest)!;
        return set with { Siblings = [winner] };
    }

    /// <summary>Joins two sets under a bucket's conflict policy.</summary>
    public static VersionSet Sync(VersionSet left, VersionSet right, ConflictPolicy policy) => Reduce(Sync(left, right), policy);

    /// <summary>
    /// Makes a client's write: replaces exactly the siblings that the client's context covers, adds the new version, and
    /// prunes the context to its limits.
    /// </summary>
    /// <param name="set">What the minting replica knows of the key.</param>
    /// <param name="dot">A new dot of that replica; see <see cref="IDotCounter"/> for what its counter promises.</param>
    /// <param name="content">What to write.</param>
    /// <param name="context">What the client had read; <see cref="CausalContext.Empty"/> for a write that replaces nothing.</param>
    /// <param name="timestamp">
    /// The replica's clock. The version gets this, or the next after everything that the set and the context have seen, if
    /// that is later: a write never looks older than what it replaces, whatever the clocks say.
    /// </param>
    /// <param name="policy">The bucket's conflict policy.</param>
    /// <param name="options">The limits.</param>
    /// <param name="isTouch">
    /// Whether the write only changes the expiry of the present value. It then gets the timestamp just after that value's, whatever the
    /// clock says, so it loses to any write or delete that the replica has not seen yet.
    /// </param>
    /// <returns>The new set; its <see cref="CausalContext.LatestWrite"/> is the new version's timestamp.</returns>
    /// <exception cref="InvalidOperationException">
    /// The set or the context already knows the actor's counter: the replica's counter went back. Nothing may be written
    /// under this epoch, because the other replicas would take the new version for one long replaced.
    /// </exception>
    public static VersionSet Write(
        VersionSet set,
        Dot dot,
        ValueContent content,
        CausalContext context,
        HybridTimestamp timestamp,
        ConflictPolicy policy,
        VersioningOptions options,
        bool isTouch = false)
    {
        var known = set.Context.Union(context);
        var highest = known.HighestCounter(dot.Actor);
        if (dot.Counter <= highest)
        {
            throw new InvalidOperationException(
                $"The counter of {dot.Actor} went back: {dot.Counter} was minted, but {highest} is already known. The store needs a new epoch.");
        }

        var next = new HybridTimestamp(Math.Min(known.LatestWrite.Value, long.MaxValue - 1) + 1);
        var written = isTouch ? next : CausalContexts.Later(timestamp, next);
        var version = new VersionedValue(dot, written, content);
        var siblings = policy == ConflictPolicy.LastWriteWins ? [version] : Replace(set, context, version);
        var touchedAt = timestamp.UnixMilliseconds;
        // With only its own dot, a value shows that it replaced nothing. Once it has expired, reaping need not wait for late messages.
        var seen = known.IsEmpty && content.ExpiresAt is not null ? known.With(dot, written) : known.WithAllUpTo(dot, written, touchedAt);
        if (seen.Vector.Length > options.MaxVectorEntries)
            seen = ContextPruning.Refresh(seen, set.Siblings.Add(version), hasNewActor: seen.Vector.Length > known.Vector.Length);
        // The other replicas still hold the replaced siblings, and drop only those that this context covers.
        if (ContextPruning.IsTooLongToStore(seen)) seen = ContextPruning.Prune(seen, set.Siblings.Add(version));
        return new VersionSet(seen, siblings) { Receipts = WriteReceipts.Join(set.Receipts, null, seen) };
    }

    /// <summary>
    /// Whether <see cref="VersioningOptions.MaxSiblings"/> and <see cref="VersioningOptions.MaxSiblingBytes"/> allow a client's write. One
    /// that replaces a sibling is always allowed, so that a set which repair has taken over the limit can shrink.
    /// </summary>
    public static bool AllowsWrite(VersionSet set, CausalContext context, ConflictPolicy policy, VersioningOptions options)
    {
        if (policy == ConflictPolicy.LastWriteWins) return true;
        if (set.Siblings.Length < options.MaxSiblings && set.ValueBytes() < options.MaxSiblingBytes) return true;
        return set.Siblings.Select(static version => version.Dot).Any(context.Contains);
    }

    /// <summary>Whether two sets have the same siblings, context and receipts.</summary>
    public static bool AreEqual(VersionSet left, VersionSet right) =>
        SameDots(left.Siblings, right.Siblings) && left.Context.Equals(right.Context)
        && WriteReceipts.AreEqual(left.Receipts, right.Receipts);

    private static bool Is(VersionSet set, CausalContext context, ImmutableArray<VersionedValue> siblings, byte[]? receipts) =>
        ReferenceEquals(context, set.Context) && SameDots(siblings, set.Siblings) && WriteReceipts.AreEqual(receipts, set.Receipts);

    private static ImmutableArray<VersionedValue> Survivors(VersionSet left, VersionSet right)
    {
        var mine = left.Siblings.AsSpan();
        var theirs = right.Siblings.AsSpan();
        var survivors = ImmutableArray.CreateBuilder<VersionedValue>(mine.Length + theirs.Length);
        for (int l = 0, r = 0; l < mine.Length || r < theirs.Length;)
        {
            var order = l == mine.Length ? 1 : r == theirs.Length ? -1 : mine[l].Dot.CompareTo(theirs[r].Dot);
            var (version, other) = order <= 0 ? (mine[l], right) : (theirs[r], left);
            if (order == 0 || !other.Context.Contains(version.Dot)) survivors.Add(version);
            if (order <= 0) l++;
            if (order >= 0) r++;
        }

        return survivors.DrainToImmutable();
    }

    private static ImmutableArray<VersionedValue> Replace(VersionSet set, CausalContext context, VersionedValue version)
    {
        var result = ImmutableArray.CreateBuilder<VersionedValue>(set.Siblings.Length + 1);
        var place = 0;
        foreach (var sibling in set.Siblings)
        {
            if (context.Contains(sibling.Dot) || WriteReceipts.HasSeenTwin(set, sibling.Dot, context)) continue;
            if (sibling.Dot.CompareTo(version.Dot) < 0) place++;
            result.Add(sibling);
        }

        result.Insert(place, version);
        return result.DrainToImmutable();
    }

    private static bool SameDots(ImmutableArray<VersionedValue> left, ImmutableArray<VersionedValue> right) =>
        left.SequenceEqual(right, static (one, other) => one.Dot == other.Dot);
}
