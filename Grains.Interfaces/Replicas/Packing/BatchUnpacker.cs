using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Orleans.Serialization;
using OrleansKv.Deletions;
using OrleansKv.Redis;
using OrleansKv.Replication;
using OrleansKv.Transactions;

namespace OrleansKv.Replicas;

/// <summary>Reads what <see cref="BatchPacker"/> wrote. It relies on C# evaluating arguments and initializers from left to right.</summary>
internal sealed class BatchUnpacker(ArraySegment<byte> bytes, Serializer serializer)
{
    /// <summary>The latest names of buckets, nodes and media types. Most messages of a batch have the same ones.</summary>
    private readonly string?[] _names = new string?[8];
    private int _namesRead;
    private int _at;

    public static FormatException Damaged() => new("A batch of calls arrived damaged.");

    /// <exception cref="FormatException">The bytes are no batch.</exception>
    public EnvelopeBatch Unpack()
    {
        var batch = new EnvelopeBatch(new(Text(), Int()), List(static source => new Envelope(source.Number(), source.Message())));
        return _at == bytes.Count ? batch : throw Damaged();
    }

    private LinkMessage Message() => (PackedKind)Number() switch
    {
        PackedKind.ReadCall => new ReadCall(Int(), Number(), Key(), (uint?)NumberOrNull()),
        PackedKind.ReadDone => new ReadDone(Read()),
        PackedKind.MintCall => new MintCall(Int(), Write(), Flag(), Flag()),
        PackedKind.MintDone => Minted(),
        PackedKind.StoreCall => new StoreCall(Int(), Store()),
        PackedKind.MergeDone => new MergeDone((WriteStatus)Number()),
        PackedKind.ConsensusRequest => Request(),
        PackedKind.ConsensusReply => Reply(),
        PackedKind.BulkProbeCall =>
            new BulkProbeCall(Text(), Int(), List(static source => source.BulkKey())) { KindVersion = NumberOrNull() },
        PackedKind.BulkProbeDone => new BulkProbeDone(List(static source => new Probed((Holding)source.Number(), (uint)source.Number()))),
        PackedKind.BulkMintCall => new BulkMintCall(Text(), (ConflictPolicy)Number(), Time(), Mints()) { KindVersion = NumberOrNull() },
        PackedKind.BulkMintDone => new BulkMintDone(List(static source => source.BulkMinted())),
        PackedKind.BulkMergeCall =>
            new BulkMergeCall(Text(), (ConflictPolicy)Number(), List(static source => source.Merge())) { KindVersion = NumberOrNull() },
        PackedKind.BulkMergeDone => new BulkMergeDone(List(static source => (WriteStatus)source.Number())),
        PackedKind.VotesCall => new VotesCall(List(static source => source.Request()), Number(), Flag()),
        PackedKind.VotesDone => new VotesDone(List(static source => source.Vote())),
        PackedKind.Other => Rare<LinkMessage>()!,
        _ => throw Damaged(),
    };

    private ReadReply Read() => new((ReadStatus)Number(), Set(), Int())
    {
        Deletion = Rare<Deletion>(),
        IsFenced = Flag(),
        KindVersion = Number(),
        IsUnsure = Flag(),
    };

    private WriteCommand Write() => new(
        Key(), Content()!, Context()!, (ConflictPolicy)Number(), Condition(), Set(), Number(), Time(), StandIn(), Flag(),
        (uint?)NumberOrNull())
    {
        KindVersion = NumberOrNull(),
        AsksForSeen = Flag(out var id),
        WriteId = id,
    };

    private MintDone Minted()
    {
        var (status, set, dot, seen, lacksValue) = ((WriteStatus)Number(), Set(), Dot(), Context(), FlagWithFingerprint(out var replaces));
        return new(new(status, set, dot) { Seen = seen, Replaces = replaces }, lacksValue, Flag());
    }

    private MergeCommand Store() => new(Key(), Set()!, (ConflictPolicy)Number(), Number(), StandIn())
    {
        IsNewWrite = FlagWithFingerprint(out var replaces),
        Replaces = replaces,
        RepairTicket = Number(),
        KindVersion = NumberOrNull(),
    };

