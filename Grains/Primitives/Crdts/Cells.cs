// A value of a data type is a set of cells: one for each counter, register or element of a set. Each cell is a state-based CRDT that is
// stored as an ordinary key. One cell for a whole value would make each addition to a large set rewrite the set.
//
// Invariants:
// 1. A cell's state is the join of its siblings. The join is commutative, associative and idempotent, and reads no clock. So quorums,
//    repair and backups can treat cells like any other key.
// 2. The minter applies an operation to the join of all that it knows of the cell. The other replicas receive the resulting state, and
//    never the operation.
// 3. An operation takes effect once in a cell while the cell remembers its id, even if two replicas have applied it. A counter remembers
//    ids for at least Remember. A register or an element keeps only about the latest 128.
// 4. Only an actor itself adds increments to its part of a counter, in the order of its dots. So of two sums of one part, the later
//    includes the earlier, and the join keeps the later.
// 5. A removal removes only what its replica has observed. A concurrent addition, assignment or increment survives it.
// 6. Each change carries its own expiry, and reads skip what has expired. So a stale replica cannot bring an expired change back. A cell
//    that is empty or expired is not reaped before Remember has passed since its last write.
//
// An operation on several cells is not atomic. If it fails midway, a retry with the same id completes it.

using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace OrleansKv.Primitives.Crdts;

/// <summary>Cells as version sets: joins their siblings, applies operations, and computes what readers see.</summary>
internal static class Cells
{
    private static readonly ReadOnlyMemory<byte> Element = new byte[] { 1 };

    /// <summary>
    /// What readers see of a cell: 1 for an element, the JSON of a register, a number for a counter; nothing for what is not there.
    /// </summary>
    /// <remarks><paramref name="first"/>: what the first cell of the counter knows, for a share.</remarks>
    /// <exception cref="InvalidDataException">The content is not readable.</exception>
    public static (ReadOnlyMemory<byte> Bytes, Lifetime Lifetime) Shown(
        ReadOnlySpan<char> name, VersionSet set, CounterIds? first, long now)
    {
        if (CellNames.TypeOf(name) != DataType.Counter)
        {
            var held = ReadHeld(set).At(now);
            return !held.IsThere ? default : (CellNames.TypeOf(name) == DataType.Set ? Element : held.Value.AsMemory(), held.Lifetime);
        }

        var (total, lifetime) = TotalOf(set, first, now);
        if (!total.IsThere) return default;
        var number = new ArrayBufferWriter<byte>(Varint.MaxLength);
        number.Signed(total.Number);
        return (number.WrittenMemory, lifetime);
    }

    private static (CounterTotal Total, Lifetime Lifetime) TotalOf(VersionSet set, CounterIds? first, long now)
    {
        if (set.Siblings is [{ Content: { IsTombstone: false } only }])
        {
            var bytes = only.Value.AsSpan();
            var expiry = CellExpiry.Read(ref bytes);
            if (now < expiry.First && CounterCell.ReadTotal(bytes, first?.Digest ?? 0) is { } known)
                return (known, new Lifetime(expiry.Window, only.ExpiresAt is not null));
        }

        var counter = ReadCounter(set).At(now);
        return (counter.Total(first), counter.LifetimeOf(first));
    }

    /// <summary>The join of a counter's siblings.</summary>
    /// <param name="set">The siblings.</param>
    /// <param name="isRemoval">Whether an unreadable sibling counts as empty. Otherwise it could never be removed.</param>
    /// <exception cref="InvalidDataException">The content is not readable.</exception>
    public static CounterCell ReadCounter(VersionSet set, bool isRemoval = false) =>
        Join(set, isRemoval, CounterCell.Empty, CounterCell.Read, CounterCell.Join);

    /// <summary>The join of the siblings of a register or an element.</summary>
    /// <inheritdoc cref="ReadCounter"/>
    public static HeldCell ReadHeld(VersionSet set, bool isRemoval = false) =>
        Join(set, isRemoval, HeldCell.Empty, HeldCell.Read, HeldCell.Join);

    /// <summary>Why a cell cannot be taken from a backup; null when it can.</summary>
    public static RequestError? Check(ObjectKey key, VersionSet set)
    {
        if (RequestRules.CheckBucket(CellNames.OwnerOf(key.Bucket)) is { } refusal) return refusal;
        if (CellNames.TypeOf(key.Key) is not { } type || CellNames.ValueOf(key.Key).IsEmpty)
            return RequestRules.Invalid("A part of a value of a data type has no name of one.");
        try
        {
            _ = type == DataType.Counter ? ReadCounter(set).IsFull : ReadHeld(set).IsThere;
            return null;
        }
        catch (InvalidDataException exception)
        {
            return RequestRules.Invalid(exception.Message);
        }
    }

