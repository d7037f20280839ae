using System.Buffers;
using System.Text;

namespace OrleansKv.Primitives.Crdts;

/// <summary>What a counter, or a part of it, comes to.</summary>
/// <param name="Number">The number.</param>
/// <param name="IsThere">False when nothing was added since it was removed.</param>
internal readonly record struct CounterTotal(long Number, bool IsThere);

/// <summary>
/// What a cell of a counter holds. Each replica that has counted in it has a part: the sum of its old increments, and its young ones one by
/// one, with the ids of their operations. When an increment is sent again, two replicas may make it: then both parts have its id, and it
/// counts once. Now and then old increments go into the sums, and most of their ids are forgotten (<see cref="SumUp"/>).
/// </summary>
/// <example>
/// The cell is 10. A client adds 5 through node-1, has no answer, and sends it again to node-2. Another one adds 2 there. The cell is 17:
/// <code>
/// node-1: sum 10, x: 5
/// node-2: sum 0,  x: 5, y: 2
/// </code>
/// </example>
/// <remarks>
/// A write sends the whole cell to the other replicas. That would be too much where one cell had all increments of a busy counter. So a
/// counter begins with its first cell, and this is full for good when it has <see cref="MaxEntries"/> young increments. Further ones go to
/// 256 other cells, the shares: the id of an increment decides which one takes it. An increment that is sent again then may be in the first
/// cell and in a share: there it does not count. So who adds up a share must know the ids in the first cell, which keeps them all.
/// </remarks>
/// <param name="Parts">What each actor has added, in the order of the actors.</param>
/// <param name="Past">Ids of increments that count no more where they still are on their own, and of removals.</param>
/// <param name="IsFull">Whether this is a first cell that is full.</param>
internal sealed record CounterCell(ImmutableArray<CounterPart> Parts, ImmutableArray<PastId> Past, bool IsFull = false)
{
    /// <summary>So many young increments make the first cell full.</summary>
    internal const int MaxEntries = 256;

    /// <summary>The old increments are summed up after one in 2 to the power of this.</summary>
    private const int SumUpBits = 5;

    /// <summary>The first cell takes ids from removed shares until it has so many. Each increment in a share reads them all.</summary>
    internal const int MaxPastIds = 4_096;

    /// <summary>The largest number that a cell may come to: the sum of all cells stays one that can be counted to.</summary>
    internal const long MaxNumber = 1L << 53;

    /// <summary>
    /// When a replica does not answer in time, the coordinator has another one make the increment. The first may have made it too, and then
    /// be away for days. So the id of such an increment is kept for so many seconds, that the late copy does not count. These are few.
    /// </summary>
    private const long RememberAgain = 30 * 24 * 60 * 60;

    /// <summary>Two expiries count as one if they differ by at most this fraction of the time left. That bounds the parts.</summary>
    private const int SameWindow = 16;

    private const byte Format = 3;
    private const byte There = 1;
    private const byte Full = 2;
    private const byte HasDigest = 4;
    private const byte HasExpiries = 8;
    private const int LeastBytesOfPart = 1 + sizeof(ulong) + 5;
    private const int LeastBytesOfEntry = sizeof(ulong) + 3;

    public static CounterCell Empty { get; } = new([], []);

    /// <summary>
    /// Whether the old increments of a cell are to be summed up after this one. Ids are random, and their first bits tell.
    /// </summary>
    public static bool IsSumUpDue(ulong id) => id >> (64 - SumUpBits) == 0;

    /// <summary>What two cells come to together: commutative, associative, idempotent.</summary>
    public static CounterCell Join(CounterCell left, CounterCell right) => new(
        SortedUnion.Of(left.Parts, right.Parts, CounterPart.Compare, CounterPart.Join),
        PastIds.Union(left.Past, right.Past),
        left.IsFull || right.IsFull);

    /// <summary>The earliest expiry of a part.</summary>
    public long FirstExpiry => Parts.Aggregate(CellExpiry.Never, static (first, part) => Math.Min(first, part.ExpiresAt));

    /// <summary>The cell without the parts that have expired. Their ids stay, so that a retry does not count in the next window.</summary>
    public CounterCell At(long now)
    {
        if (now < FirstExpiry) return this;
        var ids = Parts.Where(part => part.ExpiresAt <= now).SelectMany(static part => part.Entries)
            .GroupBy(static entry => entry.Id, static (id, copies) => new PastId(id, copies.Max(static copy => copy.At)));
        return new(Parts.RemoveAll(part => part.ExpiresAt <= now), PastIds.Union(Past, [.. ids.OrderBy(static id => id.Id)]), IsFull);
    }

