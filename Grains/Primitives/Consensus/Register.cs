using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using OrleansKv.Redis;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Scripts;

namespace OrleansKv.Primitives.Consensus;

/// <summary>The state of a linearizable key, and the change functions on it. A proposer makes one for each batch. No I/O.</summary>
/// <param name="accepted">The state to continue from; null if there is none.</param>
/// <param name="floor">The highest ballot of a key that the range has forgotten.</param>
/// <param name="cutoff">A value that was written up to this time is deleted, in Unix milliseconds; 0 for none.</param>
internal sealed partial class Register(Proposal? accepted, long floor, long cutoff = 0)
{
    private static readonly RegisterAnswer Missing = new(AnswerKind.Missing);

    private ValueContent _content = accepted?.Content ?? RegisterRecords.Nothing;

    /// <summary>A key that was only fenced has no time, so reaping gives it no grace.</summary>
    private HybridTimestamp _written = accepted?.Written ?? default;

    public RegisterNotes Notes { get; } = accepted is null ? new RegisterNotes { Horizon = floor } : RegisterNotes.Read(accepted.Notes);

    /// <summary>How often the state has changed. If it has, no answer holds until the new state is chosen.</summary>
    public int Changes { get; private set; }

    /// <summary>The size limit and the random numbers for Redis commands.</summary>
    public CommandContext CommandContext { get; set; }

    /// <summary>A batch that has run on another thread, on <see cref="Value"/>. It must be the next one to be applied.</summary>
    public (CommandBatch Batch, ScriptBatch Result)? RanAhead { get; set; }

    /// <summary>The state as Redis commands see it.</summary>
    public StoredValue? Value => _content.IsTombstone
        ? null
        : new(ImmutableCollectionsMarshal.AsArray(_content.Value)!, _content.ContentType, _content.ExpiresAt) { Pages = Pages };

    private bool IsCutOff => cutoff > 0 && !IsLost && !_content.IsTombstone && _written.UnixMilliseconds <= cutoff;

    /// <summary>Null for an operation without scripts.</summary>
    public static ScriptEffort? EffortOf(RegisterOperation operation)
    {
        foreach (var command in operation.Commands?.Commands ?? [])
            if (ScriptCall.Is(command.Items)) return ScriptCall.EffortOf(command.Items);
        return null;
    }

    public static string TagOf(long revision) => revision.ToString(CultureInfo.InvariantCulture);

