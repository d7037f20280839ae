using System.Globalization;
using OrleansKv.Transactions;

namespace OrleansKv.Primitives.Transactions;

/// <summary>The numbers are stored. The last two are only answers.</summary>
internal enum TransactionState
{
    /// <summary>The table has no such entry, and never will. An intent that points to it is a late one, and counts as aborted.</summary>
    Absent,
    Pending,
    Committed,
    Aborted,

    /// <summary>It has committed if all its keys have an intent. The coordinator may have told the client so.</summary>
    Staging,

    /// <summary>A staging entry that is idle. The caller must look at its keys.</summary>
    Abandoned,

    /// <summary>The table has no such entry, but the coordinator may still write it.</summary>
    Expected,
}

/// <summary>A transaction in its table. The time of its last heartbeat is in Unix milliseconds.</summary>
internal readonly record struct TableEntry(long Number, TransactionState State, long RenewedAt, ReadOnlyMemory<byte> Manifest)
{
    /// <summary>A heartbeat from the future is that of a wrong clock, and must not hold keys until then.</summary>
    public bool IsIdle(long now, long after) => Math.Abs(now - RenewedAt) >= after;
}

/// <summary>
/// The value of the register that decides transactions, like the ledger of DynamoDB (Idziorek et al., 2023, section 3.5). Many
/// transactions share it, and so their rounds. Invariants: a commit or an abort is final; no number returns; and an entry with the
/// coordinator's number is added only up to its last term. No I/O.
/// </summary>
internal sealed class TransactionTable
{
    /// <summary>Each round stores the whole table. One of this size takes no more entries.</summary>
    public const int FullAtBytes = 64 << 10;

    private const int Format = 1;

    private long _manifestBytes;

    public List<TableEntry> Entries { get; } = [];

    public int Changes { get; private set; }

    private bool IsFull => _manifestBytes >= FullAtBytes;

    public static bool IsTable(ObjectKey key) => RegisterRecords.IsTransactions(key.Bucket) && key.Key is [>= '0' and <= '9', ..];

    public static ObjectKey KeyOf(int n, int table) => new(RegisterRecords.TransactionsOf(n), table.ToString(CultureInfo.InvariantCulture));

    /// <summary>Null while the transaction is not decided.</summary>
    public static Verdict? VerdictOf(TransactionId id, TransactionState state) =>
        state is TransactionState.Absent or TransactionState.Committed or TransactionState.Aborted
            ? new(id, state == TransactionState.Committed)
            : null;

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

    /// <summary>Returns the entry's state afterwards. A full table leaves a new entry absent, or aborts it.</summary>
    /// <param name="change">The change.</param>
    /// <param name="unused">An unused ballot of the present term.</param>
    /// <param name="now">In Unix milliseconds. It decides when a transaction is aborted, and never whether one has committed.</param>
    /// <param name="term">The present term.</param>
    public TransactionState Apply(TableChange change, long unused, long now, long term)
    {
        if (change.Action == TableAction.Begin)
            return IsFull ? TransactionState.Absent : Begin(new(unused, TransactionState.Pending, now, change.Manifest.AsMemory()));
        var index = IndexOf(change.Number);
        if (index < 0) return term <= change.LastTerm ? OpenOrExpect(change, now) : TransactionState.Absent;
        var held = Entries[index];
        if (change.Action == TableAction.Forget) return Forget(index);
        if (held.State is TransactionState.Committed or TransactionState.Aborted) return held.State;
        var (isStaging, isIdle) = (held.State == TransactionState.Staging, held.IsIdle(now, change.IdleAfter));
        TableEntry? next = change.Action switch
        {
            TableAction.Renew => held with { State = TransactionState.Pending, RenewedAt = now },
            TableAction.Commit => held with { State = TransactionState.Committed, RenewedAt = now },
            TableAction.CommitIfStaging when isStaging => held with { State = TransactionState.Committed },
            TableAction.Withdraw => held with { State = TransactionState.Aborted },
            TableAction.Abort when !isStaging => held with { State = TransactionState.Aborted },
            TableAction.AbortIfIdle when !isStaging && isIdle => held with { State = TransactionState.Aborted },
            _ => null,
        };
        if (next is not { } changed)
        {
            var isAbandoned = isStaging && isIdle && change.Action is TableAction.Abort or TableAction.AbortIfIdle;
            return isAbandoned ? TransactionState.Abandoned : held.State;
        }

        Entries[index] = changed;
        Changes++;
        return changed.State;
    }

    /// <summary>Null if the table has no such entry.</summary>
    public TableEntry? Find(long number) => IndexOf(number) is >= 0 and var index ? Entries[index] : null;

    /// <summary>An empty table is a tombstone, which reaping removes.</summary>
    public ValueContent Write()
    {
        if (Entries.Count == 0) return RegisterRecords.Nothing;
        var writer = new FieldWriter().Add(Format);
        foreach (var entry in Entries) writer.Add(entry.Number, (long)entry.State, entry.RenewedAt).AddBytes(entry.Manifest.Span);
        return ValueChecksum.Create([.. writer.Bytes], null);
    }

    private int IndexOf(long number)
    {
        for (var i = 0; i < Entries.Count; i++)
            if (Entries[i].Number == number) return i;
        return -1;
    }

    /// <summary>A refusal is recorded, without the keys. Otherwise another copy of the request could still add the entry.</summary>
    private TransactionState OpenOrExpect(TableChange change, long now)
    {
        if (change.Action is not (TableAction.Open or TableAction.Stage)) return TransactionState.Expected;
        var manifest = change.Manifest.AsMemory();
        var state = change.Action == TableAction.Open ? TransactionState.Pending : TransactionState.Staging;
        if (IsFull) (state, manifest) = (TransactionState.Aborted, (Manifest.Read(manifest) with { Keys = [] }).Write().AsMemory());
        return Begin(new(change.Number, state, now, manifest));
    }

    private TransactionState Begin(TableEntry entry)
    {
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
