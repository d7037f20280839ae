using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Types.Elements;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

internal static class SetCommands
{
    public static Reply Count(WorkingKey key, byte[][] args) => Reply.Integer(key.Set.Count);

    public static Reply Members(WorkingKey key, byte[][] args) => Reply.Set(InOrder(key.Set).Select(Name));

    public static Reply Contains(WorkingKey key, byte[][] args) => Has(key, args[2]);

    public static Reply ContainsMany(WorkingKey key, byte[][] args) => Reply.Array(args.Skip(2).Select(member => Has(key, member)));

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
        if (args.Length == 2) return key.Exists ? PopSome(key, 1)[0] : Reply.Null;
        var count = AtLeast(0, args[2], NotPositive);
        if (count < key.Set.Count) return Reply.Set(PopSome(key, count));
        var all = Members(key, args);
        key.Delete();
        return all;
    }

    public static Reply Move(WorkingKey key, byte[][] args)
    {
        if (!key.Exists) return Reply.Integer(0);
        var (index, target) = (key.Set.IndexOf(args[3]), key.Peer(args[2]).Set);
        if (index < 0 || target == key.Set) return Reply.Integer(index >= 0);
        key.Set.RemoveAt(index);
        if (target.IndexOf(args[3]) < 0) target.Add(new(args[3]));
        return Reply.Integer(1);
    }

    private static Reply Has(WorkingKey key, byte[] member) => Reply.Integer(key.Set.IndexOf(member) >= 0);

    private static Reply[] PopSome(WorkingKey key, long count)
    {
        var set = key.Set;
        key.Budget.Spend(count * Budget.SortedElement);
        var picks = Pick(key, set, count);
        var members = Array.ConvertAll(picks, index => Name(set[index]));
        foreach (var index in picks.OrderDescending()) set.RemoveAt(index);
        return members;
    }
}
