using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Types.Elements;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>Reads, counts and removes the members of a sorted set that lie between two ranks, scores or names.</summary>
internal static class SortedSetRanges
{
    private enum By
    {
        Rank,
        Score,
        Lex,
    }

    public static Reply Range(WorkingKey key, byte[][] args) => Query(key, args, null, null);

    public static Reply Store(WorkingKey key, byte[][] args) => Query(key.Peer(args[2]), args.AsSpan(1), null, null, target: key);

    public static Reply ByScore(WorkingKey key, byte[][] args) => Query(key, args, By.Score, isReversed: false);

    public static Reply ByLex(WorkingKey key, byte[][] args) => Query(key, args, By.Lex, isReversed: false);

    public static Reply Reversed(WorkingKey key, byte[][] args) => Query(key, args, By.Rank, isReversed: true);

    public static Reply ReversedByScore(WorkingKey key, byte[][] args) => Query(key, args, By.Score, isReversed: true);

    public static Reply ReversedByLex(WorkingKey key, byte[][] args) => Query(key, args, By.Lex, isReversed: true);

    public static Reply CountByScore(WorkingKey key, byte[][] args) => Reply.Integer(Locate(key, args, By.Score).Count);

    public static Reply CountByLex(WorkingKey key, byte[][] args) => Reply.Integer(Locate(key, args, By.Lex).Count);

    public static Reply RemoveByRank(WorkingKey key, byte[][] args) => Remove(key, args, By.Rank);

    public static Reply RemoveByScore(WorkingKey key, byte[][] args) => Remove(key, args, By.Score);

    public static Reply RemoveByLex(WorkingKey key, byte[][] args) => Remove(key, args, By.Lex);

    private static Reply Remove(WorkingKey key, byte[][] args, By by)
    {
        var (start, count) = Locate(key, args, by);
        key.SortedSet.RemoveRange(start, count);
        return Reply.Integer(count);
    }

    // What the command's name leaves open is null, and an option may set it once.
    private static Reply Query(WorkingKey key, ReadOnlySpan<byte[]> args, By? by, bool? isReversed, WorkingKey? target = null)
    {
        var (hasScores, offset, limit) = (false, 0L, -1L);
        for (var i = 4; i < args.Length; i++)
        {
            if (target is null && Is(args[i], "WITHSCORES")) hasScores = true;
            else if (i + 2 < args.Length && Is(args[i], "LIMIT")) (offset, limit) = (Integer(args[++i]), Integer(args[++i]));
            else if (isReversed is null && Is(args[i], "REV")) isReversed = true;
            else if (by is null && Is(args[i], "BYSCORE")) by = By.Score;
            else if (by is null && Is(args[i], "BYLEX")) by = By.Lex;
            else throw SyntaxError();
        }
        if (by is null or By.Rank && limit != -1)
            return Reply.Error("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
        if (by is By.Lex && hasScores) return Reply.Error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
        var descends = isReversed ?? false;
        var (start, count) = Locate(key, args, by ?? By.Rank, descends, offset);
        if (limit >= 0) count = (int)Math.Min(count, limit);
        var entries = key.SortedSet.Slice(descends ? key.SortedSet.Count - start - count : start, count, descends);
        if (target is not null) return target.Store(KeyType.ZSet, entries);
        return hasScores ? Pairs(entries, Score, key.Context.IsResp3) : Names(entries);
    }

    // The start is counted in the direction of reading.
    private static (int Start, int Count) Locate(WorkingKey key, ReadOnlySpan<byte[]> args, By by, bool descends = false, long offset = 0)
    {
        if (by == By.Rank) return Between(Integer(args[2]), Integer(args[3]), key.SortedSet.Count);
        var (hasBegun, hasNotEnded) = (Bound(args[2], by, descends ? -1 : 1), Bound(args[3], by, descends ? 1 : -1));
        var set = key.SortedSet;
        if (set.Count == 0 || offset < 0 || !hasBegun(At(set.Count - 1)) || !hasNotEnded(At(0))) return (0, 0);
        var start = First(0, index => hasBegun(At(index)));
        if (offset >= set.Count - start || !hasNotEnded(At(start))) return (0, 0);
        start += (int)offset;
        return (start, First(start, index => !hasNotEnded(At(index))) - start);

        Entry At(int index) => set[descends ? set.Count - 1 - index : index];

        int First(int index, Func<int, bool> holds)
        {
            if (by == By.Score || set[0].Score == set[^1].Score) return set.Search(index, holds);
            // With different scores, the names are not in order. A scan finds what Redis finds in a small set.
            key.Budget.Spend(set.Count + set.Size / Budget.BytesInStep);
            while (index < set.Count && !holds(index)) index++;
            return index;
        }
    }

    // Whether an entry is within a lower bound (side 1) or an upper one (side -1).
    private static Func<Entry, bool> Bound(byte[] text, By by, int side)
    {
        var isOpen = text is [(byte)'(', ..];
        if (by == By.Score)
        {
            var score = Floats.ParseLoosely(text.AsSpan(isOpen ? 1 : 0), out _)
                ?? throw new CommandException("ERR min or max is not a float");
            return entry => IsWithin(entry.Score.CompareTo(score));
        }
        if (OneOf(text, "-", "+") is { } end) return _ => IsWithin(end == "-" ? 1 : -1);
        if (!isOpen && text is not [(byte)'[', ..]) throw new CommandException("ERR min or max not valid string range item");
        return entry => IsWithin(entry.Name.Span.SequenceCompareTo(text.AsSpan(1)));

        bool IsWithin(int order) => order == 0 ? !isOpen : Math.Sign(order) == side;
    }
}