    public static long? NumberOf(ValueContent content) =>
        long.TryParse(content.Value.AsSpan(), NumberStyles.Integer, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>Whether it is a client's write that a full disk refuses.</summary>
    public static bool AddsValue(RegisterOperation operation) => operation.Commands is { } batch
        ? KeyCommands.MayGrow(batch.ToArrays())
        : operation.Part?.Steps.Any(AddsValue)
            ?? operation.Action is RegisterAction.Put or RegisterAction.Increment or RegisterAction.Touch or RegisterAction.Append;

    /// <summary>Expiry, the cutoff and a trim are changes too. Otherwise another proposer could show the value again.</summary>
    public void Expire(DateTimeOffset now)
    {
        // The owner of an intent relies on the value that it saw.
        if (Notes.Intent is not null) return;
        // Without a revision, as after reaping, so that a backup can be restored.
        if (IsCutOff) Set(RegisterRecords.Nothing, revision: 0, now.ToUnixTimeMilliseconds());
        // The next revision is at most this proposal's ballot. So no later round gives it, and a link takes it for a delete.
        if (IsTrimmed) Evict(Notes.Revision + 1, now.ToUnixTimeMilliseconds());
        if (!_content.HasExpired(now)) return;
        // No client has written, so a later record of a backup may still replace it.
        var restoredFrom = Notes.RestoredFrom;
        Set(RegisterRecords.Nothing, Notes.Revision, _content.ExpiresAt!.Value);
        (Notes.RestoredFrom, _written) = (restoredFrom, RegisterRecords.AsExpiry(_written));
    }

    /// <summary>Applies an operation, unless it was applied before.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="paged">The answer to its id, if a page has one.</param>
    /// <param name="revision">The revision if it writes: an unused ballot of the term.</param>
    /// <param name="now">In Unix milliseconds.</param>
    /// <exception cref="Redis.Commands.Pages.PagesNeededException">Its commands lack pages, and have changed nothing.</exception>
    public RegisterAnswer Apply(RegisterOperation operation, PastAnswer? paged, long revision, long now)
    {
        if (IsLost && !Replaces(operation, now)) return operation.Action == RegisterAction.Settle ? Done : new(AnswerKind.Lost);
        if (operation.Id == 0) return Resolve(operation) ?? Change(operation, revision, now);
        var fingerprint = FingerprintOf(operation);
        if ((paged ?? PastAnswer.Find(Notes.Answers, operation.Id)) is { } first)
            return first.Fingerprint == fingerprint ? new(first.Kind, first.Revision, first.Number) : new(AnswerKind.KeyReused);
        // A refusal is remembered too: a copy of the request that comes later must not succeed.
        var answer = Change(operation, revision, now);
        // That one asks for a retry, and is not final.
        if (answer.Kind == AnswerKind.TooManyTrims) return answer;
        Notes.Answers.Add(new PastAnswer(operation.Id, fingerprint, answer.Kind, answer.Revision, answer.Number, now / 1000));
        // Reaping counts from this time, and would take the answer along.
        if (_content.IsTombstone) _written = WithMarkOf(_written, TimeOf(now));
        Changes++;
        return answer;
    }

    public Proposal Propose(long ballot)
    {
        if (Changes > 0) Notes.NoteChange(ballot);
        WriteHead();
        return new Proposal(ballot, _written, _table?.Write() ?? _content, Notes.Write());
    }

    private static HybridTimestamp TimeOf(long milliseconds) => new(milliseconds << HybridTimestamp.LogicalBits);

    private static HybridTimestamp WithMarkOf(HybridTimestamp other, HybridTimestamp time) =>
        RegisterRecords.IsExpiry(other) ? RegisterRecords.AsExpiry(time) : time;

    /// <summary>Without the time to live, which may be the bucket's and change between two attempts.</summary>
    private static uint FingerprintOf(RegisterOperation operation)
    {
        var crc = BitOperations.Crc32C(operation.Content?.Checksum ?? 0, (ulong)operation.Amount);
        crc = BitOperations.Crc32C(crc, (uint)operation.Action);
        if (operation.Partition is { } part && ChangesHead(operation))
        {
            crc = part.Values.Aggregate(crc, static (sum, value) => BitOperations.Crc32C(sum, value.Checksum));
            crc = Crc32C.Append(BitOperations.Crc32C(crc, (ulong)(part.Expect ?? -1)), Encoding.UTF8.GetBytes(part.Keys?.To ?? ""));
        }

        return operation.Condition is not { } condition ? crc : Crc32C.Append(
            crc, Encoding.UTF8.GetBytes($"{condition.MustBeAbsent} {string.Join(' ', condition.ETags.IsDefault ? [] : condition.ETags)}"));
    }

    /// <summary>The answer of an earlier attempt from which this state descends; null if it descends from none.</summary>
    private RegisterAnswer? Resolve(RegisterOperation operation)
    {
        if (operation.Doubts is not { } doubts) return null;
        if (doubts.FirstOrDefault(doubt => Notes.DescendsFrom(doubt.Ballot)) is { } chosen) return chosen.Answer;
        return doubts.Any(doubt => doubt.Ballot <= Notes.Horizon) ? new RegisterAnswer(AnswerKind.Unknown) : null;
    }

    private RegisterAnswer Change(RegisterOperation operation, long revision, long now)
    {
        if (ChangesHead(operation)) return ChangeHead(operation, revision, now);
        WriteHead();
        if (operation.Commands is { } batch) return Run(batch, revision, now);
        if (operation.Part is { } part) return RunPart(part, operation.Action, revision, now);
        var exists = !_content.IsTombstone;
        if (operation.Condition is { } condition && !PreconditionCheck.Holds(condition, exists ? TagOf(Notes.Revision) : null))
            return new RegisterAnswer(AnswerKind.ConditionFailed);
        var expiry = exists && operation.KeepsExpiry ? _content.ExpiresAt : operation.Ttl == 0 ? null : now + operation.Ttl;
        return operation.Action switch
        {
            RegisterAction.Put => Set(Until(Spill(operation.Content!), operation.Content!.ExpiresAt ?? expiry), revision, now),
            RegisterAction.Shrink => Set(Spill(operation.Content!), revision, now),
            RegisterAction.Increment => Increment(operation.Amount, expiry is null ? null : _content.ExpiresAt ?? expiry, revision, now),
            RegisterAction.Restore => Restore(operation.Restored!),
            RegisterAction.Copy => Copy(operation.Restored!, operation.CopySince, replaces: operation.Amount, now),
            RegisterAction.StoreEntry => StoreEntry(operation.Restored!, isCopy: operation.Partition?.IsInCopy == true),
            RegisterAction.Decide => ChangeTable(operation.Table!, revision, now),
            RegisterAction.Settle => Done,
            RegisterAction.FindIntent => Notes.Intent?.Owner.Number == operation.Amount ? Done : Missing,
            RegisterAction.Peek => new RegisterAnswer(AnswerKind.Done, Number: StampBefore(revision)),
            RegisterAction.AtLeast or RegisterAction.AtMost => Compare(operation),
            // Another cluster orders the delete by its revision.
            RegisterAction.Read when !exists => Missing with { Revision = Notes.Revision, Written = _written },
            _ when !exists => Missing,
            RegisterAction.Check => new RegisterAnswer(AnswerKind.Done, Notes.Revision),
            RegisterAction.Delete => Set(RegisterRecords.Nothing, revision, now),
            RegisterAction.Evict => _content.ExpiresAt <= operation.Amount ? Evict(revision, now) : new(AnswerKind.ConditionFailed),
            // A touch keeps the time of the write: a cache counts its absolute expiry from it.
            RegisterAction.Touch => Set(Until(_content, expiry), revision, _written.UnixMilliseconds),
            _ => new RegisterAnswer(AnswerKind.Done, Notes.Revision, 0, Show(_content), _written),
        };
    }

    /// <summary>It has the mark of an expiry, so that reaping gives it no grace.</summary>
    private RegisterAnswer Evict(long revision, long now)
    {
        var answer = Set(RegisterRecords.Nothing, revision, now);
        _written = RegisterRecords.AsExpiry(_written);
        return answer;
    }

    private RegisterAnswer Run(CommandBatch batch, long revision, long now)
    {
        if (batch.Watched is { } watched && HasChangedSince(watched)) return new RegisterAnswer(AnswerKind.ConditionFailed);
        // Each command may copy the value, and that work would be thrown away.
        if (batch.Commands.Length > 1 && _content.Value.Length > batch.MaxBytes) return Needs(_content.Value.Length);
        var context = CommandContext with { Now = now, IsResp3 = batch.IsResp3, IsTransaction = batch.IsTransaction };
        var (after, isChanged, replies) = Compute(batch, context);
        if (replies is null) return new RegisterAnswer(AnswerKind.NeedsEffort);
        var bytes = replies.Sum(static reply => (long)reply.Length) + (isChanged ? after?.Bytes.Length ?? 0 : 0);
        if (bytes > batch.MaxBytes) return Needs(bytes);
        if (isChanged) Set(after is null ? RegisterRecords.Nothing : Spill(ContentOf(after)), revision, now);
        return new RegisterAnswer(AnswerKind.Done, Notes.Revision, StampBefore(revision), Replies: ByteStrings.Of(replies));

        static RegisterAnswer Needs(long room) => new(AnswerKind.NeedsRoom, Number: room);

        static ValueContent ContentOf(StoredValue value) =>
            ValueChecksum.Create(ImmutableCollectionsMarshal.AsImmutableArray(value.Bytes), value.MediaType, value.ExpiresAt);
    }

    private (StoredValue? Value, bool IsChanged, byte[][]? Replies) Compute(CommandBatch batch, CommandContext context)
    {
        var ran = RanAhead is { } ahead && ReferenceEquals(ahead.Batch, batch)
            ? ahead.Result
            : ScriptBatch.Run(Value, batch.ToArrays(), context);
        return (ran.Value, ran.IsChanged, ran.Replies);
    }

    /// <summary>What WATCH remembers: a value's revision. A missing key may have none, so it gets the present ballot, negated.</summary>
    private long StampBefore(long next) => _content.IsTombstone ? -Math.Max(Notes.Revision, next - 1) : Notes.Revision;

    /// <summary>A key without a revision may have been written and reaped, with any ballot up to the floor.</summary>
    private bool HasChangedSince(long stamp) =>
        _content.IsTombstone ? (Notes.Revision > 0 ? Notes.Revision : Notes.Horizon) > -stamp : Notes.Revision != stamp;

    private static ValueContent Until(ValueContent content, long? expiry) =>
        content.ExpiresAt == expiry ? content : ValueChecksum.Create(content.Value, content.ContentType, expiry);

    private RegisterAnswer Increment(long amount, long? expiry, long revision, long now)
    {
        if ((_content.IsTombstone ? 0 : NumberOf(_content)) is not { } number) return new RegisterAnswer(AnswerKind.NotANumber);
        if ((Int128)number + amount != unchecked(number + amount)) return new RegisterAnswer(AnswerKind.Overflow);
        number += amount;
        var text = Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
        return Set(ValueChecksum.Create([.. text], DataText.MediaType, expiry), revision, now) with { Number = number };
    }

    /// <summary>
    /// A backup has a record from each replica, in any order. The highest ballot wins, unless a client has written later.
    /// </summary>
    private RegisterAnswer Restore(Proposal record)
    {
        var held = Notes.RestoredFrom > 0 || Notes.Revision == 0 ? Notes.RestoredFrom : Math.Max(accepted?.Ballot ?? 0, Notes.Revision);
        // A ballot dates its term, not its write. So one from another cluster or bucket may exceed that of a client's later write.
        var isOfClient = Notes is { RestoredFrom: 0, Revision: > 0 } && !RegisterRecords.IsExpiry(_written);
        if (isOfClient && _written.UnixMilliseconds > record.Written.UnixMilliseconds) held = long.MaxValue;
        // A deletion of many keys takes earlier tombstones too, as in other buckets.
        if (cutoff > 0 && _written.UnixMilliseconds <= cutoff) held = 0;
        if (record.Ballot <= held) return new RegisterAnswer(AnswerKind.Done, Notes.Revision);
        var notes = RegisterNotes.Read(record.Notes);
        var answer = Set(record.Content, notes.Revision, record.Written.UnixMilliseconds);
        (Notes.RestoredFrom, Notes.Answers, _written) = (record.Ballot, notes.Answers, WithMarkOf(record.Written, _written));
        return answer;
    }

    /// <summary>
    /// The higher revision wins, so a late batch undoes nothing. What clients wrote here loses if that was before the bucket became a copy,
    /// and wins after a promotion. An overwrite names the revision that it replaces, and may leave the key without one.
    /// </summary>
    private RegisterAnswer Copy(Proposal record, long since, long replaces, long now)
    {
        if (replaces > 0 && replaces == Notes.Revision) Set(RegisterRecords.Nothing, revision: 0, now);
        if (record.Ballot == 0) return new RegisterAnswer(AnswerKind.Done, Notes.Revision);
        var written = record.Written.UnixMilliseconds;
        var isNewer = Notes.RestoredFrom > 0
            ? (record.Ballot, written).CompareTo((Notes.Revision, _written.UnixMilliseconds)) > 0
            : Notes.Revision == 0 || _written.UnixMilliseconds <= since || RegisterRecords.IsExpiry(_written);
        if (!isNewer || written <= cutoff) return new RegisterAnswer(AnswerKind.Done, Notes.Revision);
        var answer = Set(record.Content, record.Ballot, written);
        (Notes.RestoredFrom, _written) = (record.Ballot, WithMarkOf(record.Written, _written));
        return answer;
    }

    private RegisterAnswer Set(ValueContent content, long revision, long now)
    {
        if (cutoff > 0) now = Math.Max(now, cutoff + 1);
        (_content, _written, Notes.Revision, Notes.RestoredFrom) = (content, TimeOf(now), revision, 0);
        (IsLost, _head) = (false, null);
        Changes++;
        return new RegisterAnswer(AnswerKind.Done, revision);
    }
}
