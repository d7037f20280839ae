using OrleansKv.Transactions;

namespace OrleansKv.Primitives.Consensus;

/// <summary>For those who read a register's record without its proposer.</summary>
internal static class StoredIntents
{
    /// <summary>Null for none, and for damaged notes, which are left to repair.</summary>
    public static Intent? IntentOf(VersionSet? set) => NotesWithIntent(set)?.Intent;

    /// <summary>The same for a sound record.</summary>
    public static Intent? IntentOf(Proposal? record) =>
        record?.Notes.Value is [RegisterRecords.FormatWithIntent, ..] ? RegisterNotes.Read(record.Notes).Intent : null;

    /// <summary>The record as if its transaction had committed. It keeps its ballot, so no replica may store it.</summary>
    public static VersionSet WithCommit(this VersionSet set, TransactionId owner) =>
        RegisterRecords.SetOf(RegisterRecords.ProposalOf(set)!.WithCommit(owner));

    /// <inheritdoc cref="WithCommit(VersionSet, TransactionId)"/>
    public static Proposal WithCommit(this Proposal record, TransactionId owner)
    {
        var register = new Register(record, floor: 0);
        register.Settle(new Verdict(owner, IsCommitted: true));
        return register.Propose(record.Ballot);
    }

    /// <summary>The record as if its transaction had aborted. It keeps its ballot, so no replica may store it.</summary>
    public static VersionSet WithoutIntent(this VersionSet set)
    {
        if (NotesWithIntent(set) is not { } notes) return set;
        notes.Intent = null;
        return set with { Siblings = [set.Siblings[0], set.Siblings[1] with { Content = notes.Write() }] };
    }

    /// <summary>The register's value and the one that a commit would bring, without tombstones. Times are Unix milliseconds.</summary>
    public static IEnumerable<(ValueContent Content, long Written)> PossibleValues(VersionSet? set)
    {
        if (RegisterRecords.ProposalOf(set) is { Content.IsTombstone: false } record)
            yield return (record.Content, record.Written.UnixMilliseconds);
        if (IntentOf(set)?.Staged is { Content.IsTombstone: false } staged) yield return (staged.Content, staged.Written);
    }

    private static RegisterNotes? NotesWithIntent(VersionSet? set) =>
        set?.HasIntent() == true && ValueChecksum.Verify(set.Siblings[1].Content) ? RegisterNotes.Read(set.Siblings[1].Content) : null;
}
