using System.Buffers;

namespace OrleansKv.Primitives.Crdts;

/// <summary>A write of which a cell holds the effect.</summary>
/// <param name="Id">The id of its operation.</param>
/// <param name="Written">When it was made: a hybrid timestamp.</param>
/// <param name="Value">A register's value; empty for an element of a set.</param>
internal readonly record struct HeldWrite(ulong Id, long Written, ImmutableArray<byte> Value)
{
    /// <summary>When it expires, in Unix milliseconds.</summary>
    public long ExpiresAt { get; init; } = CellExpiry.Never;

    /// <summary>A write that was made twice is as old as the first of the two, and has the earlier expiry.</summary>
    public static HeldWrite First(HeldWrite left, HeldWrite right)
    {
        var order = left.Written.CompareTo(right.Written);
        var first = (order != 0 ? order : left.Value.AsSpan().SequenceCompareTo(right.Value.AsSpan())) <= 0 ? left : right;
        return first with { ExpiresAt = Math.Min(left.ExpiresAt, right.ExpiresAt) };
    }
}

/// <summary>
/// What a register, or an element of a set, comes to: the writes that nobody has replaced or removed, and the ids of those that somebody
/// has. So a write that is sent again late brings nothing back, and of a write and a removal that did not know of each other the write
/// stays (an observed-remove set: Shapiro et al., "A comprehensive study of Convergent and Commutative Replicated Data Types", with the ids
/// of clients in the place of tags).
/// </summary>
/// <param name="Present">The writes, in the order of their ids. The replica that makes a version leaves one at most.</param>
/// <param name="Past">The ids of others. None is in <paramref name="Present"/>.</param>
internal sealed record HeldCell(ImmutableArray<HeldWrite> Present, ImmutableArray<PastId> Past)
{
    /// <summary>Ids beyond so many are forgotten, the oldest first: a register may be written a thousand times a second.</summary>
    internal const int MaxPast = 128;

    /// <summary>So many are kept however old they are: the node that has an add may have been away for days.</summary>
    internal const int MinPast = 16;

    private const byte Format = 1;
    private const byte FormatWithExpiries = 4;
    private const int LeastBytes = (2 * sizeof(ulong)) + 1;

    public static HeldCell Empty { get; } = new([], []);

    /// <summary>Whether there is a value, or the element is in its set.</summary>
    public bool IsThere => !Present.IsEmpty;

    /// <summary>The value that was written last; empty for an element, and where there is none.</summary>
    public ImmutableArray<byte> Value => IsThere ? Present.MaxBy(static write => (write.Written, write.Id)).Value : [];

    /// <summary>The earliest expiry of a write.</summary>
    public long FirstExpiry => Present.Aggregate(CellExpiry.Never, static (first, write) => Math.Min(first, write.ExpiresAt));

    public Lifetime Lifetime => Present.Aggregate(
        Lifetime.OfNothing, static (all, write) => all.With(write.ExpiresAt == CellExpiry.Never ? default : new(write.ExpiresAt, true)));

    /// <summary>The cell without the writes that have expired. Their ids stay, so that a retry does not bring them back.</summary>
    public HeldCell At(long now) => now < FirstExpiry ? this : Join(this, new HeldCell(
        [], [.. Present.Where(write => write.ExpiresAt <= now).Select(static write => new PastId(write.Id, write.ExpiresAt / 1_000))]));

    /// <summary>What two cells come to together: commutative, associative, idempotent.</summary>
    public static HeldCell Join(HeldCell left, HeldCell right)
    {
        var past = PastIds.Union(left.Past, right.Past);
        var present = SortedUnion.Of(left.Present, right.Present, static (one, other) => one.Id.CompareTo(other.Id), HeldWrite.First);
        return new HeldCell(present.RemoveAll(write => PastIds.Has(past, write.Id)), past);
    }

    /// <summary>Whether an operation has had its effect, as far as the cell remembers.</summary>
    public bool Knows(ulong id) => PastIds.Has(Past, id) || Present.Any(write => write.Id == id);

