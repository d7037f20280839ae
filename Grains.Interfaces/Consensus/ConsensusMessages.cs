using OrleansKv.Redis;
using OrleansKv.Replication;
using OrleansKv.Transactions;

namespace OrleansKv.Consensus;

[GenerateSerializer, Alias("kv.ConsensusStep")]
internal enum ConsensusStep
{
    /// <summary>A coordinator gives an operation to a proposer. All other steps go to an acceptor.</summary>
    Propose,

    /// <summary>Phase 1 for all keys of the bucket in the range: promise a new term.</summary>
    Prepare,

    /// <summary>The rest of phase 1, for one key: return what was accepted.</summary>
    Query,

    /// <summary>The rest of phase 1, for keys that do not exist: return the names after this key.</summary>
    List,

    /// <summary>Phase 2.</summary>
    Accept,

    /// <summary>For a read: say that no later term has a promise.</summary>
    Confirm,

    /// <summary>For a quorum read: return the key's record if it is known to be a vote. Sent only from feature level 3 on.</summary>
    Learn,

    /// <summary>The rest of phase 1, for an interval of a partition: return the names and digests, and the bucket's checksum.</summary>
    Page,
}

/// <summary>A step for a key of a bucket with N replicas, by one version of its range.</summary>
[GenerateSerializer, Immutable, Alias("kv.ConsensusRequest")]
internal sealed record ConsensusRequest(
    [property: Id(0)] ConsensusStep Step,
    [property: Id(1)] int Range,
    [property: Id(2)] long RingVersion,
    [property: Id(3)] int N,
    [property: Id(4)] ObjectKey Key,
    [property: Id(5)] long Ballot = 0) : LinkMessage
{
    /// <summary>
    /// In a query or a quorum read: a record is sent only if its ballot is above this one. In a list: the first hash. In an accept:
    /// <see cref="ConsensusReply.DamagedBallot"/> if the query before it met a damaged record.
    /// </summary>
    [Id(6)]
    public long Known { get; init; }

    /// <summary>What to accept.</summary>
    [Id(7)]
    public Proposal? Proposal { get; init; }

    [Id(8)]
    public RegisterOperation? Operation { get; init; }

    /// <summary>In an accept: the version of the bucket's <see cref="BucketCopy"/> at the proposer, or 0.</summary>
    [Id(9)]
    public long? CopyVersion { get; init; }

    public override long Bytes() => Proposal?.Bytes() ?? Operation?.Bytes() ?? 0;
}

/// <summary>A silo is about to stop, and wants no more writes to mint or propose. It still votes.</summary>
[GenerateSerializer, Immutable, Alias("kv.ResignCall")]
internal sealed record ResignCall([property: Id(0)] LinkSender From) : LinkMessage;

/// <summary>A register's state under a ballot: the client's value, and the notes that only proposers read.</summary>
[GenerateSerializer, Immutable, Alias("kv.Proposal")]
internal sealed record Proposal(
    [property: Id(0)] long Ballot,
    [property: Id(1)] HybridTimestamp Written,
    [property: Id(2)] ValueContent Content,
    [property: Id(3)] ValueContent Notes)
{
    public long Bytes() => Content.Value.Length + Notes.Value.Length;
}

/// <summary>Of several refusals in a round, the proposer reports the one that stands first here.</summary>
[GenerateSerializer, Alias("kv.ConsensusStatus")]
internal enum ConsensusStatus
{
    Ok,

    /// <summary>A later term has a promise.</summary>
    Conflict,

    /// <summary>The two nodes have different versions of the range.</summary>
    StaleRing,

    /// <summary>The replica may have forgotten a vote, and is not rebuilt yet. In a quorum read: its record does not count.</summary>
    NoVote,
    StoreFull,
    StoreFailed,

    /// <summary>Too few acceptors replied to the proposer in time.</summary>
    NoQuorum,

    /// <summary>The request was sent, and may have been carried out. No reply came.</summary>
    Silent,

    /// <summary>The request was not sent. From a proposer: too few acceptors are up.</summary>
    Down,

    /// <summary>The operation's deadline had passed by the proposer's clock.</summary>
    Late,

    /// <summary>The operation would create its key, and the proposer is near its memory limit.</summary>
    MemoryFull,
}

/// <summary>The reply to a step. The ballot is the promise after a conflict, and that of the record after a query.</summary>
[GenerateSerializer, Immutable, Alias("kv.ConsensusReply")]
internal sealed record ConsensusReply([property: Id(0)] ConsensusStatus Status, [property: Id(1)] long Ballot = 0) : LinkMessage
{
    /// <summary>Stands for the ballot of a damaged record. No term has one so low.</summary>
    public const long DamagedBallot = 1;

    public static ConsensusReply Ok { get; } = new(ConsensusStatus.Ok);

    public static ConsensusReply NoVote { get; } = new(ConsensusStatus.NoVote);

