using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>
/// What cells are to those who keep them as version sets: joins their siblings, carries out operations, and tells what readers see.
/// </summary>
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
    /// <param name="isRemoval">Whether what cannot be read is taken for nothing: else nobody could ever remove it.</param>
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

        // What is removed or expires is forgotten like a deleted key, but not before the ids in it.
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
        // Others may not have heard of it: it is acknowledged once enough replicas have the cell that it is in.
        else if (other.Knows(operation.Id)) return WriteStatus.OtherCell;
        // One that another replica may have made in this cell already stays in it, so that the two copies meet.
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

    /// <summary>Joins versions that stand beside each other, and sums up old increments. It may bring ids that are over.</summary>
    Join = 4,
}

/// <summary>An operation on one cell, as it travels to the replica that carries it out: in the place of a value.</summary>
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

    /// <summary>Whether another replica may have made it before, which has not answered.</summary>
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

    /// <summary>The id of an operation; 0 for what is none.</summary>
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