    /// <summary>Carries out an operation on all that a replica knows of a cell.</summary>
    /// <param name="key">The cell.</param>
    /// <param name="current">What the replica knows of it.</param>
    /// <param name="other">What it knows of the other cell of a counter that the operation may have gone to: for the first cell a share,
    /// and for a share the first cell. Else null.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="dot">The dot of the new version.</param>
    /// <param name="now">The replica's time.</param>
    /// <param name="remember">How long the ids of operations are kept.</param>
    /// <param name="clock">The time by which changes expire, in Unix milliseconds. Unlike a hybrid clock, it follows no other node.</param>
    /// <returns>What the cell is to hold; null with the reason when the operation cannot be carried out.</returns>
    /// <exception cref="InvalidDataException">A content is not readable.</exception>
    public static (WriteStatus Status, ValueContent? Content) Apply(
        ObjectKey key, VersionSet current, VersionSet? other, CellOperation operation, Dot dot, HybridTimestamp now, TimeSpan remember,
        long clock = 0)
    {
        var isRemoval = operation.Kind == CellOperationKind.Remove;
        var bytes = new ArrayBufferWriter<byte>(256);
        // An operation that arrives just after its window still belongs to it, and is answered with that window's value.
        clock = Math.Min(clock, (operation.ExpiresAt ?? CellExpiry.Never) - 1);
        var id = new OperationId(operation.Id, operation.Fingerprint);
        bool isThere;
        Lifetime lifetime;
        if (CellNames.TypeOf(key.Key) == DataType.Counter)
        {
            var (counter, otherCell) = (ReadCounter(current, isRemoval).At(clock), ReadCounter(other ?? VersionSet.Empty, isRemoval));
            var first = CellNames.IsShare(key.Key) ? new CounterIds(otherCell) : null;
            if (id.Fingerprint != 0)
            {
                if (counter.Knows(id.Bare) || otherCell.Knows(id.Bare)) operation = operation with { Id = id.Bare };
                else if (counter.Conflicts(id, operation.Amount) || otherCell.Conflicts(id, operation.Amount))
                    return (WriteStatus.KeyReused, null);
            }

            if (operation.ExpiresAt is { } proposed) operation = operation with { ExpiresAt = counter.WindowFor(proposed, clock, first) };
            var status = Change(ref counter, otherCell, first, operation, dot, now.UnixMilliseconds / 1_000, remember);
            if (status != WriteStatus.Stored) return (status, null);
            lifetime = counter.LifetimeOf(first);
            isThere = counter.Write(bytes, first).IsThere;
        }
        else
        {
            var held = ReadHeld(current, isRemoval).At(clock);
            if (id.Fingerprint != 0 && held.Conflicts(id)) return (WriteStatus.KeyReused, null);
            held = held.After(held.Knows(id.Bare) ? operation with { Id = id.Bare } : operation, now, remember);
            lifetime = held.Lifetime;
            held.Write(bytes);
            isThere = held.IsThere;
        }

        // An empty or expired cell is reaped like a deleted key, but only after its operation ids may be forgotten.
        var expiry = isThere && !lifetime.IsTemporary
            ? (long?)null
            : Math.Max(lifetime.Window, now.UnixMilliseconds + (long)remember.TotalMilliseconds);
        var written = ImmutableCollectionsMarshal.AsImmutableArray(bytes.WrittenSpan.ToArray());
        return (WriteStatus.Stored, ValueChecksum.Create(written, contentType: null, expiry));
    }

    /// <summary>An operation that the counter knows already changes nothing.</summary>
    private static WriteStatus Change(
        ref CounterCell cell, CounterCell other, CounterIds? first, CellOperation operation, Dot dot, long seconds, TimeSpan remember)
    {
        var before = seconds - (long)Math.Ceiling(remember.TotalSeconds);
        if (operation.Kind == CellOperationKind.Join) cell = cell.SumUp(before, first).WithPast(PastIdsOf(operation));
        else if (cell.Knows(operation.Id)) return WriteStatus.Stored;
        else if (operation.Kind == CellOperationKind.Remove) cell = cell.Without(operation.Id, seconds, first);
        // The operation is in the other cell, which may not have reached a quorum. The coordinator must retry it there.
        else if (other.Knows(operation.Id)) return WriteStatus.OtherCell;
        // A retry stays in the cell in which another replica may have applied it, so that the join finds both copies and counts one.
        else if (!operation.IsAgain && (first is null ? cell.IsFull : !other.IsFull)) return WriteStatus.OtherCell;
        else if (cell.Plus(operation, dot, seconds, first, before) is { } sum) cell = sum;
        else return WriteStatus.NumberTooLarge;
        return WriteStatus.Stored;
    }

