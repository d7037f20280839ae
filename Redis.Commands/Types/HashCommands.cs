using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Types.Elements;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

internal static class HashCommands
{
    public static Reply Count(WorkingKey key, byte[][] args) => Reply.Integer(key.Hash.Count);

    public static Reply Contains(WorkingKey key, byte[][] args) => Reply.Integer(key.Hash.IndexOf(args[2]) >= 0);

    public static Reply Length(WorkingKey key, byte[][] args) => Reply.Integer(key.Hash.Find(args[2])?.Value.Length ?? 0);

    public static Reply Get(WorkingKey key, byte[][] args) => ValueOf(key, args[2]);

    public static Reply GetMany(WorkingKey key, byte[][] args) => Reply.Array(args.Skip(2).Select(field => ValueOf(key, field)));

    public static Reply GetAll(WorkingKey key, byte[][] args) => Reply.Map(Flat(key.Hash.All(), Value));

    public static Reply Fields(WorkingKey key, byte[][] args) => Names(key.Hash.All());

    public static Reply Values(WorkingKey key, byte[][] args) => Reply.Array(key.Hash.All().Select(Value));

    public static Reply Random(WorkingKey key, byte[][] args) => RandomOf(key, KeyType.Hash, args);

    public static Reply Scan(WorkingKey key, byte[][] args) => ScanOf(key, KeyType.Hash, args, Value);

    public static Reply Remove(WorkingKey key, byte[][] args) => RemoveNamed(key.Hash, args);

    public static Reply Set(WorkingKey key, byte[][] args)
    {
        if (args.Length % 2 == 1) throw ArityError(NameOf(args));
        var added = 0;
        for (var i = 2; i < args.Length; i += 2)
            if (key.Hash.Put(new(args[i], args[i + 1]))) added++;
        return Is(args[0], "HMSET") ? Reply.Ok : Reply.Integer(added);
    }

    public static Reply SetNx(WorkingKey key, byte[][] args)
    {
        if (key.Hash.IndexOf(args[2]) >= 0) return Reply.Integer(0);
        key.Hash.Add(new(args[2], args[3]));
        return Reply.Integer(1);
    }

    private static Reply ValueOf(WorkingKey key, byte[] field) => key.Hash.Find(field) is { } entry ? Value(entry) : Reply.Null;
}
