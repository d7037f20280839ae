using static OrleansKv.Redis.Elements;
using static OrleansKv.Redis.Operands;

namespace OrleansKv.Redis;

/// <summary>All keys of a command are the same. So a union or intersection is the set itself, and a difference of two is empty.</summary>
internal static class SetCommands
{
    public static Reply Count(WorkingKey key, byte[][] args) => Reply.Integer(key.Set.Count);

    public static Reply Members(WorkingKey key, byte[][] args) => Reply.Set(InOrder(key.Set).Select(Name));

    public static Reply Contains(WorkingKey key, byte[][] args) => Has(key, args[2]);

    public static Reply ContainsMany(WorkingKey key, byte[][] args) => Reply.Array(args.Skip(2).Select(member => Has(key, member)));

    public static Reply Move(WorkingKey key, byte[][] args) => Has(key, args[3]);

    public static Reply Random(WorkingKey key, byte[][] args) => args.Length > 3 ? throw SyntaxError() : RandomOf(key, KeyType.Set, args);

    public static Reply Scan(WorkingKey key, byte[][] args) => ScanOf(key, KeyType.Set, args, null);

    public static Reply Remove(WorkingKey key, byte[][] args) => RemoveNamed(key.Set, args);

    public static Reply Add(WorkingKey key, byte[][] args)
    {
        var before = key.Set.Count;
        foreach (var member in args.AsSpan(2))
            if (key.Set.IndexOf(member) < 0) key.Set.Add(new(member));
        return Reply.Integer(key.Set.Count - before);
    }

    public static Reply Pop(WorkingKey key, byte[][] args)
    {
        if (args.Length > 3) throw SyntaxError();
        if (args.Length == 2) return key.Exists ? PopOne(key) : Reply.Null;
        var count = AtLeast(0, args[2], NotPositive);
        if (count < key.Set.Count) return Reply.Set(Enumerable.Range(0, (int)count).Select(_ => PopOne(key)));
        var all = Members(key, args);
        key.Delete();
        return all;
    }

    public static Reply Diff(WorkingKey key, byte[][] args) => key.Set.Count > 0 && args.Length == 2 ? Members(key, args) : Reply.Set();

    public static Reply DiffStore(WorkingKey key, byte[][] args) =>
        key.Set.Count > 0 && args.Length == 3 ? Store(key, args) : key.Store(KeyType.Set, []);

    public static Reply Store(WorkingKey key, byte[][] args)
    {
        if (key.Set.Count > 0) key.Expire(null);
        return Count(key, args);
    }

    public static Reply InterCard(WorkingKey key, byte[][] args)
    {
        var keys = AtLeast(1, args[1], BadKeyCount);
        if (keys > args.Length - 2) return Reply.Error("ERR Number of keys can't be greater than number of args");
        var limit = 0L;
        for (var i = (int)keys + 2; i < args.Length; i += 2)
            limit = Is(args[i], "LIMIT") && i + 1 < args.Length ? AtLeast(0, args[i + 1], BadLimit) : throw SyntaxError();
        return Reply.Integer(limit == 0 ? key.Set.Count : Math.Min(limit, key.Set.Count));
    }

    private static Reply Has(WorkingKey key, byte[] member) => Reply.Integer(key.Set.IndexOf(member) >= 0);

    private static Reply PopOne(WorkingKey key)
    {
        key.Budget.Spend(Budget.SortedElement);
        var index = key.Context.Random.Next(key.Set.Count);
        var member = Name(key.Set[index]);
        key.Set.RemoveAt(index);
        return member;
    }
}
