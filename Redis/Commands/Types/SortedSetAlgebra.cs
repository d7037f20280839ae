using static OrleansKv.Redis.Elements;
using static OrleansKv.Redis.Operands;

namespace OrleansKv.Redis;

/// <summary>Union, intersection and difference of a set or sorted set with itself. With weights, they scale all its scores.</summary>
internal static class SortedSetAlgebra
{
    public static Reply Run(WorkingKey key, byte[][] args)
    {
        var name = NameOf(args);
        var (isUnion, isDiff) = (name is "zunion" or "zunionstore", name is "zdiff" or "zdiffstore");
        var (stores, counts) = (name.EndsWith("store", StringComparison.Ordinal), name == "zintercard");
        var firstKey = stores ? 3 : 2;
        var keys = Integer(args[firstKey - 1]);
        if (keys < 1) return Reply.Error($"ERR at least 1 input key is needed for '{name}' command");
        if (keys > args.Length - firstKey) throw SyntaxError();
        var source = key.Type == KeyType.Set ? key.Set : key.SortedSet;

        var weights = Enumerable.Repeat(1.0, (int)keys).ToArray();
        var (aggregate, hasScores, limit) = ("SUM", false, 0L);
        for (var i = firstKey + weights.Length; i < args.Length; i++)
        {
            var left = args.Length - i - 1;
            if (!isDiff && !counts && left >= keys && Is(args[i], "WEIGHTS"))
                foreach (ref var weight in weights.AsSpan()) weight = Floats.Parse(args[++i], "ERR weight value is not a float");
            else if (!isDiff && !counts && left > 0 && Is(args[i], "AGGREGATE"))
                aggregate = OneOf(args[++i], "SUM", "MIN", "MAX") ?? throw SyntaxError();
            else if (!stores && !counts && Is(args[i], "WITHSCORES")) hasScores = true;
            else if (counts && left > 0 && Is(args[i], "LIMIT")) limit = AtLeast(0, args[++i], BadLimit);
            else throw SyntaxError();
        }
        if (counts) return Reply.Integer(limit == 0 ? source.Count : Math.Min(limit, source.Count));

        key.Budget.Spend(source.Count * (keys + Budget.SortedElement) + source.Size);
        var entries = isDiff && keys > 1 ? [] : source.All();
        foreach (ref var entry in entries.AsSpan())
            entry = Entry.Scored(entry.Name, Combine(source.Type == KeyType.Set ? 1 : entry.Score, weights, aggregate, isUnion));
        Array.Sort(entries);
        if (stores) return key.Store(KeyType.ZSet, entries);
        return hasScores ? Pairs(entries, Score, key.Context.IsResp3) : Names(entries);
    }

    private static double Combine(double score, double[] weights, string aggregate, bool isUnion)
    {
        var total = OrZero(score * weights[0]);
        foreach (var weight in weights.AsSpan(1))
        {
            var part = isUnion ? OrZero(score * weight) : score * weight;
            if (aggregate == "SUM") total = OrZero(total + part);
            else if (aggregate == "MIN" ? part < total : part > total) total = part;
        }
        return total;
    }

    private static double OrZero(double number) => double.IsNaN(number) ? 0 : number;
}