    /// <summary>The reply to a query for a damaged record.</summary>
    public static ConsensusReply Damaged { get; } = new(ConsensusStatus.NoVote, DamagedBallot);

    [Id(2)]
    public Proposal? Accepted { get; init; }

    /// <summary>Always null. It keeps its place in a packed batch.</summary>
    [Id(3)]
    public ImmutableArray<string>? Names { get; init; }

    /// <summary>The operation's answer. With a refusal, it holds only if the proposal of this reply's ballot is chosen after all.</summary>
    [Id(4)]
    public RegisterAnswer? Answer { get; init; }

    /// <summary>The proposer's clock, in Unix milliseconds.</summary>
    [Id(5)]
    public long Now { get; init; }

    /// <summary>With a promise: whether the bucket is a copy from another cluster. A new or damaged node may not know that yet.</summary>
    [Id(6)]
    public BucketCopy? Copy { get; init; }

    /// <summary>A page of keys in the order of their hashes; an empty one is the last.</summary>
    [Id(7)]
    public ImmutableArray<KeyDigest>? Keys { get; init; }

    public bool IsDamaged() => Status == ConsensusStatus.NoVote && Ballot == DamagedBallot;

    public override long Bytes() => Accepted?.Bytes() ?? Answer?.Bytes() ?? (Keys?.Length ?? 0) * (sizeof(ulong) + sizeof(uint));
}

[GenerateSerializer, Alias("kv.RegisterAction")]
internal enum RegisterAction
{
    Read,
    Put,
    Delete,
    Touch,
    Increment,
    Restore,

    /// <summary>Takes the state of another cluster. The ballot of the record is its revision.</summary>
    Copy,

    /// <summary>Runs Redis commands, or a whole transaction on one key. Those that only read come with <see cref="Read"/>.</summary>
    Commands,

    /// <summary>Runs a transaction's steps, and keeps their result in an intent.</summary>
    Prepare,

    /// <summary>Only delivers a verdict.</summary>
    Settle,

    /// <summary>Returns the stamp of a chosen state, which may be out of date. A later read checks it.</summary>
    Peek,

    /// <summary>Changes a transaction table.</summary>
    Decide,

    /// <summary>A step of a transaction that only has a condition.</summary>
    Check,

    /// <summary>A step that compares the key's number with the amount.</summary>
    AtLeast,
    AtMost,

    /// <summary>A step that puts a value no larger than the one it has read. A quota or a full disk lets it pass.</summary>
    Shrink,

    /// <summary>Lets the value expire now, if it would by the amount, in Unix milliseconds.</summary>
    Evict,

    /// <summary>Answers "done" if the key has an intent of the transaction whose number is the amount, and else "missing".</summary>
    FindIntent,

    /// <summary>Reads keys of the partition whose head the operation names.</summary>
    Page,

    /// <summary>Gives values the next numbers. This and the next four change a head.</summary>
    Append,
    Trim,

    /// <summary>Notes that the first key of the interval may get a value again after a trim.</summary>
    Reopen,

    /// <summary>Removes the entries that are stored under their own keys.</summary>
    Release,

    /// <summary>Forgets the trim whose revision is the amount.</summary>
    EndTrim,

    /// <summary>Stores an entry under its own key, unless that has happened. The record's ballot is the entry's revision.</summary>
    StoreEntry,

    /// <summary>Has the proposer begin to remove those pages of the key that its value does not use.</summary>
    SweepPages,
}

/// <summary>A change function of CASPaxos, as data.</summary>
[GenerateSerializer, Immutable, Alias("kv.RegisterOperation")]
internal sealed record RegisterOperation([property: Id(0)] RegisterAction Action)
{
    /// <summary>The <see cref="Amount"/> of a put whose head has no stored page that the key's present value lacks.</summary>
    public const long KeepsPages = 1;

    /// <summary>That of a put whose sender has just stored the head's pages, and can do so again.</summary>
    public const long FollowsPages = 2;

    public static RegisterOperation Read { get; } = new(RegisterAction.Read);

    /// <summary>What a put writes. Only an import gives it an expiry.</summary>
    [Id(1)]
    public ValueContent? Content { get; init; }

    [Id(2)]
    public Precondition? Condition { get; init; }

    /// <summary>The time to live in milliseconds; 0 for none. The proposer sets the expiry, since its clock will judge it.</summary>
    [Id(3)]
    public long Ttl { get; init; }

    /// <summary>What an increment adds, or the revision that a copy overwrites.</summary>
    [Id(4)]
    public long Amount { get; init; }

    /// <summary>A hash of the idempotency key; 0 for none.</summary>
    [Id(5)]
    public ulong Id { get; init; }

    /// <summary>The record of a backup, or of another cluster.</summary>
    [Id(6)]
    public Proposal? Restored { get; init; }

    /// <summary>The replies to earlier attempts whose proposals may have been chosen.</summary>
    [Id(7)]
    public ImmutableArray<ConsensusReply>? Doubts { get; init; }

