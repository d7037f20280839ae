using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Writes;

namespace OrleansKv.Services.Backup;

/// <summary>Gives a counter, a register or an element of a set the state that it had in a backup, with ordinary operations.</summary>
/// <remarks><paramref name="run"/>: see <see cref="ReplaceRequest.Run"/>.</remarks>
internal sealed class ReplacedCells(QuorumReader reader, QuorumWriter writer, DataValues values, OperationIds ids, ulong run)
{
    private DateTimeOffset Now => reader.Peers.Time.GetUtcNow();

    /// <summary>The target is the value, and the path names the cell in it.</summary>
    public Task<RequestError?> ReplaceAsync(DataTarget target, string path, ImmutableArray<ValueContent> wanted) =>
        CellNames.TypeOf(CellNames.End + path) == DataType.Counter
            ? ReplaceCounterAsync(target, path, wanted)
            : ReplaceHeldAsync(target with { Key = target.CellAt(path) }, wanted.FirstOrDefault());

    private static long ExpiryOf(ValueContent content) => content.ExpiresAt ?? CellExpiry.Never;

    private async Task<RequestError?> ReplaceHeldAsync(DataTarget cell, ValueContent? wanted)
    {
        var (error, known) = await reader.ReadAsync(cell);
        if (error is { IsLost: false }) return error;
        var held = Cells.ReadHeld(known ?? VersionSet.Empty, isRemoval: true).At(Now.ToUnixTimeMilliseconds());
        if (error is null && (wanted is null ? !held.IsThere : Shows(held, wanted))) return null;
        // A write cannot bring the expiry of its cell forward.
        if (wanted is null || held.Lifetime.Window > ExpiryOf(wanted))
        {
            (error, known, _, _, _) = await ApplyAsync(new(CellOperationKind.Remove, ids.Next(), 0, []));
            if (error is not null || wanted is null) return error;
        }

        return (await ApplyAsync(new(CellOperationKind.Put, ids.Next(), 0, wanted.Value) { ExpiresAt = ExpiryOf(wanted) })).Error;

        Task<WriteOutcome> ApplyAsync(CellOperation operation) =>
            writer.WriteAsync(cell, new(operation.ToContent(), CausalContext.Empty, Known: known), CellWritePolicy.Instance);

        static bool Shows(HeldCell held, ValueContent content) =>
            held.IsThere && held.Lifetime.ExpiresAt == content.ExpiresAt && held.Value.AsSpan().SequenceEqual(content.Value.AsSpan());
    }

    /// <summary>It adds the difference, so that readers never miss the counter. Only another expiry needs a removal first.</summary>
    private async Task<RequestError?> ReplaceCounterAsync(DataTarget target, string path, ImmutableArray<ValueContent> wanted)
    {
        if (wanted is [var only])
        {
            var read = new CellRead(reader, target, int.MaxValue, new CellPages(reader.Peers, target, path, withContent: true));
            var (error, cells) = await read.RunAsync();
            if (error is { Code: not KvErrorCode.ValueDamaged }) return error;
            if (error is null && (cells.Count == 0 || read.Lifetime == (only.ExpiresAt is { } end ? new Lifetime(end, true) : default)))
            {
                var lacking = cells.Values.Aggregate(
                    ShownContents.NumberOf(only.Value.AsSpan()),
                    static (rest, cell) => unchecked(rest - ShownContents.NumberOf(cell.Span)));
                // An earlier attempt may still be on its way. Under one id, the two count once.
                var id = KeyHash.Mix(run ^ KeyHash.Of(target.CellAt(path)));
                return cells.Count > 0 && lacking == 0 ? null : await IncrementAsync(id, lacking, only);
            }
        }

        var (failure, _) = await values.RemoveAsync(target, path, ids.Next(), written: null);
        foreach (var amount in wanted) failure ??= await IncrementAsync(ids.Next(), ShownContents.NumberOf(amount.Value.AsSpan()), amount);
        return failure;

        async Task<RequestError?> IncrementAsync(ulong id, long amount, ValueContent of)
        {
            var increment = new CellOperation(CellOperationKind.Increment, id, amount, []) { ExpiresAt = ExpiryOf(of) };
            return (await values.IncrementAsync(target, path, increment)).Error;
        }
    }
}
