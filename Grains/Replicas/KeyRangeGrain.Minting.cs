using OrleansKv.DataTypes;
using OrleansKv.Storage.Log;

namespace OrleansKv.Replicas;

/// <content>How the replica makes versions, also for coordinators on its node.</content>
public sealed partial class KeyRangeGrain
{
    /// <summary>Whether others may be told of a version before it is durable here: at all, and now, as the store has refused none since its last success.</summary>
    private bool _mayTellEarly;
    private bool _tellsEarly;

    /// <inheritdoc/>
    public ValueTask<WriteReply> WriteAsync(WriteCommand command) => new(MintAsync(command, isOperation: false, early: null));

    /// <inheritdoc/>
    public ValueTask<WriteReply> ApplyAsync(WriteCommand command) => new(MintAsync(command, isOperation: true, early: null));

    /// <summary>
    /// Writes in a turn of this replica. It may be called on any thread. Where the store allows it, <paramref name="early"/> gets the
    /// version before it is durable.
    /// </summary>
    internal async Task<WriteReply> MintAsync(WriteCommand command, bool isOperation, TaskCompletionSource<WriteReply>? early)
    {
        await _turns;
        if (!isOperation && _buckets.HasType(command.Key.Bucket)) return Refused(WriteStatus.BucketHasType);
        if (Refuse(command.RingVersion) is { } refusal) return Refused(refusal);
        if (!ValueChecksum.Verify(command.Content) || command.Known?.Verify() == false)
        {
            logger.ContentDamagedOnArrival(_id);
            return Refused(WriteStatus.ChecksumMismatch);
        }

        var flight = Enter(command.Key);
        WriteReply? minted = null;
        try
        {
            var around = command.Conflict == ConflictPolicy.Merge ? await _merging.LookAroundAsync(command) : default;
            var current = flight.Newest ?? await LoadAsync(command.Key, flight);
            // Looked at last: once the coordinator has given this replica up, it has another one mint the write's dot.
            if (command.Deadline <= time.GetUtcNow()) return Refused(WriteStatus.DeadlinePassed);
            if (command.KnownDigest is { } digest && RecordCodec.DigestOf(_id.Range, command.Key, current) != digest)
                return Refused(WriteStatus.HoldsOther);
            if (command.Known is { } known) current = VersionSets.Sync(current, known);
            if (command.Precondition is { } precondition && !PreconditionCheck.Holds(precondition, current, time.GetUtcNow()))
                return Refused(WriteStatus.PreconditionFailed);
            if (Mint(command, current, around, out var dot, out var next) is { } reason) return Refused(reason);
            flight.Newest = next;
            minted = new WriteReply(WriteStatus.Stored, next, dot);
            var storing = _range.WriteUnnotedAsync(command.Key, next);
            if (!storing.IsCompleted && MayTellOf(next, command.Conflict)) early?.SetResult(minted);
            _range.Note(command.Key, next, await storing);
            _tellsEarly = _mayTellEarly;
            hints.Add(_id.Range, command.Key, next, command.StandIn);
            return minted;
        }
        catch (IOException exception)
        {
            var status = NotStored(exception);
            if (minted is null) return Refused(status);
            // Others may have the version by now, and this replica forgets it: no later dot may count as having seen it.
            if (early is { Task.IsCompleted: true }) _range.Counter.Renew(minted.Dot.Actor);
            // Each refusal would cost another epoch, and keys have room for few.
            _tellsEarly = false;
            return minted with { Status = status };
        }
        finally
        {
            Leave(command.Key, flight);
        }
    }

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
