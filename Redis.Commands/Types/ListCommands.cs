using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Types.Elements;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

internal static class ListCommands
{
    public static Reply Count(WorkingKey key, byte[][] args) => Reply.Integer(key.List.Count);

    public static Reply LPush(WorkingKey key, byte[][] args) => Push(key.List, args, atEnd: false);

    public static Reply RPush(WorkingKey key, byte[][] args) => Push(key.List, args, atEnd: true);

    public static Reply LPushX(WorkingKey key, byte[][] args) => key.Exists ? LPush(key, args) : Reply.Integer(0);

    public static Reply RPushX(WorkingKey key, byte[][] args) => key.Exists ? RPush(key, args) : Reply.Integer(0);

    public static Reply LPop(WorkingKey key, byte[][] args) => Pop(key, args, fromEnd: false);

    public static Reply RPop(WorkingKey key, byte[][] args) => Pop(key, args, fromEnd: true);

    public static Reply PopMany(WorkingKey key, byte[][] args)
    {
        var (fromEnd, count) = ReadPop(args, "LEFT", "RIGHT");
        if (FirstExisting(key, args) is not { } name) return Reply.NullArray;
        return Reply.Array(Reply.Bulk(name), Names(key.Peer(name).List.Pop(count, fromEnd)));
    }

    public static Reply Move(WorkingKey key, byte[][] args) => MoveOne(key, key.Peer(args[2]), IsRight(args[3]), IsRight(args[4]));

    public static Reply Rotate(WorkingKey key, byte[][] args) => MoveOne(key, key.Peer(args[2]), fromEnd: true, toEnd: false);

    public static Reply Get(WorkingKey key, byte[][] args) =>
        key.Exists && IndexIn(key.List, args[2]) is { } index ? Name(key.List[index]) : Reply.Null;

    public static Reply Set(WorkingKey key, byte[][] args)
    {
        if (!key.Exists) return GenericCommands.NoSuchKey;
        if (IndexIn(key.List, args[2]) is not { } index) return Reply.Error("ERR index out of range");
        key.List.Replace(index, new(args[3]));
        return Reply.Ok;
    }

    public static Reply Insert(WorkingKey key, byte[][] args)
    {
        var side = OneOf(args[2], "BEFORE", "AFTER") ?? throw SyntaxError();
        var pivot = key.List.IndexOf(args[3]);
        if (pivot < 0) return Reply.Integer(key.Exists ? -1 : 0);
        key.List.Insert(side == "AFTER" ? pivot + 1 : pivot, new(args[4]));
        return Count(key, args);
    }

    public static Reply Range(WorkingKey key, byte[][] args)
    {
        var (start, count) = Between(Integer(args[2]), Integer(args[3]), key.List.Count);
        return Names(key.List.Slice(start, count));
    }

    public static Reply Trim(WorkingKey key, byte[][] args)
    {
        var (start, count) = Between(Integer(args[2]), Integer(args[3]), key.List.Count);
        key.List.RemoveRange(start + count, key.List.Count - start - count);
        key.List.RemoveRange(0, start);
        key.Touch();
        return Reply.Ok;
    }

    public static Reply Remove(WorkingKey key, byte[][] args)
    {
        var count = Integer(args[2]);
        var found = Places(key.List, args[3], count < 0, int.MaxValue).Take(Limit(count)).ToArray();
        if (count >= 0) Array.Reverse(found);
        foreach (var index in found) key.List.RemoveAt(index);
        return Reply.Integer(found.Length);
    }

    public static Reply Position(WorkingKey key, byte[][] args)
    {
        var (rank, count, depth) = (1L, (long?)null, 0L);
        for (var i = 3; i < args.Length; i += 2)
        {
            if (i + 1 == args.Length) throw SyntaxError();
            if (Is(args[i], "RANK")) rank = Integer(args[i + 1]);
            else if (Is(args[i], "COUNT")) count = AtLeast(0, args[i + 1], "ERR COUNT can't be negative");
            else if (Is(args[i], "MAXLEN")) depth = AtLeast(0, args[i + 1], "ERR MAXLEN can't be negative");
            else throw SyntaxError();
            if (rank == 0)
                return Reply.Error("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
                    + "or use negative to start from the end of the list");
        }
        // Redis 7.0 overflows on this rank, and then neither skips nor counts matches.
        if (rank == long.MinValue) (rank, count) = (-1, count is null ? null : 0);
        var found = Places(key.List, args[2], rank < 0, Limit(depth)).Skip(Limit(rank) - 1).Select(index => Reply.Integer(index));
        return count is { } most ? Reply.Array(found.Take(Limit(most))) : found.FirstOrDefault(Reply.Null);
    }

    // Zero means no limit, and the sign is a direction.
    private static int Limit(long count) => count == 0 ? int.MaxValue : int.CreateSaturating(Int128.Abs(count));

    private static IEnumerable<int> Places(Collection list, byte[] element, bool fromEnd, int depth)
    {
        for (var i = 0; i < Math.Min(depth, list.Count); i++)
        {
            var index = fromEnd ? list.Count - 1 - i : i;
            if (list.HasAt(index, element)) yield return index;
        }
    }

    private static int? IndexIn(Collection list, byte[] text)
    {
        var index = Integer(text);
        if (index < 0) index += list.Count;
        return index >= 0 && index < list.Count ? (int)index : null;
    }

    private static bool IsRight(byte[] side) => (OneOf(side, "LEFT", "RIGHT") ?? throw SyntaxError()) == "RIGHT";

    private static Reply Push(Collection list, byte[][] args, bool atEnd)
    {
        foreach (var element in args.AsSpan(2)) list.Insert(atEnd ? list.Count : 0, new(element));
        return Reply.Integer(list.Count);
    }

    private static Reply Pop(WorkingKey key, byte[][] args, bool fromEnd)
    {
        if (args.Length > 3) throw ArityError(NameOf(args));
        if (args.Length == 2) return key.List.Pop(1, fromEnd) is [var one] ? Name(one) : Reply.Null;
        var count = AtLeast(0, args[2], NotPositive);
        return key.Exists ? Names(key.List.Pop(count, fromEnd)) : Reply.NullArray;
    }

    private static Reply MoveOne(WorkingKey key, WorkingKey target, bool fromEnd, bool toEnd)
    {
        if (key.List.Pop(1, fromEnd) is not [var entry]) return Reply.Null;
        target.List.Insert(toEnd ? target.List.Count : 0, entry);
        return Name(entry);
    }
}
