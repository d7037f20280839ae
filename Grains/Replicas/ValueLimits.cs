using OrleansKv.Storage.Index;

namespace OrleansKv.Replicas;

/// <summary>
/// Checks an operation against the other cells of its value, as they are committed. The index counts a cell until it is reaped, so
/// expired ones are subtracted where they could matter. Used in the replica's turns only.
/// </summary>
internal sealed class ValueLimits(IHeldKeys held, DataTypeOptions options, TimeProvider time)
{
    /// <summary>A value counts as expiring this long after its end, because a coordinator goes by its own clock.</summary>
    private const long ExpiredKeptMilliseconds = 10_000;

    private const int MaxAllowances = 64;

    /// <summary>One scan allows this fraction of the room that it finds. Other replicas add elements too.</summary>
    private const int RoomShare = 8;

    /// <summary>By value: how many more elements need no scan, while the index counts fewer than a limit.</summary>
    private readonly Dictionary<ObjectKey, (long Adds, long Limit)> _allowances = [];

    /// <summary>Why the value does not take the operation; null if it does.</summary>
    /// <exception cref="IOException">The index cannot be read.</exception>
    public async ValueTask<WriteStatus?> CheckAsync(WriteCommand command)
    {
        var (keys, cell) = (await held.GetKeysAsync(), command.Key);
        var end = (await keys.FindAsync(cell))?.State.CellEnd ?? 0;
        var counts = await keys.CountCellsAsync(cell);
        var (allExpire, mayBeFull) = (counts is { Lasting: 0, Expiring: > 0 }, counts.Elements >= options.MaxElements);
        if (!(allExpire || mayBeFull) || OperationOf(command) is not { Adds: true } operation) return null;

        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        var recently = now - ExpiredKeptMilliseconds;
        if (allExpire && operation.ExpiresAt is null && (end > recently || await ExpiresAfterAsync(keys, cell, recently)))
            return WriteStatus.NeedsExpiry;
        if (!mayBeFull || end > now || CellNames.IsShare(cell.Key)) return null;
        return counts.Expiring > 0 && await HasRoomAsync(keys, cell, counts.Elements, now) ? null : WriteStatus.TooManyElements;
    }

    private static CellOperation? OperationOf(WriteCommand command)
    {
        try
        {
            return CellOperation.Read(command.Content);
        }
        catch (InvalidDataException)
        {
            // The join reads it again, and reports this.
            return null;
        }
    }

    private static ValueTask<bool> ExpiresAfterAsync(RangeKeys keys, ObjectKey cell, long after) =>
        keys.ScanAsync(scan => scan.ExpiringCells(cell, after, CellExpiry.EndOfTime).Any());

    /// <summary>A scan goes twice as far as it must, so that many expired cells are not counted again for each new element.</summary>
    private async ValueTask<bool> HasRoomAsync(RangeKeys keys, ObjectKey cell, long elements, long now)
    {
        var value = cell with { Key = CellNames.ValueOf(cell.Key).ToString() };
        if (!_allowances.Remove(value, out var allowance) || elements >= allowance.Limit)
        {
            var most = int.CreateSaturating(2 * (elements - options.MaxElements + 1));
            long expired = await keys.ScanAsync(
                scan => scan.ExpiringCells(cell, 0, now).Where(static each => !CellNames.IsShare(each.Key.Key)).Take(most).Count());
            // Cells that were reaped before the scan began must not count as elements.
            var room = options.MaxElements + expired - Math.Min(elements, (await keys.CountCellsAsync(cell)).Elements);
            if (room <= 0) return false;
            allowance = (room / RoomShare, options.MaxElements + expired);
        }

        if (_allowances.Count == MaxAllowances) _allowances.Clear();
        if (allowance.Adds > 1) _allowances[value] = (allowance.Adds - 1, allowance.Limit);
        return true;
    }
}
