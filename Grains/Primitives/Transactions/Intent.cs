using OrleansKv.Transactions;

namespace OrleansKv.Primitives.Transactions;

/// <summary>The state that a key takes if its transaction commits. The time is in Unix milliseconds.</summary>
internal sealed record StagedWrite(ValueContent Content, long Revision, long Written);

/// <summary>
/// A transaction's lock on a key, with the write if it has one (Percolator, section 2.2). It is in the register's notes, so whoever reads
/// stored values never sees an uncommitted one.
/// </summary>
internal sealed record Intent(TransactionId Owner, StagedWrite? Staged)
{
    /// <summary>A request for one key holds no lock, so it can go before all transactions.</summary>
    public static (long, int, long, int) RankOf(TransactionId? id) => id is null ? default : (id.Started, id.Table, id.Number, id.N);

    /// <summary>Wound-wait (Rosenkrantz et al., 1978): an older transaction aborts the holder, and a younger one waits.</summary>
    public static bool Wounds(RegisterOperation operation, TransactionId holder) =>
        operation.Part?.Owner is { } own && RankOf(own).CompareTo(RankOf(holder)) < 0;

    public static Intent Read(FieldReader reader)
    {
        var owner = new TransactionId((int)reader.Number(), (int)reader.Number(), reader.Number(), reader.Number());
        if (owner.IsParallel()) owner = owner with { LastTerm = reader.Number() };
        if (reader.Number() is not (not 0 and var revision)) return new(owner, Staged: null);
        return new(owner, new(reader.Content(), revision, reader.Number()));
    }

    /// <summary>Whether an operation must wait for the verdict.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="isDue">The value has expired or is in a deleted range. The owner has seen it, so nobody may see it go yet.</param>
    public bool Blocks(RegisterOperation operation, bool isDue) => operation.Action switch
    {
        RegisterAction.Settle or RegisterAction.FindIntent => false,
        RegisterAction.Prepare => operation.Part!.Owner != Owner,
        RegisterAction.Read or RegisterAction.Peek => Staged is not null || isDue,
        _ => true,
    };

    public ReadOnlySpan<byte> Write()
    {
        var writer = new FieldWriter().Add(Owner.N, Owner.Table, Owner.Number, Owner.Started);
        if (Owner.IsParallel()) writer.Add(Owner.LastTerm);
        writer.Add(Staged?.Revision ?? 0);
        return (Staged is null ? writer : writer.AddContent(Staged.Content).Add(Staged.Written)).Bytes;
    }
}
