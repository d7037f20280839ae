namespace OrleansKv.Primitives.Crdts;

/// <summary>An increment that is too young to be a mere part of a sum.</summary>
/// <param name="Id">The id of its operation.</param>
/// <param name="Counter">Its place among those of its actor: see <see cref="CounterPart.PlaceOf"/>.</param>
/// <param name="Amount">What it adds.</param>
/// <param name="At">When it was made, in Unix seconds.</param>
/// <param name="IsAgain">Whether another actor may have made it before, and not have answered.</param>
internal readonly record struct CounterEntry(ulong Id, ulong Counter, long Amount, long At, bool IsAgain);

/// <summary>
/// What one actor has added to a cell of a counter: a replica, as long as it forgets nothing (<see cref="IDotCounter"/>). Its increments
/// have an order, and who knows one of them knows all before it. So of two sums, the one that goes further has all that the other has.
/// </summary>
/// <param name="Actor">The actor.</param>
/// <param name="UpTo">The place of the last increment in the sum.</param>
/// <param name="Sum">The sum of the increments up to there, those that did not count left out.</param>
/// <param name="RemovedUpTo">The same at the last removal of the counter.</param>
/// <param name="RemovedSum">The sum then, which does not count any more.</param>
/// <param name="Entries">The increments after that, in their order.</param>
internal sealed record CounterPart(
    Actor Actor, ulong UpTo, long Sum, ulong RemovedUpTo, long RemovedSum, ImmutableArray<CounterEntry> Entries)
{
    /// <summary>When all its increments expire, in Unix milliseconds. An actor has one part for each expiry.</summary>
    public long ExpiresAt { get; init; } = CellExpiry.Never;

    /// <summary>The order of parts in a cell.</summary>
    public static int Compare(CounterPart left, CounterPart right) =>
        left.Actor.CompareTo(right.Actor) is not 0 and var order ? order : left.ExpiresAt.CompareTo(right.ExpiresAt);

    /// <summary>
    /// The part of an actor that has added nothing yet, as far as is known. It may have added something before the counter was deleted and
    /// forgotten. A replica that was away then still has the old sum: this one goes further, and so replaces it.
    /// </summary>
    public static CounterPart Begin(Dot first) => new(first.Actor, PlaceOf(first) - 1, 0, PlaceOf(first) - 1, 0, []);

    /// <summary>The place of the increment that is made under a dot. The odd ones between are for <see cref="Begin"/>.</summary>
    public static ulong PlaceOf(Dot dot) => 2 * dot.Counter;

    /// <summary>Takes the next increment into the sum. One that does not count leaves a removed counter removed.</summary>
    public CounterPart SumUp(CounterEntry next, bool counts) => this with
    {
        UpTo = next.Counter,
        Sum = counts ? unchecked(Sum + next.Amount) : Sum,
        RemovedUpTo = !counts && UpTo == RemovedUpTo ? next.Counter : RemovedUpTo,
    };

    /// <summary>What two replicas know of one actor.</summary>
    public static CounterPart Join(CounterPart left, CounterPart right)
    {
        if (ReferenceEquals(left, right)) return left;
        var (upTo, sum) = Later((left.UpTo, left.Sum), (right.UpTo, right.Sum));
        var (removedUpTo, removedSum) = Later((left.RemovedUpTo, left.RemovedSum), (right.RemovedUpTo, right.RemovedSum));
        var entries = SortedUnion.Of(left.Entries, right.Entries, static (one, other) => one.Counter.CompareTo(other.Counter), Smaller);
        entries = entries.RemoveAll(entry => entry.Counter <= upTo);
        return left with { UpTo = upTo, Sum = sum, RemovedUpTo = removedUpTo, RemovedSum = removedSum, Entries = entries };
    }

    private static (ulong, long) Later((ulong, long) left, (ulong, long) right) => left.CompareTo(right) >= 0 ? left : right;

    /// <summary>Two that have one dot are the same, unless something is very wrong; the join is one all the same.</summary>
    private static CounterEntry Smaller(CounterEntry left, CounterEntry right) =>
        (left.Id, left.Amount, left.At, left.IsAgain).CompareTo((right.Id, right.Amount, right.At, right.IsAgain)) <= 0 ? left : right;
}
