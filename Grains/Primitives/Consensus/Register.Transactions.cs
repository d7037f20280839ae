using OrleansKv.Redis.Commands;
using OrleansKv.Transactions;

namespace OrleansKv.Primitives.Consensus;

/// <summary>The change functions for a key in a transaction, and for a transaction table.</summary>
internal sealed partial class Register
{
    private static readonly RegisterAnswer Done = new(AnswerKind.Done);

    /// <summary>Decoded once for a batch, and encoded when that is proposed.</summary>
    private TransactionTable? _table;

    /// <summary>The verdict that has ended an intent; null if none has.</summary>
    public Verdict? Settled { get; private set; }

    /// <summary>Whether a command of a key's steps has met one of the <see cref="LimitErrors"/>, which forbids a commit.</summary>
    public static bool MetLimit(RegisterAnswer? answer)
    {
        foreach (var step in answer?.Steps ?? [])
            if (step.Replies is { } replies && Array.Exists(replies.Items, LimitErrors.Has)) return true;
        return false;
    }

    /// <summary>The transaction that an operation must wait for; null for none.</summary>
    public TransactionId? HolderAgainst(RegisterOperation operation, DateTimeOffset now) =>
        Notes.Intent is { } intent && intent.Blocks(operation, IsCutOff || IsTrimmed || _content.HasExpired(now)) ? intent.Owner : null;

    /// <summary>Ends the intent if it is that transaction's. It checks nothing, since a commit is final.</summary>
    public void Settle(Verdict verdict)
    {
        if (Notes.Intent is not { } intent || intent.Owner != verdict.Id) return;
        Settled = verdict;
        if (verdict.IsCommitted && intent.Staged is { } staged) Take(staged);
        Notes.Intent = null;
        Changes++;
    }

    private void Take(StagedWrite staged) =>
        (_content, _written, Notes.Revision, Notes.RestoredFrom) = (staged.Content, TimeOf(staged.Written), staged.Revision, 0);

    /// <summary>
    /// Runs the steps on a copy of the state. A prepare keeps the result in an intent. Its answer has the staged revision, or 0, and a
    /// ballot of the term as its number.
    /// </summary>
    private RegisterAnswer RunPart(KeyPart part, RegisterAction action, long revision, long now)
    {
        if (part.Stamp is { } stamp && HasChangedSince(stamp)) return new(AnswerKind.Outdated);
        // Its writes would count as deleted by a range delete whose effect it has seen.
        // A trim would take the writes that it has prepared before, and leave this one.
        if (part.Owner is not null && Math.Max(cutoff, Cover.Time) is var latest && part.Written <= latest)
            return new(AnswerKind.Outdated, Number: latest);
        var copy = new Register(accepted: null, Notes.Horizon) { CommandContext = CommandContext, Pages = Pages, _whole = this };
        (copy._content, copy._written, copy.Notes.Revision) = (_content, _written, Notes.Revision);
        var staged = Notes.Intent?.Staged;
        if (staged is not null) copy.Take(staged);
        var (answers, bytes) = (ImmutableArray.CreateBuilder<RegisterAnswer>(part.Steps.Length), 0L);
        foreach (var step in part.Steps)
        {
            var answer = copy.Change(step, revision, now);
            if (answer.Kind is not (AnswerKind.Done or AnswerKind.Missing)) return new(answer.Kind, Number: answers.Count);
            answers.Add(answer);
            bytes += answer.Bytes();
            // A short command can make a large value.
            if (step.Commands is not null && copy.Changes > 0) bytes += copy._content.Value.Length;
        }

        if (bytes > part.MaxBytes) return new(AnswerKind.NeedsRoom, Number: bytes);
        if (action == RegisterAction.Commands)
        {
            var applied = new RegisterAnswer(AnswerKind.Done, Number: KeyPart.Applied) { Steps = answers.MoveToImmutable() };
            if (copy.Changes > 0 && !MetLimit(applied)) Set(copy._content, revision, now);
            return applied with { Revision = Notes.Revision };
        }

        if (copy.Changes > 0) staged = new(copy._content, revision, part.Written);
        var done = new RegisterAnswer(AnswerKind.Done, staged?.Revision ?? 0, revision) { Steps = answers.MoveToImmutable() };
        // An intent may be all that a parallel commit still lacks.
        if (part.Owner is null || (part.Owner.IsParallel() && MetLimit(done))) return done;
        Notes.Intent = new(part.Owner, staged);
        Changes++;
        return done;
    }

    private RegisterAnswer Compare(RegisterOperation bound)
    {
        if ((_content.IsTombstone ? 0 : NumberOf(_content)) is not { } number) return new(AnswerKind.NotANumber);
        var holds = bound.Action == RegisterAction.AtLeast ? number >= bound.Amount : number <= bound.Amount;
        return holds ? Done : new(AnswerKind.ConditionFailed);
    }

    private RegisterAnswer ChangeTable(TableChange change, long revision, long now)
    {
        var before = (_table ??= TransactionTable.Read(_content)).Changes;
        var state = _table.Apply(change, revision, now, CasPaxos.TermOf(revision));
        if (_table.Changes > before)
        {
            // The time stays unset, so reaping gives an empty table no grace.
            Notes.Revision = revision;
            Changes++;
        }

        var manifest = state == TransactionState.Abandoned ? _table.Find(change.Number)!.Value.Manifest : default;
        return new(AnswerKind.Done, revision, (long)state, manifest.IsEmpty ? null : ValueChecksum.Create([.. manifest.Span], null));
    }
}
