using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Handoff;

/// <summary>A key that this node keeps for another one. The write itself is in the node's replica of the range.</summary>
/// <param name="Range">The range of the key.</param>
/// <param name="Key">The key.</param>
/// <param name="N">The number of home replicas of the key's bucket.</param>
/// <param name="Since">When the write was made.</param>
/// <param name="Bytes">Bytes of the values as of the last write, roughly.</param>
/// <param name="Number">Its place in its queue.</param>
/// <param name="Writes">Counts the writes of the key that came in: what was read before the last one is not the newest.</param>
internal sealed record Hint(int Range, ObjectKey Key, int N, DateTimeOffset Since, long Bytes, long Number, long Writes = 1);

/// <summary>
/// The hints for one node in the index, each in one row by key and one by number. The rows hold for one run of the node. Reads may block,
/// and changes belong in a <see cref="KeyIndex.Change"/>.
/// </summary>
internal sealed class HintRows(KeyIndex index, string target)
{
    /// <summary>Commits wait while rows change.</summary>
    public const int PerChange = 64;

    private const int ByKey = 0, ByNumber = 1;

    public KeyIndex Index => index;

    /// <exception cref="IOException">The index cannot be read or written.</exception>
    public static async Task RemoveEarlierRunsAsync(KeyIndex index)
    {
        foreach (var table in new[] { ByKey, ByNumber })
        {
            var (from, end) = (Start(table, 0).ToArray(), Start(table, index.Run).ToArray());
            while (await index.RunAsync(() => KeysOf(index.Rows.Seek(from, end))) is [.., var last] stale)
            {
                await index.ChangeAsync(() => stale.ForEach(key => index.Rows.Put(key, null)));
                from = last;
            }
        }

        static List<byte[]> KeysOf(IRowCursor cursor)
        {
            using var rows = cursor;
            List<byte[]> keys = [];
            while (keys.Count < 16 * PerChange && rows.MoveNext()) keys.Add(rows.Key.ToArray());
            return keys;
        }
    }

    public Hint? Find(ObjectKey key) =>
        index.Rows.TryGet(Row(ByKey).Name(key).Span, mayBlock: true, out var row) && row is not null ? Read(new RowReader(row)) : null;

    /// <summary>The hints from a number on.</summary>
    public IEnumerable<Hint> From(long number)
    {
        using var rows = index.Rows.Seek(Row(ByNumber).Fixed64((ulong)number).ToArray(), Row(ByNumber).ToEnd());
        while (rows.MoveNext()) yield return Read(new RowReader(rows.Value));
    }

    public void Put(Hint hint) => Set(hint, RowWriter.Value().Number(hint.Range).Number(hint.N).Number(hint.Since.UtcTicks)
        .Number(hint.Bytes).Number(hint.Number).Number(hint.Writes).Name(hint.Key).ToArray());

    public void Remove(Hint hint) => Set(hint, null);

    private static Hint Read(RowReader row) => new(
        Range: (int)row.Number(), N: (int)row.Number(), Since: new DateTimeOffset(row.Number(), TimeSpan.Zero), Bytes: row.Number(),
        Number: row.Number(), Writes: row.Number(), Key: RowReader.NameOf(row.Rest));

    private static RowWriter Start(int table, long run) => RowWriter.Key(RowKind.Hint, table).Fixed64((ulong)run);

    private RowWriter Row(int table) => Start(table, index.Run).Text(target).Byte(0);

    private void Set(Hint hint, byte[]? value)
    {
        index.Rows.Put(Row(ByKey).Name(hint.Key).ToArray(), value);
        index.Rows.Put(Row(ByNumber).Fixed64((ulong)hint.Number).ToArray(), value);
    }
}
