namespace OrleansKv.Replicas;

/// <summary>What a merging write looks at beside its own key, read before the turn in which the version is made.</summary>
/// <param name="OtherCell">See <see cref="Cells.Apply"/>.</param>
/// <param name="Refusal">What <see cref="ValueLimits"/> says of an operation on a cell.</param>
internal readonly record struct Surroundings(VersionSet? OtherCell, WriteStatus? Refusal);

/// <summary>
/// Has a replica join a write with all that it knows of the key, in buckets whose conflict policy is <see cref="ConflictPolicy.Merge"/>:
/// operations on cells, and values for which the application has given the node a merge. What is joined, the new version replaces. Used
/// from the turns of the replica's activation only.
/// </summary>
/// <remarks><paramref name="awaitsSweep"/>: whether the index may still count deleted cells. Then it cannot enforce the limit.</remarks>
internal sealed class ReplicaMerging(
    IHeldKeys keys, Func<ObjectKey, bool> awaitsSweep, ValueMerges merges, DataTypeOptions options, TimeProvider time, ILogger logger)
{
    private readonly ValueLimits _limits = new(keys, options, time);

    /// <summary>Reads what an operation on a cell takes beside the cell itself.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<Surroundings> LookAroundAsync(WriteCommand command, Func<ObjectKey, ValueTask<VersionSet>> readNewest)
    {
        var key = command.Key;
        if (!CellNames.IsBucket(key.Bucket)) return default;
        // Before the counts are read: a sweep may end meanwhile.
        var countsDeleted = awaitsSweep(key);
        var refusal = await _limits.CheckAsync(command);
        if (refusal == WriteStatus.TooManyElements && countsDeleted) refusal = null;
        if (CellNames.TypeOf(key.Key) != DataType.Counter) return new Surroundings(null, refusal);
        var other = CellNames.IsShare(key.Key) ? CellNames.FirstOf(key) : CellNames.ShareOf(key, CellOperation.IdOf(command.Content));
        return new Surroundings(await readNewest(other), refusal);
    }

    /// <summary>Joins a write with what the replica knows.</summary>
    /// <param name="command">The write.</param>
    /// <param name="current">What the replica knows, all of it undamaged.</param>
    /// <param name="around">What was read before.</param>
    /// <param name="dot">The dot of the new version.</param>
    /// <param name="now">The replica's time.</param>
    /// <param name="context">What the writer has seen. Takes all that is joined.</param>
    /// <param name="content">What the new version is to hold.</param>
    /// <returns>Why it cannot be written; null when it can.</returns>
    public WriteStatus? Join(
        WriteCommand command, VersionSet current, Surroundings around, Dot dot, HybridTimestamp now, ref CausalContext context,
        out ValueContent content)
    {
        if (!CellNames.IsBucket(command.Key.Bucket))
        {
            content = merges.Join(current, ref context, command.Content, now.Time);
            return null;
        }

        content = command.Content;
        try
        {
            var operation = CellOperation.Read(command.Content);
            var clock = time.GetUtcNow().ToUnixTimeMilliseconds();
            // A concurrent operation may have filled the value with this very element.
            if (around.Refusal is { } refusal && (refusal != WriteStatus.TooManyElements || CellExpiry.EndOf(current) <= clock))
                return refusal;
            var (status, applied) = Cells.Apply(command.Key, current, around.OtherCell, operation, dot, now, options.Remember, clock);
            if (applied is null) return status;
            content = applied;
        }
        catch (InvalidDataException exception)
        {
            logger.CellNotReadable(exception.Reason());
            return WriteStatus.StoredContentDamaged;
        }

        foreach (var sibling in current.Siblings) context = context.With(sibling.Dot, sibling.Written);
        return null;
    }
}