    private ConsensusRequest Request() => new((ConsensusStep)Number(), Int(), Number(), Int(), Key(), Number())
    {
        Known = Number(),
        Proposal = Proposal(),
        Operation = Operation(),
        CopyVersion = NumberOrNull(),
    };

    private ConsensusReply Reply() => new((ConsensusStatus)Number(), Number())
    {
        Accepted = Proposal(),
        Names = Rare<ImmutableArray<string>?>(),
        Answer = Answer(),
        Now = Number(),
        Copy = Rare<BucketCopy>(),
        Keys = Rare<ImmutableArray<KeyDigest>?>(),
    };

    private KeyVote Vote() => new(Number(), (VoteStanding)Number(), Number(), Number(), Proposal());

    private RegisterOperation? Operation() => Number() is not (not 0 and var kind) ? null : new((RegisterAction)Number())
    {
        WaitsBriefly = kind is 2 or 4,
        Content = Content(),
        Condition = Condition(),
        Ttl = Number(),
        Amount = Number(),
        Id = (ulong)Number(),
        Restored = Proposal(),
        Doubts = Rare<ImmutableArray<ConsensusReply>?>(),
        Deadline = Number(),
        KeepsExpiry = Flag(),
        CopySince = Number(),
        Commands = Number() is not 0 and var flag ? Commands() with { IsTransaction = flag is 2 or 4, IsLong = flag > 2 } : null,
        Part = Flag() ? Part() : null,
        Verdict = Flag() ? new(TransactionId()!, Flag()) : null,
        Table = LastTerm() is { } term
            ? new((TableAction)Number(), Number()) { LastTerm = term, IdleAfter = Number(), Manifest = Value() }
            : null,
        Partition = kind > 2 ? Partition() : null,
    };

    private PartitionPart Partition() => new(Name())
    {
        Values = List(static source => source.Content() ?? throw Damaged()),
        Expect = NumberOrNull(),
        Keys = Flag() ? new(Text(), Text(), Flag()) : null,
        Limit = Int(),
        Kind = (PageKind)Number(),
        Wait = Number(),
        IsInCopy = Flag(),
    };

    private RegisterAnswer? Answer() => Number() is not (not 0 and var flag) ? null
        : new((AnswerKind)Number(), Number(), Number(), Content(), new(Number()), Strings())
        {
            Steps = Steps(static source => source.Answer() ?? throw Damaged()) is { IsDefault: false } steps ? steps : null,
            Holder = TransactionId(),
            Page = flag == 2 ? new(List(static source => source.Row()), Text()) { Checksum = (ulong?)NumberOrNull() } : null,
        };

    private PageRow Row() => new(Text(), Content(), (uint)Number(), (RowState)Number());

    private KeyPart Part() => new(Steps(static source => source.Operation() ?? throw Damaged()), Number())
    {
        Owner = TransactionId(),
        Written = Number(),
        Stamp = NumberOrNull(),
    };

    /// <summary>Steps nest, so damaged bytes could overflow the stack.</summary>
    private ImmutableArray<T> Steps<T>(Func<BatchUnpacker, T> read) =>
        RuntimeHelpers.TryEnsureSufficientExecutionStack() ? List(read) : throw Damaged();

    private TransactionId? TransactionId() => LastTerm() is { } term ? new(Int(), Int(), Number(), Number()) { LastTerm = term } : null;

    private long? LastTerm() => Number() switch
    {
        0 => null,
        1 => 0,
        _ => Number(),
    };

    private Proposal? Proposal() => Flag() ? new(Number(), new(Number()), Content()!, Content()!) : null;

    private CommandBatch Commands() =>
        new(List(static source => source.Strings() ?? throw Damaged()), Flag(), NumberOrNull()) { MaxBytes = NumberOrNull() };

    private ByteStrings? Strings() =>
        Flag() ? ByteStrings.Of(ImmutableCollectionsMarshal.AsArray(List(static source => source.Bytes()!))!) : null;

    private Precondition? Condition() => Flag() ? new(Flag(), List(static source => source.Text())) : null;

