using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Writes;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>
/// Finds out whether a value has met an idempotency key before, without relying on the one replica that would apply the operation. A
/// counter or a register has the ids in its own cells. An operation on a set or a map, and a delete, may touch other cells each time. So
/// once one is complete, its id goes into the value's ledger: a cell of a type that the value cannot have at its top. That only ever takes
/// removals, so no reader sees it, and it is reaped like any removed cell.
/// </summary>
internal sealed class OperationLedger(QuorumReader reader, QuorumWriter writer)
{
    /// <summary>Whether an operation, or a delete if that is null, is kept in the ledger.</summary>
    public static bool Keeps(DataOperation? operation) => operation?.Type is null or DataType.Set or DataType.Map;

    /// <summary>Whether the operation is known to be complete, or why it is refused.</summary>
    public async Task<(RequestError? Refusal, bool IsComplete)> LookUpAsync(DataTarget target, DataOperation? operation, OperationId id)
    {
        try
        {
            if (await IsReusedInOwnCellAsync(target, id, operation?.Amount)) return (RequestRules.KeyReused, false);
            if (!Keeps(operation)) return default;
            var (ledger, entry) = (Cells.ReadHeld(await ReadAsync(target, PathOf(target))), EntryOf(id));
            return ledger.Knows(entry.Value) ? (null, true) : (ledger.Conflicts(entry) ? RequestRules.KeyReused : null, false);
        }
        catch (InvalidDataException)
        {
            // The write meets the same cell, and reports it. A delete must still be able to remove it.
            return default;
        }
    }

    /// <summary>Notes that an operation is complete.</summary>
    public async Task<RequestError?> AddAsync(DataTarget target, OperationId id)
    {
        var entry = new CellOperation(CellOperationKind.Remove, EntryOf(id).Value, 0, []);
        var ledger = target with { Key = target.CellAt(PathOf(target)) };
        return (await writer.WriteAsync(ledger, new(entry.ToContent(), CausalContext.Empty), CellWritePolicy.Instance)).Error;
    }

    private static string PathOf(DataTarget target) =>
        CellNames.LastPart(target.Bucket.Type == DataType.Set ? DataType.Register : DataType.Set);

    /// <summary>Not the id itself: a delete may leave that in any cell of the value, long before it is complete.</summary>
    private static OperationId EntryOf(OperationId id) => id with { Value = ~id.Value };

    private async Task<bool> IsReusedInOwnCellAsync(DataTarget target, OperationId id, long? amount)
    {
        if (target.Bucket.Type is not ({ } type and (DataType.Counter or DataType.Register))) return false;
        var path = CellNames.LastPart(type);
        var set = await ReadAsync(target, path);
        if (type == DataType.Register) return Cells.ReadHeld(set).Conflicts(id);
        var first = Cells.ReadCounter(set);
        if (first.Knows(id.Value) || !first.IsFull) return first.Conflicts(id, amount);
        var share = CellNames.ShareOf(new("", path), id.Value).Key;
        return first.Conflicts(id, amount) || Cells.ReadCounter(await ReadAsync(target, share)).Conflicts(id, amount);
    }

    private async Task<VersionSet> ReadAsync(DataTarget target, string path) =>
        await WriteIds.ReadBeforeAsync(reader, target with { Key = target.CellAt(path) }) ?? VersionSet.Empty;
}
