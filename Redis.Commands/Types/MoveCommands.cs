using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>Commands that give a whole value another name or database. Its expiry and media type go along.</summary>
internal static class MoveCommands
{
    private static readonly Reply SameKey = Reply.Error("ERR source and destination objects are the same");

    public static Reply Rename(WorkingKey key, byte[][] args)
    {
        if (!key.Exists) return GenericCommands.NoSuchKey;
        if (key.Peer(args[2]) is var target && target != key) MoveTo(key, target);
        return Reply.Ok;
    }

    public static Reply RenameNx(WorkingKey key, byte[][] args) =>
        key.Exists ? MoveIfFree(key, key.Peer(args[2])) : GenericCommands.NoSuchKey;

    public static Reply Move(WorkingKey key, byte[][] args) =>
        key.Peer(args[1], DatabaseOf(key, args[2])) is var target && target == key ? SameKey : MoveIfFree(key, target);

    public static Reply Copy(WorkingKey key, byte[][] args)
    {
        var (database, replaces) = (key.Database, false);
        for (var i = 3; i < args.Length; i++)
        {
            if (Is(args[i], "REPLACE")) replaces = true;
            else if (Is(args[i], "DB") && i + 1 < args.Length) database = DatabaseOf(key, args[++i]);
            else throw SyntaxError();
        }
        var target = key.Peer(args[2], database);
        if (target == key) return SameKey;
        if (!key.Exists || (target.Exists && !replaces)) return Reply.Integer(0);
        target.CopyFrom(key);
        return Reply.Integer(1);
    }

    private static Reply MoveIfFree(WorkingKey key, WorkingKey target)
    {
        if (!key.Exists || target.Exists) return Reply.Integer(0);
        MoveTo(key, target);
        return Reply.Integer(1);
    }

    private static void MoveTo(WorkingKey key, WorkingKey target)
    {
        target.CopyFrom(key);
        key.Delete();
    }

    private static int DatabaseOf(WorkingKey key, byte[] text) => Integer(text) switch
    {
        < int.MinValue or > int.MaxValue =>
            throw new CommandException($"ERR value is out of range, value must between {int.MinValue} and {int.MaxValue}"),
        >= 0 and var index when index < key.Owner!.Databases => (int)index,
        _ => throw new CommandException("ERR DB index is out of range"),
    };
}
