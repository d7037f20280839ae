using System.Globalization;
using OrleansKv.Transactions;

namespace OrleansKv.Primitives.Transactions;

/// <summary>The numbers are stored.</summary>
internal enum TransactionState
{
    /// <summary>The table has no such entry. An intent that points to it is a late one, and counts as aborted.</summary>
    Absent,
    Pending,
    Committed,
    Aborted,
}

/// <summary>A transaction in its table. The time of its last heartbeat is in Unix milliseconds.</summary>
internal readonly record struct TableEntry(long Number, TransactionState State, long RenewedAt, ReadOnlyMemory<byte> Manifest)
{
    /// <summary>A heartbeat from the future is that of a wrong clock, and must not hold keys until then.</summary>
    public bool IsIdle(long now, long after) => Math.Abs(now - RenewedAt) >= after;
}

/// <summary>
/// The value of the register that decides transactions, like the ledger of DynamoDB (Idziorek et al., 2023, section 3.5). Many
/// transactions share it, and so their rounds. Invariants: an entry exists before its first intent; only a pending entry changes its
/// state; and no number returns. No I/O.
/// </summary>
internal sealed class TransactionTable
{
    /// <summary>Each round stores the whole table. One of this size takes no more entries.</summary>
    public const int FullAtBytes = 64 << 10;

    private const int Format = 1;

    private long _manifestBytes;

    public List<TableEntry> Entries { get; } = [];

    public int Changes { get; private set; }

    public static ObjectKey KeyOf(int n, int table) => new(RegisterRecords.TransactionsOf(n), table.ToString(CultureInfo.InvariantCulture));

    /// <summary>Null while the transaction is pending.</summary>
    public static Verdict? VerdictOf(TransactionId id, TransactionState state) =>
        state == TransactionState.Pending ? null : new(id, state == TransactionState.Committed);

    /// <exception cref="InvalidDataException">The content is no table.</exception>
    public static TransactionTable Read(ValueContent content)
    {
        var (table, reader) = (new TransactionTable(), new FieldReader(content.Value.AsMemory()));
        if (content.IsTombstone) return table;
        if (!ValueChecksum.Verify(content) || reader.Number() != Format)
            throw new InvalidDataException("A transaction table is damaged, or has an unknown format.");
        while (!reader.Rest.IsEmpty) table.Add(new(reader.Number(), (TransactionState)reader.Number(), reader.Number(), reader.Bytes()));
        return table;
    }

    /// <summary>Returns the entry's state afterwards. A full table leaves a new entry absent.</summary>
    /// <param name="change">The change.</param>
    /// <param name="unused">The number for a new entry.</param>
    /// <param name="now">In Unix milliseconds. It decides when a transaction is aborted, and never whether one has committed.</param>
    public TransactionState Apply(TableChange change, long unused, long now)
    {
        if (change.Action == TableAction.Begin) return Begin(new(unused, TransactionState.Pending, now, change.Manifest.AsMemory()));
        var index = Entries.FindIndex(entry => entry.Number == change.Number);
        if (index < 0) return TransactionState.Absent;
        var held = Entries[index];
        if (change.Action == TableAction.Forget) return Forget(index);
        if (held.State != TransactionState.Pending) return held.State;
        if (change.Action == TableAction.AbortIfIdle && !held.IsIdle(now, change.IdleAfter)) return held.State;
        Entries[index] = change.Action switch
        {
            TableAction.Renew => held with { RenewedAt = now },
            TableAction.Commit => held with { State = TransactionState.Committed, RenewedAt = now },
            _ => held with { State = TransactionState.Aborted },
        };
        Changes++;
        return Entries[index].State;
    }

    /// <summary>An empty table is a tombstone, which reaping removes.</summary>
    public ValueContent Write()
    {
        if (Entries.Count == 0) return RegisterRecords.Nothing;
        var writer = new FieldWriter().Add(Format);
        foreach (var entry in Entries) writer.Add(entry.Number, (long)entry.State, entry.RenewedAt).AddBytes(entry.Manifest.Span);
        return ValueChecksum.Create([.. writer.Bytes], null);
    }

    private TransactionState Begin(TableEntry entry)
    {
        if (_manifestBytes >= FullAtBytes) return TransactionState.Absent;
        Add(entry);
        Changes++;
        return entry.State;
    }

    private TransactionState Forget(int index)
    {
        _manifestBytes -= Entries[index].Manifest.Length;
        Entries.RemoveAt(index);
        Changes++;
        return TransactionState.Absent;
    }

    private void Add(TableEntry entry)
    {
        Entries.Add(entry);
        _manifestBytes += entry.Manifest.Length;
    }
}
