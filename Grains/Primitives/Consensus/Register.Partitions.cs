namespace OrleansKv.Primitives.Consensus;

/// <summary>What a proposer knows of a partition beside its head.</summary>
/// <param name="Prefix">The partition and the separator.</param>
/// <param name="Highest">The highest number of an entry that a client has written under its own key, as an import does.</param>
/// <param name="StoredUpTo">The pending entries up to this revision are stored.</param>
/// <param name="LatestPrepare">The latest time of a transaction that has prepared a key, in Unix milliseconds.</param>
/// <param name="CutoffOf">Up to when a key's values are deleted with many others.</param>
internal sealed record HeadContext(string Prefix, long Highest, long StoredUpTo, long LatestPrepare, Func<string, long> CutoffOf);

/// <summary>The change functions for the head of a partition, and for its keys.</summary>
internal sealed partial class Register
{
    private static readonly ValueContent HeadToWrite = ValueChecksum.Create([], null);

    /// <summary>Decoded once for a batch, and encoded when its bytes are needed.</summary>
    private PartitionHead? _head;

    /// <summary>For a key of a partition.</summary>
    public TrimCover Cover { get; set; }

    /// <summary>For a head.</summary>
    public HeadContext? HeadContext { get; set; }

    /// <summary>The start of a head from a backup or a link says nothing of this cluster's keys.</summary>
    public PartitionHead Head => _head ??= IsLost ? PartitionHead.Empty
        : Notes.RestoredFrom > 0 ? PartitionHead.Read(_content) with { Start = null }
        : PartitionHead.Read(_content);

    public bool IsTrimmed => Cover.Revision > 0 && !IsLost && !_content.IsTombstone && Notes.Revision <= Cover.Revision;

    public static bool ChangesHead(RegisterOperation operation) => operation.Action
        is RegisterAction.Append or RegisterAction.Trim or RegisterAction.Reopen or RegisterAction.Release or RegisterAction.EndTrim;

    /// <summary>The value that a listing shows; null for none.</summary>
    public ValueContent? ContentAt(DateTimeOffset now) => _content.IsLive(now) && !IsCutOff && !IsTrimmed ? _content : null;

    private RegisterAnswer ChangeHead(RegisterOperation operation, long revision, long now)
    {
        var (before, context, part) = (Head, HeadContext!, operation.Partition!);
        var last = Math.Max(before.Last, context.Highest);
        if (part.Expect is { } expected && expected != last) return new(AnswerKind.ConditionFailed, Number: last);
        if (part.Values.Length > PartitionNames.MaxNumber - last) return new(AnswerKind.Overflow);
        var after = operation.Action switch
        {
            RegisterAction.Append => Append(before, last, operation, revision, now),
            RegisterAction.Trim => before.Trim(part.Keys!, revision, Math.Max(now, context.LatestPrepare)),
            RegisterAction.Reopen => before.Reopen(part.Keys!.From, now),
            RegisterAction.EndTrim when before.Trims.Any(IsEnded) => before with { Trims = before.Trims.RemoveAll(IsEnded) },
            _ => before,
        };
        if (after is null) return new(AnswerKind.TooManyTrims);
        after = after.Release(context.StoredUpTo);
        if (ReferenceEquals(after, before)) return Done;
        // A read-only copy keeps the revision and the time by which it compares its head with the source's.
        if (part.IsInCopy)
            (_content, Changes) = (HeadToWrite, Changes + 1);
        else if (operation.Action is RegisterAction.Append or RegisterAction.Trim)
            Set(HeadToWrite, revision, now);
        else
            TidyHead(revision);
        _head = after with { Last = Math.Max(after.Last, last) };
        return new(AnswerKind.Done, revision, _head.Last);

        bool IsEnded(OpenTrim trim) => trim.Revision == operation.Amount;
    }

    /// <summary>
    /// No client has written the head. So it keeps its time, or it would outlive a drop that the proposer has yet to learn of. And if it
    /// came from a backup, a later backup may still replace it.
    /// </summary>
    private void TidyHead(long revision)
    {
        var restoredFrom = Notes.RestoredFrom;
        Set(HeadToWrite, revision, _written.UnixMilliseconds);
        Notes.RestoredFrom = restoredFrom;
    }

    private PartitionHead Append(PartitionHead head, long last, RegisterOperation append, long revision, long now)
    {
        var (context, values) = (HeadContext!, append.Partition!.Values);
        var entries = values.Select((value, i) => new PendingEntry(
            last + 1 + i, revision, Math.Max(now, context.CutoffOf(PartitionNames.EntryOf(context.Prefix, last + 1 + i)) + 1),
            Until(value, append.Ttl == 0 ? null : now + append.Ttl)));
        head = head.Reopen(PartitionNames.EntryOf(context.Prefix, last + 1), now);
        return head with { Last = last + values.Length, Pending = head.Pending.AddRange(entries) };
    }

    private void WriteHead()
    {
        if (ReferenceEquals(_content, HeadToWrite)) _content = _head!.Write();
    }

    /// <summary>A key with the entry's revision or a later one has had it.</summary>
    private RegisterAnswer StoreEntry(Proposal entry, bool isCopy)
    {
        if (Notes.Revision >= entry.Ballot || entry.Written.UnixMilliseconds <= cutoff) return Done;
        Set(entry.Content, entry.Ballot, entry.Written.UnixMilliseconds);
        // The source's later changes of the key must replace it.
        if (isCopy) Notes.RestoredFrom = entry.Ballot;
        return Done;
    }
}
