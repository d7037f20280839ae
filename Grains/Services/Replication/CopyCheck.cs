using OrleansKv.Replication;

namespace OrleansKv.Services.Replication;

/// <summary>Finds what a linearizable copy has that a full copy from this cluster would not replace, or must not.</summary>
internal sealed class CopyCheck(TimeProvider time, ReplicationTable table, LinkChannel channel, BucketDigests digests)
{
    /// <summary>Looks at a page of the target's keys. The place is null at the start, and after the last page.</summary>
    public async Task<(List<KeyPair> Conflicts, SlicePlace? Next)> StepAsync(
        ClusterLink link, string bucket, CopyState state, SlicePlace? from)
    {
        from ??= SlicePlace.Start((await channel.AskAsync(link, bucket)).Report!.KeyRanges);
        // It does no harm to overwrite a value that is just expiring.
        var at = time.GetUtcNow() + (state == CopyState.ToOverwrite ? default : DigestRules.ExpiryMargin);
        var page = (await channel.AskAsync(link, bucket, new(at) { From = from })).Report!.Digests!;
        var (pairs, shared) = (await digests.PairAsync(bucket, page.Keys, at), SharedUpTo(link, bucket));
        return (pairs.FindAll(pair => LinkRules.Conflicts(state, pair, shared)), from.Past(page));
    }

    /// <summary>Null if the time was too short to tell.</summary>
    public async Task<bool?> HasConflictAsync(ClusterLink link, string bucket, CopyState state, DateTimeOffset deadline)
    {
        for (SlicePlace? place = null; time.GetUtcNow() < deadline;)
        {
            (var conflicts, place) = await StepAsync(link, bucket, state, place);
            if (conflicts.Count > 0 || place is null) return conflicts.Count > 0;
        }

        return null;
    }

    /// <summary>
    /// The checkpoint was copied with the stores, so they have all that the link had sent by then. A bucket that another link has
    /// overwritten has lost writes of any age.
    /// </summary>
    private long? SharedUpTo(ClusterLink link, string bucket) => table.CopyOf(bucket)?.Branch is null
        ? table.CheckpointOf(link.Id, bucket)?.AnsweredAt.ToUnixTimeMilliseconds()
        : null;
}