    /// <summary>How long the increments live that count.</summary>
    public Lifetime LifetimeOf(CounterIds? first) =>
        FirstExpiry == CellExpiry.Never ? default
            : new(Windows(first).DefaultIfEmpty().Max(), !At(CellExpiry.EndOfTime).Total(first).IsThere);

    /// <summary>The expiry for an increment. Requests that start a window at once each propose their own.</summary>
    public long WindowFor(long proposed, long now, CounterIds? first) => proposed == CellExpiry.Never ? proposed
        : Windows(first).Where(window => Math.Abs(window - proposed) <= (proposed - now) / SameWindow).DefaultIfEmpty(proposed).Max();

    private IEnumerable<long> Windows(CounterIds? first) => Parts
        .Where(part => part.ExpiresAt != CellExpiry.Never
            && (part.UpTo > part.RemovedUpTo || part.Entries.Any(entry => !IsOver(entry.Id, first))))
        .Select(static part => part.ExpiresAt);

    /// <summary>Whether an operation has had its effect, as far as the cell remembers.</summary>
    public bool Knows(ulong id)
    {
        foreach (var part in Parts)
            foreach (var entry in part.Entries)
                if (entry.Id == id) return true;
        return PastIds.Has(Past, id);
    }

    /// <summary>Whether the cell knows the id's key only from another operation.</summary>
    /// <remarks>An increment of the same amount is none: a busy cell has so many ids that two keys may look alike by chance.</remarks>
    public bool Conflicts(OperationId id, long? amount) => !Knows(id.Value)
        && (Parts.Any(part => part.Entries.Any(entry => entry.Amount != amount && id.ConflictsWith(entry.Id)))
            || Past.Any(past => id.ConflictsWith(past.Id)));

    /// <summary>What the cell comes to.</summary>
    /// <param name="first">For a share, the ids in the counter's first cell, which do not count here; else null.</param>
    public CounterTotal Total(CounterIds? first = null)
    {
        var (number, isThere) = (0L, false);
        var counted = Parts.Length > 1 ? new HashSet<ulong>() : null;
        foreach (var part in Parts)
        {
            if (part.UpTo > part.RemovedUpTo)
            {
                unchecked { number += part.Sum - part.RemovedSum; }
                isThere = true;
            }

            foreach (var entry in part.Entries)
            {
                if (IsOver(entry.Id, first) || counted?.Add(entry.Id) == false) continue;
                unchecked { number += entry.Amount; }
                isThere = true;
            }
        }

        return new CounterTotal(number, isThere);
    }

    /// <summary>The cell after an increment; null when the number would be too large.</summary>
    /// <param name="operation">The operation, which the counter does not know.</param>
    /// <param name="dot">The dot under which it is made.</param>
    /// <param name="seconds">The replica's time.</param>
    /// <param name="first">As in <see cref="Total"/>.</param>
    /// <param name="before">Increments that were made before this time are old, in Unix seconds.</param>
    public CounterCell? Plus(CellOperation operation, Dot dot, long seconds, CounterIds? first, long before = 0)
    {
        if (Int128.Abs((Int128)Total(first).Number + operation.Amount) > MaxNumber) return null;
        var entry = new CounterEntry(operation.Id, CounterPart.PlaceOf(dot), operation.Amount, seconds, operation.IsAgain);
        var expiry = operation.ExpiresAt ?? CellExpiry.Never;
        var own = Parts.FirstOrDefault(part => part.Actor == dot.Actor && part.ExpiresAt == expiry)
            ?? CounterPart.Begin(dot) with { ExpiresAt = expiry };
        var next = Join(this, new CounterCell([own with { Entries = own.Entries.Add(entry) }], []));
        // The ids of earlier windows take room too.
        var expired = expiry == CellExpiry.Never ? 0 : Past.Count(id => id.At >= before);
        var isFull = first is null && expired + next.Parts.Sum(part => part.Entries.Count(young => young.At >= before)) >= MaxEntries;
        return isFull ? next with { IsFull = true } : next;
    }

