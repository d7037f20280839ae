using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Types.Elements;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

internal static class SortedSetCommands
{
    public static Reply Count(WorkingKey key, byte[][] args) => Reply.Integer(key.SortedSet.Count);

    public static Reply Score(WorkingKey key, byte[][] args) => ScoreOf(key, args[2]);

    public static Reply Scores(WorkingKey key, byte[][] args) => Reply.Array(args.Skip(2).Select(member => ScoreOf(key, member)));

    public static Reply Rank(WorkingKey key, byte[][] args) => key.SortedSet.IndexOf(args[2]) is >= 0 and var rank
        ? Reply.Integer(Is(args[0], "ZRANK") ? rank : key.SortedSet.Count - 1 - rank)
        : Reply.Null;

    public static Reply Random(WorkingKey key, byte[][] args) => RandomOf(key, KeyType.ZSet, args);

    // Redis shows the text that it stores for a small sorted set, where a whole number up to 2^62 has no exponent.
    public static Reply Scan(WorkingKey key, byte[][] args) => ScanOf(key, KeyType.ZSet, args, entry => Reply.Bulk(
        double.IsInteger(entry.Score) && Math.Abs(entry.Score) <= 1L << 62 ? Digits((long)entry.Score) : Floats.Format(entry.Score)));

    public static Reply Remove(WorkingKey key, byte[][] args) => RemoveNamed(key.SortedSet, args);

    public static Reply PopMin(WorkingKey key, byte[][] args) => Pop(key, args, fromEnd: false);

    public static Reply PopMax(WorkingKey key, byte[][] args) => Pop(key, args, fromEnd: true);

    public static Reply PopMany(WorkingKey key, byte[][] args)
    {
        var (fromEnd, count) = ReadPop(args, "MIN", "MAX");
        if (FirstExisting(key, args) is not { } name) return Reply.NullArray;
        return Reply.Array(Reply.Bulk(name), Pairs(key.Peer(name).SortedSet.Pop(count, fromEnd), Elements.Score, isNested: true));
    }

    /// <summary>ZADD and ZINCRBY.</summary>
    public static Reply Add(WorkingKey key, byte[][] args)
    {
        bool nx = false, xx = false, gt = false, lt = false, countsChanges = false, increments = Is(args[0], "ZINCRBY");
        var pairs = args.AsSpan(2);
        for (; !pairs.IsEmpty; pairs = pairs[1..])
        {
            if (Is(pairs[0], "NX")) nx = true;
            else if (Is(pairs[0], "XX")) xx = true;
            else if (Is(pairs[0], "GT")) gt = true;
            else if (Is(pairs[0], "LT")) lt = true;
            else if (Is(pairs[0], "CH")) countsChanges = true;
            else if (Is(pairs[0], "INCR")) increments = true;
            else break;
        }
        if (pairs.IsEmpty || pairs.Length % 2 == 1) throw SyntaxError();
        if (nx && xx) return Reply.Error("ERR XX and NX options at the same time are not compatible");
        if ((gt && lt) || (nx && (gt || lt))) return Reply.Error("ERR GT, LT, and/or NX options at the same time are not compatible");
        if (increments && pairs.Length > 2) return Reply.Error("ERR INCR option supports a single increment-element pair");
        var scores = new double[pairs.Length / 2];
        for (var i = 0; i < scores.Length; i++) scores[i] = Floats.Parse(pairs[2 * i]);

        var (set, count, result) = (key.SortedSet, 0, Reply.Null);
        for (var i = 0; i < scores.Length; i++)
        {
            var member = pairs[2 * i + 1];
            var rank = set.IndexOf(member);
            if (rank < 0 ? xx : nx) continue;
            double? old = rank < 0 ? null : set[rank].Score;
            var score = increments ? old + scores[i] ?? scores[i] : scores[i];
            if (double.IsNaN(score)) throw new CommandException("ERR resulting score is not a number (NaN)");
            if ((gt && score <= old) || (lt && score >= old)) continue;
            if (increments) result = Reply.Double(score);
            if (score == old) continue;
            if (rank >= 0) set.RemoveAt(rank);
            set.Add(Entry.Scored(member, score));
            if (rank < 0 || countsChanges) count++;
        }
        return increments ? result : Reply.Integer(count);
    }

    private static Reply ScoreOf(WorkingKey key, byte[] name) => key.SortedSet.Find(name) is { } entry ? Elements.Score(entry) : Reply.Null;

    private static Reply Pop(WorkingKey key, byte[][] args, bool fromEnd)
    {
        if (args.Length > 3) throw SyntaxError();
        var count = args.Length == 3 ? AtLeast(0, args[2], NotPositive) : 1;
        return Pairs(key.SortedSet.Pop(count, fromEnd), Elements.Score, isNested: args.Length == 3 && key.Context.IsResp3);
    }
}
