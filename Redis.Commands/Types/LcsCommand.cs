using System.Collections;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>The longest common subsequence of two strings. It takes a step and a bit of memory for each pair of their bytes.</summary>
internal static class LcsCommand
{
    public static Reply Run(WorkingKey key, byte[][] args)
    {
        var other = key.Peer(args[2]);
        if (key.Type is not (KeyType.None or KeyType.String) || other.Type is not (KeyType.None or KeyType.String))
            return Reply.Error("ERR The specified keys must contain string values");
        var options = new HashSet<string>();
        var shortest = 0L;
        for (var i = 3; i < args.Length; i++)
        {
            if (Is(args[i], "MINMATCHLEN") && i + 1 < args.Length) shortest = Integer(args[++i]);
            else options.Add(OneOf(args[i], "LEN", "IDX", "WITHMATCHLEN") ?? throw SyntaxError());
        }
        if (options.Contains("IDX") && options.Contains("LEN"))
            return Reply.Error("ERR If you want both the length and indexes, please just use IDX.");

        List<Match> matches = key.Size == 0 || other.Size == 0 ? []
            : other == key ? [new(0, 0, key.String.Length)]
            : MatchesOf(key.String.Span, other.String.Span, key.Budget);
        var length = matches.Sum(static match => match.Length);
        if (options.Contains("LEN")) return Reply.Integer(length);
        if (options.Contains("IDX"))
        {
            var shown = matches.Where(match => match.Length >= shortest).Select(match => match.ToReply(options.Contains("WITHMATCHLEN")));
            return Reply.Map(Reply.Bulk("matches"), Reply.Array(shown), Reply.Bulk("len"), Reply.Integer(length));
        }

        key.Budget.Spend(length / Budget.BytesInStep);
        var text = new byte[length];
        foreach (var match in matches) key.String.Slice(match.InFirst, match.Length).CopyTo(text.AsMemory(length -= match.Length));
        return Reply.Bulk(text);
    }

    /// <summary>The last one comes first.</summary>
    private static List<Match> MatchesOf(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, Budget budget)
    {
        var pairs = (long)first.Length * second.Length;
        budget.Spend(pairs > int.MaxValue ? long.MaxValue : pairs);
        // For each pair of prefixes: whether dropping the first one's last byte leaves more in common than dropping the second one's.
        var dropsFirst = new BitArray((int)pairs);
        var (above, row) = (new int[second.Length + 1], new int[second.Length + 1]);
        for (var i = 0; i < first.Length; i++, (above, row) = (row, above))
        {
            for (var j = 0; j < second.Length; j++)
            {
                row[j + 1] = first[i] == second[j] ? above[j] + 1 : Math.Max(above[j + 1], row[j]);
                if (above[j + 1] > row[j]) dropsFirst[(i * second.Length) + j] = true;
            }
        }

        var matches = new List<Match>();
        for (int i = first.Length - 1, j = second.Length - 1; i >= 0 && j >= 0;)
        {
            var end = i;
            while (i >= 0 && j >= 0 && first[i] == second[j]) (i, j) = (i - 1, j - 1);
            if (i < end) matches.Add(new(i + 1, j + 1, end - i));
            else if (dropsFirst[(i * second.Length) + j]) i--;
            else j--;
        }
        return matches;
    }

    private readonly record struct Match(int InFirst, int InSecond, int Length)
    {
        public Reply ToReply(bool hasLength) =>
            hasLength ? Reply.Array(Range(InFirst), Range(InSecond), Reply.Integer(Length)) : Reply.Array(Range(InFirst), Range(InSecond));

        private Reply Range(int start) => Reply.Array(Reply.Integer(start), Reply.Integer(start + Length - 1));
    }
}