    /// <summary>The cell without all that it counts.</summary>
    /// <param name="id">The id of the removal.</param>
    /// <param name="seconds">The replica's time.</param>
    /// <param name="first">As in <see cref="Total"/>.</param>
    public CounterCell Without(ulong id, long seconds, CounterIds? first = null)
    {
        // All becomes a part of the sums before these are removed: so it makes no difference who else sums up what at the same time.
        var summed = Sum(long.MaxValue, first);
        var ids = Parts.SelectMany(static part => part.Entries).Select(static entry => entry.Id).Append(id);
        return summed with
        {
            Parts = [.. summed.Parts.Select(static part => part with { RemovedUpTo = part.UpTo, RemovedSum = part.Sum })],
            Past = PastIds.Union(summed.Past, PastIds.Of(ids, seconds)),
        };
    }

    /// <summary>
    /// The cell with its old increments summed up, and without ids that are old. To be called on what a read quorum knows: who has been
    /// away has increments that others have summed up since. A full cell keeps its increments one by one, as the shares go by their ids.
    /// </summary>
    /// <param name="before">Increments that were made before this time are old, in Unix seconds.</param>
    /// <param name="first">As in <see cref="Total"/>.</param>
    public CounterCell SumUp(long before, CounterIds? first)
    {
        var kept = this with
        {
            Past = Past.RemoveAll(id => id.At < before && !Parts.Any(part => part.Entries.Any(entry => entry.Id == id.Id))),
        };
        return HasOldIncrements(before) ? kept.Sum(before, first) : kept;
    }

    /// <summary>The first cell with ids that are over in its shares, as far as it has room. Its own copies of them count no more.</summary>
    public CounterCell WithPast(ImmutableArray<PastId> ids)
    {
        var room = MaxPastIds - Past.Length;
        return this with { Past = PastIds.Union(Past, [.. ids.Where(id => PastIds.Has(Past, id.Id) || room-- > 0)]) };
    }

    /// <summary>Whether <see cref="SumUp"/> may have something to do.</summary>
    public bool HasOld(long before) => HasOldIncrements(before) || Past.Any(id => id.At < before);

    private bool HasOldIncrements(long before) =>
        !IsFull && Parts.Any(part => !part.Entries.IsEmpty && part.Entries[0].At < before);

    /// <summary>Writes the cell behind what it comes to, and returns that.</summary>
    public CounterTotal Write(ArrayBufferWriter<byte> to, CounterIds? first)
    {
        var total = Total(first);
        var flags = (total.IsThere ? There : 0) | (IsFull ? Full : 0) | (first is null ? 0 : HasDigest);
        var expires = FirstExpiry != CellExpiry.Never;
        if (expires) new CellExpiry(FirstExpiry, Windows(first).DefaultIfEmpty().Max()).Write(to);
        to.Write([Format, (byte)(flags | (expires ? HasExpiries : 0))]);
        to.Signed(total.Number);
        if (first is not null) to.Fixed(first.Digest);
        to.Number((ulong)Parts.Length);
        foreach (var part in Parts)
        {
            Write(to, part);
            if (expires) to.Number((ulong)part.ExpiresAt);
        }

        PastIds.Write(to, Past);
        return total;
    }

    /// <summary>
    /// Reads what the cell comes to, which stands at its beginning; null where the first cell knows other ids than when it was written.
    /// </summary>
    /// <param name="from">The bytes.</param>
    /// <param name="firstDigest">The digest of what the counter's first cell knows; 0 for that one.</param>
    /// <exception cref="InvalidDataException">The bytes are no such cell.</exception>
    public static CounterTotal? ReadTotal(ReadOnlySpan<byte> from, ulong firstDigest)
    {
        var (total, _, digest) = ReadHead(ref from);
        return digest is null || digest == firstDigest ? total : null;
    }

    /// <exception cref="InvalidDataException">The bytes are no such cell.</exception>
    public static CounterCell Read(ReadOnlySpan<byte> from)
    {
        CellExpiry.Read(ref from);
        var (total, flags, digest) = ReadHead(ref from);
        var parts = ImmutableArray.CreateBuilder<CounterPart>(CellBytes.Count(ref from, LeastBytesOfPart));
        while (parts.Count < parts.Capacity)
        {
            var part = ReadPart(ref from);
            if ((flags & HasExpiries) != 0) part = part with { ExpiresAt = CellExpiry.ReadTime(ref from) };
            if (parts.Count > 0 && CounterPart.Compare(parts[^1], part) >= 0) throw CellBytes.Damaged();
            parts.Add(part);
        }

        var cell = new CounterCell(parts.MoveToImmutable(), PastIds.Read(ref from), (flags & Full) != 0);
        if (!from.IsEmpty || (digest is null && cell.Total() != total)) throw CellBytes.Damaged();
        return cell;
    }