    /// <summary>In Unix milliseconds. It spares work that nobody waits for; safety does not depend on it.</summary>
    [Id(8)]
    public long Deadline { get; init; }

    /// <summary>Whether the time to live is only for a key without a value.</summary>
    [Id(9)]
    public bool KeepsExpiry { get; init; }

    /// <summary>When the bucket became a copy, in Unix milliseconds. The proposer sets it.</summary>
    [Id(10)]
    public long CopySince { get; init; }

    [Id(11)]
    public CommandBatch? Commands { get; init; }

    /// <summary>For a prepare, a read of several keys, or a transaction on one key.</summary>
    [Id(12)]
    public KeyPart? Part { get; init; }

    /// <summary>Any operation may bring the verdict on an intent that is in its way.</summary>
    [Id(13)]
    public Verdict? Verdict { get; init; }

    [Id(14)]
    public TableChange? Table { get; init; }

    /// <summary>Whether it waits only briefly for another transaction, because its coordinator must hear of that.</summary>
    [Id(15)]
    public bool WaitsBriefly { get; init; }

    [Id(16)]
    public PartitionPart? Partition { get; init; }

    /// <summary>Whether it may give the key a new value. A settle does not count, since its prepare did.</summary>
    public bool Writes() => Action switch
    {
        RegisterAction.Read or RegisterAction.Peek or RegisterAction.Settle or RegisterAction.FindIntent => false,
        RegisterAction.Check or RegisterAction.AtLeast or RegisterAction.AtMost or RegisterAction.Page => false,
        RegisterAction.SweepPages => false,
        RegisterAction.Prepare => Part!.Steps.Any(static step => step.Writes()),
        _ => true,
    };

    /// <summary>Whether it may change the register in a way that is not decided yet.</summary>
    public bool TakesBallot() => Action is not
        (RegisterAction.Read or RegisterAction.Peek or RegisterAction.Settle or RegisterAction.FindIntent or RegisterAction.Page
        or RegisterAction.SweepPages);

    public long Bytes() => (Restored?.Bytes() ?? Content?.Value.Length ?? Commands?.Bytes() ?? Part?.Bytes() ?? Table?.Manifest.Length ?? 0)
        + (Partition?.Bytes() ?? 0) + (Doubts?.Sum(static doubt => doubt.Bytes()) ?? 0);
}

/// <summary>The numbers are stored.</summary>
[GenerateSerializer, Alias("kv.AnswerKind")]
internal enum AnswerKind
{
    Done,
    Missing,
    ConditionFailed,
    NotANumber,
    Overflow,

    /// <summary>Another request has used the idempotency key.</summary>
    KeyReused,

    /// <summary>The register no longer tells whether an earlier attempt was chosen.</summary>
    Unknown,

    /// <summary>The bucket is a copy, which only its link may write.</summary>
    ReadOnly,

    /// <summary>The bucket is no copy any more.</summary>
    Fenced,

    /// <summary>Commands did not run, because they need more than their room. The answer's number is the bytes that they need.</summary>
    NeedsRoom,

    /// <summary>Commands did not run, because a script needs more steps or memory than this attempt allowed.</summary>
    NeedsEffort,

    /// <summary>The operation did not run, because a transaction holds the key.</summary>
    Locked,

    /// <summary>The transaction must start again: the key's stamp has changed, or the answer's number is a later cutoff.</summary>
    Outdated,

    /// <summary>The operation did not run, because it depends on a value that all replicas have lost to damage.</summary>
    Lost,

    /// <summary>A trim did not run, because the partition has too many that are not swept yet.</summary>
    TooManyTrims,

    /// <summary>The head of a large collection names a page that is not stored.</summary>
    PagesMissing,

    /// <summary>Commands have changed nothing, because they read more of a large collection than the usual time-out allows for.</summary>
    NeedsTime,
}

/// <summary>
/// What an operation found or did. An increment has a number, and a read has content. Commands have replies, and the key's stamp as number.
/// </summary>
[GenerateSerializer, Immutable, Alias("kv.RegisterAnswer")]
internal sealed record RegisterAnswer(
    [property: Id(0)] AnswerKind Kind,
    [property: Id(1)] long Revision = 0,
    [property: Id(2)] long Number = 0,
    [property: Id(3)] ValueContent? Content = null,
    [property: Id(4)] HybridTimestamp Written = default,
    [property: Id(5)] ByteStrings? Replies = null)
{
    /// <summary>The answers to the steps of a <see cref="KeyPart"/>.</summary>
    [Id(6)]
    public ImmutableArray<RegisterAnswer>? Steps { get; init; }

    /// <summary>Who has locked the key.</summary>
    [Id(7)]
    public TransactionId? Holder { get; init; }

    [Id(8)]
    public RowPage? Page { get; init; }

    public long Bytes() =>
        Content?.Value.Length ?? Replies?.Bytes() ?? Page?.Bytes() ?? Steps?.Aggregate(0L, static (sum, step) => sum + step.Bytes()) ?? 0;
}
