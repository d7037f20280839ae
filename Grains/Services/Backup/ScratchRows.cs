using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Services.Backup;

/// <summary>What a restore keeps for each key, in temporary files: tables of rows that are sorted by a number. The calls block.</summary>
internal sealed class ScratchRows : IDisposable
{
    private const int BufferBytes = 2 << 20;

    private readonly IOrderedIndex _engine = ScratchIndex.Open();
    private readonly BufferedIndex _rows;

    public ScratchRows() => _rows = new BufferedIndex(_engine, BufferBytes);

    public byte[]? Get(int table, ulong number) => _rows.TryGet(KeyOf(table, number).Span, mayBlock: true, out var row) ? row : null;

    public void Put(int table, ulong number, byte[] row)
    {
        _rows.Put(KeyOf(table, number).ToArray(), row);
        if (_rows.UnwrittenBytes > BufferBytes) Spill();
    }

    /// <summary>Frees the write buffers.</summary>
    public void Flush()
    {
        Spill();
        _engine.Flush();
    }

    /// <summary>All rows of a table, in order.</summary>
    public IEnumerable<byte[]> Scan(int table)
    {
        using var rows = _rows.Seek(KeyOf(table, 0).ToArray(), KeyOf(table, ulong.MaxValue).ToEnd());
        while (rows.MoveNext()) yield return rows.Value.ToArray();
    }

    public void Dispose() => _engine.Dispose();

    private static RowWriter KeyOf(int table, ulong number) => RowWriter.Key(RowKind.Key, table).Fixed64(number);

    private void Spill()
    {
        _rows.Seal();
        _rows.WriteSealed();
    }
}

/// <summary>By the hash of each key, the digest of the last version set that a restore has read of it.</summary>
internal sealed class RestoredKeys : IDisposable
{
    private readonly ScratchRows _digests = new();

    public long Count { get; private set; }

    public uint? Find(ulong key) => _digests.Get(0, key) is { } row ? new RowReader(row).Fixed32() : null;

    public void Set(ulong key, uint digest)
    {
        if (Find(key) is null) Count++;
        _digests.Put(0, key, RowWriter.Value().Fixed32(digest).ToArray());
    }

    public void Dispose() => _digests.Dispose();
}