    private static (CounterTotal Total, byte Flags, ulong? FirstDigest) ReadHead(ref ReadOnlySpan<byte> from)
    {
        CellBytes.Expect(ref from, Format);
        var flags = CellBytes.Byte(ref from);
        if ((flags & ~(There | Full | HasDigest | HasExpiries)) != 0) throw CellBytes.Damaged();
        var total = new CounterTotal(CellBytes.Signed(ref from), (flags & There) != 0);
        return (total, flags, (flags & HasDigest) == 0 ? null : CellBytes.Fixed(ref from));
    }

    private bool IsOver(ulong id, CounterIds? first) => PastIds.Has(Past, id) || first?.Has(id) == true;

    /// <summary>
    /// Takes increments into the sums. Several replicas may do so with the same ones, and then join what comes of it. So of an increment
    /// that several actors made, all replicas let the same copy count: the one that was made again, which more of them know, or else that
    /// of the first actor.
    /// </summary>
    private CounterCell Sum(long before, CounterIds? first)
    {
        var copies = new Dictionary<ulong, (int Part, bool IsAgain, int Count)>();
        for (var i = 0; i < Parts.Length; i++)
        {
            foreach (var entry in Parts[i].Entries)
            {
                var copy = copies.GetValueOrDefault(entry.Id, (Part: i, entry.IsAgain, Count: 0));
                copies[entry.Id] = entry.IsAgain && !copy.IsAgain ? (i, true, copy.Count + 1) : copy with { Count = copy.Count + 1 };
            }
        }

        var (parts, past) = (Parts.ToBuilder(), new List<PastId>());
        for (var i = 0; i < parts.Count; i++)
        {
            foreach (var entry in Parts[i].Entries)
            {
                if (entry.At >= before) break;
                var copy = copies[entry.Id];
                var counts = copy.Part == i && !IsOver(entry.Id, first);
                parts[i] = parts[i].SumUp(entry, counts);
                // Other copies are over now, also one that is away.
                if (counts && copy.IsAgain) past.Add(new PastId(entry.Id, entry.At + RememberAgain));
                else if (counts && copy.Count > 1) past.Add(new PastId(entry.Id, entry.At));
            }

            var upTo = parts[i].UpTo;
            parts[i] = parts[i] with { Entries = parts[i].Entries.RemoveAll(entry => entry.Counter <= upTo) };
        }

        return this with { Parts = parts.DrainToImmutable(), Past = PastIds.Union(Past, [.. past.OrderBy(static id => id.Id)]) };
    }

    private static void Write(ArrayBufferWriter<byte> to, CounterPart part)
    {
        to.Bytes(Encoding.UTF8.GetBytes(part.Actor.Node));
        to.Fixed(part.Actor.Epoch);
        to.Number(part.UpTo);
        to.Signed(part.Sum);
        to.Number(part.RemovedUpTo);
        to.Signed(part.RemovedSum);
        to.Number((ulong)part.Entries.Length);
        var (counter, at) = (part.UpTo, 0L);
        foreach (var entry in part.Entries)
        {
            to.Fixed(entry.Id);
            to.Number(entry.Counter - counter);
            to.Signed(entry.Amount);
            to.Signed(((entry.At - at) << 1) | (entry.IsAgain ? 1L : 0));
            (counter, at) = (entry.Counter, entry.At);
        }
    }

    private static CounterPart ReadPart(ref ReadOnlySpan<byte> from)
    {
        var actor = new Actor(Encoding.UTF8.GetString(CellBytes.Bytes(ref from)), CellBytes.Fixed(ref from));
        var (upTo, sum) = (CellBytes.Number(ref from), CellBytes.Signed(ref from));
        var (removedUpTo, removedSum) = (CellBytes.Number(ref from), CellBytes.Signed(ref from));
        var entries = ImmutableArray.CreateBuilder<CounterEntry>(CellBytes.Count(ref from, LeastBytesOfEntry));
        var (counter, at) = (upTo, 0L);
        while (entries.Count < entries.Capacity)
        {
            var (id, distance) = (CellBytes.Fixed(ref from), CellBytes.Number(ref from));
            if (distance == 0 || distance > ulong.MaxValue - counter) throw CellBytes.Damaged();
            var amount = CellBytes.Signed(ref from);
            var time = CellBytes.Signed(ref from);
            entries.Add(new CounterEntry(id, counter += distance, amount, at += time >> 1, (time & 1) != 0));
        }

        return new CounterPart(actor, upTo, sum, removedUpTo, removedSum, entries.MoveToImmutable());
    }
}
