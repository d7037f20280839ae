using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Types.Elements;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>Union, intersection and difference of sets.</summary>
internal static class SetAlgebra
{
    public static Reply Run(WorkingKey key, byte[][] args)
    {
        var name = NameOf(args);
        var stores = name.EndsWith("store", StringComparison.Ordinal);
        var sets = SetsOf(key, args[(stores ? 2 : 1)..]);
        var members = name switch
        {
            "sunion" or "sunionstore" => Union(sets, key.Budget),
            "sinter" or "sinterstore" => Intersection(sets, key.Budget),
            _ => Difference(sets, key.Budget),
        };
        return stores ? key.Store(KeyType.Set, members) : Reply.Set(InSetOrder(members).Select(Name));
    }

    public static Reply InterCard(WorkingKey key, byte[][] args)
    {
        var keys = AtLeast(1, args[1], BadKeyCount);
        if (keys > args.Length - 2) return Reply.Error("ERR Number of keys can't be greater than number of args");
        var limit = 0L;
        for (var i = (int)keys + 2; i < args.Length; i += 2)
            limit = Is(args[i], "LIMIT") && i + 1 < args.Length ? AtLeast(0, args[i + 1], BadLimit) : throw SyntaxError();
        return CountCommon(SetsOf(key, args[2..((int)keys + 2)]), limit, key.Budget);
    }

    public static Reply CountCommon(Collection[] sets, long limit, Budget budget) =>
        Reply.Integer(Math.Min(limit == 0 ? long.MaxValue : limit, Intersection(sets, budget).Length));

    /// <summary>Entries of the first set.</summary>
    public static Entry[] Difference(Collection[] sets, Budget budget) => Filter(sets[0], sets.Skip(1), isInOthers: false, budget);

    /// <summary>Entries of the smallest set.</summary>
    public static Entry[] Intersection(Collection[] sets, Budget budget)
    {
        var smallest = sets.MinBy(static set => set.Count)!;
        return Filter(smallest, sets.Where(set => set != smallest), isInOthers: true, budget);
    }

    private static Entry[] Union(Collection[] sets, Budget budget)
    {
        budget.Spend(sets.Distinct().Sum(static set => ((long)set.Count * Budget.SortedElement) + set.Size));
        return [.. sets.Distinct().SelectMany(static set => set.All()).DistinctBy(static entry => entry.Name, BytesComparer.Instance)];
    }

    private static Entry[] Filter(Collection first, IEnumerable<Collection> others, bool isInOthers, Budget budget)
    {
        var entries = first.All();
        foreach (var other in others.Distinct().Where(set => isInOthers || set.Count > 0))
        {
            budget.Spend(((long)entries.Length * Budget.Element) + (first.Size / Budget.BytesInStep));
            other.Expect(entries.Select(static entry => entry.Name));
            entries = Array.FindAll(entries, entry => other.Find(entry.Name.Span).HasValue == isInOthers);
        }
        return entries;
    }

    private static Collection[] SetsOf(WorkingKey key, byte[][] names) => Array.ConvertAll(names, name => key.Peer(name).Set);
}