    private StandIn? StandIn() => Flag() ? new(List(static source => source.Text()), Int()) : null;

    private VersionSet? Set() => Number() switch
    {
        0 => null,
        1 => Set(receipts: null),
        _ => Set(Bytes()),
    };

    private VersionSet Set(byte[]? receipts) =>
        new(Context()!, List(static source => new VersionedValue(source.Dot(), new(source.Number()), source.Content()!)))
        {
            Receipts = receipts,
        };

    private CausalContext? Context() =>
        Flag() ? new(List(static source => source.Entry()), List(static source => source.Dot()), new(Number())) : null;

    private ValueContent? Content() => Flag() ? new(Value(), Name(), (uint)Number(), Flag(), NumberOrNull()) : null;

    private CallBatch? EncodedSet(out ulong replaces) => FlagWithFingerprint(out replaces) ? new(Value()) : null;

    private BulkMinted BulkMinted() => new((WriteStatus)Number(), EncodedSet(out var replaces), Int(), replaces);

    private ImmutableArray<BulkMint> Mints() =>
        List(static source => new BulkMint(source.BulkKey(), source.Content()!, source.Context(), source.Flag(out var id), id));

    private BulkMerge Merge() => new(BulkKey(), EncodedSet(out var replaces)!, replaces);

    private BulkKey BulkKey() => new(Text(), Int(), Number());

    private ObjectKey Key() => new(Name(), Text());

    private VectorEntry Entry() => new(Actor(), (ulong)Number(), Number());

    private Dot Dot() => new(Actor(), (ulong)Number());

    private Actor Actor() => new(Name(), (ulong)Number());

    private DateTimeOffset Time() => new(Number(), TimeSpan.Zero);

    private bool Flag() => Number() != 0;

    private bool Flag(out WriteId? id)
    {
        var bits = Number();
        id = (bits & 2) == 0 ? null : new((ulong)Number(), (uint)Number());
        return (bits & 1) != 0;
    }

    private bool FlagWithFingerprint(out ulong replaces)
    {
        var bits = Number();
        replaces = (bits & 2) == 0 ? 0 : (ulong)Number();
        return (bits & 1) != 0;
    }

    private int Int() => (int)Number();

    private long? NumberOrNull() => Flag() ? Number() : null;

    private ImmutableArray<byte> Value() => ImmutableCollectionsMarshal.AsImmutableArray(Bytes());

    private T? Rare<T>() => Length() is { } length ? serializer.Deserialize<T>(Take(length)) : default;

    private ImmutableArray<T> List<T>(Func<BatchUnpacker, T> read)
    {
        if (Length() is not { } length) return default;
        var items = length == 0 ? [] : new T[length];
        for (var i = 0; i < items.Length; i++) items[i] = read(this);
        return ImmutableCollectionsMarshal.AsImmutableArray(items);
    }

    /// <summary>Each item takes a byte or more, so a damaged length cannot claim much memory.</summary>
    private int? Length() => (ulong)Number() switch
    {
        0 => null,
        var stored when stored - 1 <= (ulong)(bytes.Count - _at) => (int)stored - 1,
        _ => throw Damaged(),
    };

    private ReadOnlySpan<byte> Take(int length) => bytes.AsSpan((_at += length) - length, length);

    /// <summary>Null where null was written.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private string Text() => Length() is { } length ? Encoding.UTF8.GetString(Take(length)) : null!;

    /// <summary>The same for a text that comes often.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private string Name()
    {
        if (Length() is not { } length) return null!;
        var text = Take(length);
        foreach (var name in _names)
            if (name?.Length == length && Ascii.Equals(text, name)) return name;
        return _names[_namesRead++ % _names.Length] = Encoding.UTF8.GetString(text);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private byte[]? Bytes() => Length() is { } length ? Take(length).ToArray() : null;

    [MethodImpl(MethodImplOptions.NoInlining)]
    private long Number()
    {
        var number = 0L;
        for (var shift = 0; shift < 64 && _at < bytes.Count; shift += 7)
        {
            var next = bytes[_at++];
            number |= (long)(next & 0x7F) << shift;
            if (next < 0x80) return number;
        }

        throw Damaged();
    }
}
