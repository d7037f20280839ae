using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Types.Elements;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>Union, intersection and difference of sorted sets. A plain set's members have the score 1.</summary>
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
        var sets = args.Skip(firstKey).Take((int)keys).Select(each => key.Peer(each))
            .Select(static source => source.Type == KeyType.Set ? source.Set : source.SortedSet).ToArray();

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
        if (counts) return SetAlgebra.CountCommon(sets, limit, key.Budget);

        // Redis takes the smallest set first, and the order decides how a sum is rounded.
        var sources = sets.Zip(weights).OrderBy(static source => source.First.Count).ToArray();
        var entries = isDiff ? Difference(sets, key.Budget)
            : isUnion ? Union(sources, aggregate, key.Budget)
            : Intersection(sources, aggregate, key.Budget);
        key.Budget.Spend(entries.Sum(static entry => (long)Budget.SortedElement + entry.Name.Length));
        Array.Sort(entries);
        if (stores) return key.Store(KeyType.ZSet, entries);
        return hasScores ? Pairs(entries, Score, key.Context.IsResp3) : Names(entries);
    }

    private static Entry[] Difference(Collection[] sets, Budget budget) =>
        Array.ConvertAll(SetAlgebra.Difference(sets, budget), static entry => Entry.Scored(entry.Name, ScoreOf(entry)));

    private static Entry[] Union((Collection Set, double Weight)[] sources, string aggregate, Budget budget)
    {
        var totals = new Dictionary<ReadOnlyMemory<byte>, double>(BytesComparer.Instance);
        foreach (var (set, weight) in sources)
        {
            budget.Spend(((long)set.Count * Budget.Element) + set.Size);
            foreach (var entry in set.All())
            {
                var part = OrZero(ScoreOf(entry) * weight);
                totals[entry.Name] = totals.TryGetValue(entry.Name, out var total) ? Combine(total, part, aggregate) : part;
            }
        }
        return [.. totals.Select(static pair => Entry.Scored(pair.Key, pair.Value))];
    }

    private static Entry[] Intersection((Collection Set, double Weight)[] sources, string aggregate, Budget budget)
    {
        var entries = SetAlgebra.Intersection(Array.ConvertAll(sources, static source => source.Set), budget);
        foreach (ref var entry in entries.AsSpan())
        {
            budget.Spend((long)sources.Length * (Budget.Element + (entry.Name.Length / Budget.BytesInStep)));
            var total = OrZero(ScoreOf(entry) * sources[0].Weight);
            foreach (var (set, weight) in sources.AsSpan(1))
                total = Combine(total, ScoreOf(set.Find(entry.Name.Span) ?? entry) * weight, aggregate);
            entry = Entry.Scored(entry.Name, total);
        }
        return entries;
    }

    private static double ScoreOf(Entry entry) => entry.Value.IsEmpty ? 1 : entry.Score;

    private static double Combine(double total, double part, string aggregate) =>
        aggregate == "SUM" ? OrZero(total + part) : (aggregate == "MIN" ? part < total : part > total) ? part : total;

    private static double OrZero(double number) => double.IsNaN(number) ? 0 : number;
}
