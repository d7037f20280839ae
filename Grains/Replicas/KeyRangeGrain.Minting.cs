using OrleansKv.DataTypes;

namespace OrleansKv.Replicas;

/// <content>How the replica makes versions, also for coordinators on its node.</content>
public sealed partial class KeyRangeGrain
{
    private Turns _turns = null!;

    /// <summary>Whether others may be told of a version before it is durable here: at all, and now, as the store has refused none since its last success.</summary>
    private bool _mayTellEarly;
    private bool _tellsEarly;

    /// <summary>Writes in a turn of its own. Where the store allows it, the version is told of early, before it is durable.</summary>
    internal Task<WriteReply> MintAsync(WriteCommand command, bool isOperation, TaskCompletionSource<WriteReply>? early) =>
        _turns.RunAsync(() => (isOperation ? ApplyAsync(command, early) : WriteAsync(command, early)).AsTask());

    private ValueTask<WriteReply> WriteAsync(WriteCommand command, TaskCompletionSource<WriteReply>? early) =>
        _buckets.HasType(command.Key.Bucket) ? new(Refused(WriteStatus.BucketHasType)) : ApplyAsync(command, early);

    /// <summary>
    /// Whether others may get a new version before it is durable here. Under last-write-wins they may not if its time is ahead of the
    /// clock. If a crash took such a version from this replica, the next write would get an earlier time, and lose.
    /// </summary>
    private bool MayTellOf(VersionSet set, ConflictPolicy conflict) =>
        _tellsEarly && (conflict != ConflictPolicy.LastWriteWins || set.Context.LatestWrite.Time <= time.GetUtcNow());

    /// <summary>Makes the version of a write, within one turn; returns why it cannot be made, or null.</summary>
    private WriteStatus? Mint(WriteCommand command, VersionSet current, Surroundings around, out Dot dot, out VersionSet next)
    {
        (dot, next) = (default, current);
        var namesPresent = command.Precondition is not null && PreconditionCheck.NamesVersions(command.Precondition);
        var context = namesPresent ? command.Context.Union(current.Context) : command.Context;
        foreach (var sibling in current.Siblings) clock.Observe(sibling.Written);
        NoteKnown(current.Context);
        NoteKnown(context);
        dot = _range.Counter.Next();
        var (timestamp, content) = (clock.Next(), command.Content);
        if (command.Conflict == ConflictPolicy.Merge)
        {
            // What is damaged must not become a part of what is written.
            if (current.Siblings.Any(sibling => IsDamaged(sibling.Content))) return WriteStatus.StoredContentDamaged;
            if (_merging.Join(command, current, around, dot, timestamp, ref context, out content) is { } refusal) return refusal;
        }

        if (!VersionSets.AllowsWrite(current, context, command.Conflict, options))
        {
            // What was deleted or has expired makes room: nobody can see it, and resolve it.
            context = context.Union(current.EndedDots(time.GetUtcNow()));
            if (!VersionSets.AllowsWrite(current, context, command.Conflict, options)) return WriteStatus.TooManySiblings;
        }

        next = VersionSets.Write(current, dot, content, context, timestamp, command.Conflict, options, command.IsTouch);
        // What the write replaces may be damaged. What it leaves must not be: it would spread.
        return CarriesDamage(next, content) ? WriteStatus.StoredContentDamaged : null;
    }
}