    /// <summary>Whether the cell knows the id's key only from another operation.</summary>
    public bool Conflicts(OperationId id) =>
        !Knows(id.Value) && (Present.Any(write => id.ConflictsWith(write.Id)) || Past.Any(past => id.ConflictsWith(past.Id)));

    /// <summary>The cell after an operation, which does nothing when the cell knows it.</summary>
    /// <remarks><paramref name="remember"/>: how long ids are kept.</remarks>
    public HeldCell After(CellOperation operation, HybridTimestamp now, TimeSpan remember)
    {
        var seconds = now.UnixMilliseconds / 1_000;
        var kept = Forget(seconds - (long)Math.Ceiling(remember.TotalSeconds));
        if (operation.Kind == CellOperationKind.Join || Knows(operation.Id)) return kept;
        var replaced = Present.Select(static write => write.Id);
        if (operation.Kind == CellOperationKind.Remove)
            return new HeldCell([], PastIds.Union(kept.Past, PastIds.Of(replaced.Append(operation.Id), seconds)));
        var written = Present.Aggregate(now.Value, static (latest, write) => Math.Max(latest, write.Written + 1));
        // A delayed write of the last window must not end what was written in this one.
        var expiry = Math.Max(operation.ExpiresAt ?? CellExpiry.Never, Lifetime.Window);
        var put = new HeldWrite(operation.Id, written, operation.Value) { ExpiresAt = expiry };
        return new HeldCell([put], PastIds.Union(kept.Past, PastIds.Of(replaced, seconds)));
    }

    public void Write(ArrayBufferWriter<byte> to)
    {
        var expires = FirstExpiry != CellExpiry.Never;
        if (expires) new CellExpiry(FirstExpiry, Lifetime.Window).Write(to);
        to.Write([expires ? FormatWithExpiries : Format]);
        to.Number((ulong)Present.Length);
        foreach (var write in Present)
        {
            to.Fixed(write.Id);
            to.Fixed((ulong)write.Written);
            to.Bytes(write.Value.AsSpan());
            if (expires) to.Number((ulong)write.ExpiresAt);
        }

        PastIds.Write(to, Past);
    }

    /// <exception cref="InvalidDataException">The bytes are no such cell.</exception>
    public static HeldCell Read(ReadOnlySpan<byte> from)
    {
        CellExpiry.Read(ref from);
        var expires = from is [FormatWithExpiries, ..];
        CellBytes.Expect(ref from, expires ? FormatWithExpiries : Format);
        var present = ImmutableArray.CreateBuilder<HeldWrite>(CellBytes.Count(ref from, LeastBytes));
        while (present.Count < present.Capacity)
        {
            var write = new HeldWrite(CellBytes.Fixed(ref from), (long)CellBytes.Fixed(ref from), [.. CellBytes.Bytes(ref from)]);
            if (write.Written < 0 || (present.Count > 0 && write.Id <= present[^1].Id)) throw CellBytes.Damaged();
            present.Add(expires ? write with { ExpiresAt = CellExpiry.ReadTime(ref from) } : write);
        }

        var past = PastIds.Read(ref from);
        if (!from.IsEmpty || present.Any(write => PastIds.Has(past, write.Id))) throw CellBytes.Damaged();
        return new HeldCell(present.MoveToImmutable(), past);
    }

    /// <summary>Forgets ids that are old or too many. One place is left for the write that is about to be replaced.</summary>
    private HeldCell Forget(long before)
    {
        if (Past.Length < MinPast) return this;
        var kept = Math.Clamp(Past.Count(id => id.At >= before), MinPast - 1, MaxPast - 1);
        if (kept >= Past.Length) return this;
        var oldest = Past.Select(static id => (id.At, id.Id)).OrderDescending().ElementAt(kept - 1);
        return this with { Past = Past.RemoveAll(id => (id.At, id.Id).CompareTo(oldest) < 0) };
    }
}