    private static ImmutableArray<PastId> PastIdsOf(CellOperation join)
    {
        var bytes = join.Value.AsSpan();
        return bytes.IsEmpty ? [] : PastIds.Read(ref bytes);
    }

    private static T Join<T>(VersionSet set, bool isRemoval, T empty, Func<ReadOnlySpan<byte>, T> read, Func<T, T, T> join)
    {
        var joined = empty;
        foreach (var content in ContentsOf(set))
        {
            try
            {
                joined = join(joined, read(content.Value.AsSpan()));
            }
            catch (InvalidDataException) when (isRemoval)
            {
                // It goes with the rest.
            }
        }

        return joined;
    }

    private static IEnumerable<ValueContent> ContentsOf(VersionSet set) =>
        set.Siblings.Select(static sibling => sibling.Content).Where(static content => !content.IsTombstone);
}

/// <summary>What is done to one cell.</summary>
internal enum CellOperationKind : byte
{
    /// <summary>Adds to a counter.</summary>
    Increment = 1,

    /// <summary>Gives a register its value, or puts an element into a set.</summary>
    Put = 2,

    /// <summary>Removes what a cell holds, as far as its replica knows it.</summary>
    Remove = 3,

    /// <summary>Joins siblings, and sums up old increments. It may bring the ids of increments that no longer count.</summary>
    Join = 4,
}

/// <summary>An operation on one cell. It is sent to the minter in place of a value.</summary>
/// <param name="Kind">What is done.</param>
/// <param name="Id">The id of the client's operation: a cell takes each once.</param>
/// <param name="Amount">What a counter rises by.</param>
/// <param name="Value">A register's value, or the ids that a join brings to a counter's first cell; empty for others.</param>
internal sealed record CellOperation(CellOperationKind Kind, ulong Id, long Amount, ImmutableArray<byte> Value)
{
    private const byte Again = 0x80;
    private const byte HasExpiry = 0x40;
    private const byte HasFingerprint = 0x20;

    /// <inheritdoc cref="OperationId.Fingerprint"/>
    public ushort Fingerprint { get; init; }

    /// <summary>When its change expires, or <see cref="CellExpiry.Never"/>. Null: the coordinator assumes a value without expiry.</summary>
    public long? ExpiresAt { get; init; }

    public bool Adds => Kind is CellOperationKind.Increment or CellOperationKind.Put;

    /// <summary>Whether an earlier minter, which has not answered, may have applied it.</summary>
    public bool IsAgain { get; init; }

    /// <summary>The operation as a content, with its checksum.</summary>
    public ValueContent ToContent()
    {
        var bytes = new ArrayBufferWriter<byte>(32 + Value.Length);
        var flags = (IsAgain ? Again : 0) | (ExpiresAt is null ? 0 : HasExpiry) | (Fingerprint == 0 ? 0 : HasFingerprint);
        bytes.Write([(byte)((byte)Kind | flags)]);
        bytes.Fixed(Id);
        bytes.Signed(Amount);
        if (ExpiresAt is { } expiry) bytes.Number((ulong)expiry);
        if (Fingerprint != 0) bytes.Number(Fingerprint);
        bytes.Write(Value.AsSpan());
        return ValueChecksum.Create([.. bytes.WrittenSpan], contentType: null);
    }

    /// <summary>The operation for another replica, after one that may have made it has not answered.</summary>
    public static ValueContent MakeAgain(ValueContent content) => (Read(content) with { IsAgain = true }).ToContent();

    /// <summary>The id of an operation; 0 if the content is too short to be one.</summary>
    public static ulong IdOf(ValueContent content) =>
        content.Value.Length > sizeof(ulong) ? BinaryPrimitives.ReadUInt64LittleEndian(content.Value.AsSpan()[1..]) : 0;

    /// <exception cref="InvalidDataException">It is no operation.</exception>
    public static CellOperation Read(ValueContent content)
    {
        var bytes = content.Value.AsSpan();
        var first = CellBytes.Byte(ref bytes);
        var kind = (CellOperationKind)(first & ~(Again | HasExpiry | HasFingerprint));
        if (kind is < CellOperationKind.Increment or > CellOperationKind.Join) throw CellBytes.Damaged();
        var (id, amount) = (CellBytes.Fixed(ref bytes), CellBytes.Signed(ref bytes));
        long? expiry = (first & HasExpiry) == 0 ? null : CellExpiry.ReadTime(ref bytes);
        var fingerprint = (ushort)((first & HasFingerprint) == 0 ? 0 : CellBytes.Number(ref bytes));
        return new(kind, id, amount, [.. bytes]) { IsAgain = (first & Again) != 0, ExpiresAt = expiry, Fingerprint = fingerprint };
    }
}
