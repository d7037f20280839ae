using OrleansKv.Listing;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>What a merging write looks at beside its own key, read before the turn in which the version is made.</summary>
/// <param name="OtherCell">See <see cref="Cells.Apply"/>.</param>
/// <param name="Order">The cells of the bucket; null for other writes.</param>
internal readonly record struct Surroundings(VersionSet? OtherCell, OrderedNames? Order);

/// <summary>
/// Has a replica join a write with all that it knows of the key, in buckets whose conflict policy is <see cref="ConflictPolicy.Merge"/>:
/// operations on cells, and values for which the application has given the node a merge. What is joined, the new version replaces. Used
/// from the turns of the replica's activation only.
/// </summary>
/// <remarks><paramref name="awaitsSweep"/>: whether the index may still count deleted cells. Then it cannot enforce the limit.</remarks>
internal sealed class ReplicaMerging(
    Func<ObjectKey, ValueTask<OrderedNames>> orderOf, Func<ObjectKey, bool> awaitsSweep, ValueMerges merges, DataTypeOptions options,
    TimeProvider time, ILogger logger)
{
    /// <summary>Reads what an operation on a cell takes beside the cell itself.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<Surroundings> LookAroundAsync(WriteCommand command, Func<ObjectKey, ValueTask<VersionSet>> readNewest)
    {
        var key = command.Key;
        if (!CellNames.IsBucket(key.Bucket)) return default;
        var order = await orderOf(key);
        if (CellNames.TypeOf(key.Key) != DataType.Counter) return new Surroundings(null, order);
        var other = CellNames.IsShare(key.Key) ? CellNames.FirstOf(key) : CellNames.ShareOf(key, CellOperation.IdOf(command.Content));
        return new Surroundings(await readNewest(other), order);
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
        if (around.Order is not { } order)
        {
            content = merges.Join(current, ref context, command.Content, now.Time);
            return null;
        }

        content = command.Content;
        try
        {
            var cell = command.Key.Key;
            var operation = CellOperation.Read(command.Content);
            var value = CellNames.ValueOf(cell);
            if (operation is { Adds: true, ExpiresAt: null } && order.Present.Expires(value)) return WriteStatus.NeedsExpiry;
            var clock = time.GetUtcNow().ToUnixTimeMilliseconds();
            if (order.Present.CountOf(value) >= options.MaxElements) order.Present.Expire(clock);
            var isOneMore = operation.Adds && !order.Holds(cell) && !CellNames.IsShare(cell);
            if (isOneMore && order.Present.CountOf(value) >= options.MaxElements && !awaitsSweep(command.Key))
                return WriteStatus.TooManyElements;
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
