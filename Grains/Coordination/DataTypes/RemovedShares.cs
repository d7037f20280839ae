using System.Buffers;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Writes;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>
/// Ends the removal of a busy counter. An increment that was removed from a share may have another copy in the first cell, on a replica
/// that took its first attempt and that the removal has missed. So the first cell is told the ids that the shares have removed.
/// </summary>
/// <remarks>The ids are read from the shares after their removal, so a retry finds those that an earlier attempt has removed.</remarks>
internal sealed class RemovedShares(QuorumReader reader, QuorumWriter writer, DataTypeOptions options, OperationIds ids)
{
    private const int ReadsAtOnce = 32;

    /// <summary>Tells the first cell of each counter that has a share among the paths.</summary>
    public async Task<RequestError?> TellFirstCellsAsync(DataTarget target, IEnumerable<string> shares)
    {
        foreach (var counter in shares.Select(path => target.CellAt(path)).GroupBy(CellNames.FirstOf))
        {
            var (error, removed) = await ReadIdsAsync(target, counter);
            if (error is null && !removed.IsEmpty) error = await TellAsync(target with { Key = counter.Key }, removed);
            if (error is not null) return error;
        }

        return null;
    }

    private async Task<(RequestError? Error, ImmutableArray<PastId> Ids)> ReadIdsAsync(DataTarget target, IEnumerable<ObjectKey> shares)
    {
        var before = (reader.Peers.Time.GetUtcNow() - options.Remember).ToUnixTimeSeconds();
        ImmutableArray<PastId> removed = [];
        foreach (var some in shares.Chunk(ReadsAtOnce))
        {
            foreach (var (error, set) in await Task.WhenAll(some.Select(share => reader.ReadAsync(target with { Key = share }))))
            {
                if (error is not null) return (error, []);
                removed = PastIds.Union(removed, Cells.ReadCounter(set!, isRemoval: true).Past.RemoveAll(id => id.At < before));
                if (removed.Length >= CounterCell.MaxPastIds) return (null, removed[..CounterCell.MaxPastIds]);
            }
        }

        return (null, removed);
    }

    private async Task<RequestError?> TellAsync(DataTarget first, ImmutableArray<PastId> removed)
    {
        var (error, known) = await reader.ReadAsync(first);
        if (error is not null) return error;
        var bytes = new ArrayBufferWriter<byte>();
        PastIds.Write(bytes, removed);
        var join = new CellOperation(CellOperationKind.Join, ids.Next(), 0, [.. bytes.WrittenSpan]);
        return (await writer.WriteAsync(first, new(join.ToContent(), CausalContext.Empty, Known: known), CellWritePolicy.Instance)).Error;
    }
}
