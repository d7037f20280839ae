using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>Commands for a key of any type. They do not decode its value.</summary>
internal static class GenericCommands
{
    public static readonly Reply NoSuchKey = Reply.Error("ERR no such key");

    public static Reply Type(WorkingKey key, byte[][] args) => Reply.Simple(CollectionFormat.NameOf(key.Type));

    public static Reply Exists(WorkingKey key, byte[][] args) => Reply.Integer(args.Skip(1).Count(name => key.Peer(name).Exists));

    /// <summary>MEMORY USAGE. The size is exact, so SAMPLES is only checked.</summary>
    public static Reply Size(WorkingKey key, byte[][] args)
    {
        foreach (var option in args.Skip(3).Chunk(2))
            if (option is not [var name, var count] || !Is(name, "SAMPLES") || Integer(count) < 0) throw SyntaxError();
        return key.Exists ? Reply.Integer(key.Size) : Reply.Null;
    }

    public static Reply Delete(WorkingKey key, byte[][] args)
    {
        var count = 0;
        foreach (var name in args.AsSpan(1))
        {
            var each = key.Peer(name);
            if (each.Exists) count++;
            each.Delete();
        }
        return Reply.Integer(count);
    }

    public static Reply Expire(WorkingKey key, byte[][] args) => SetExpiry(key, args, 1000, key.Context.Now);

    public static Reply PExpire(WorkingKey key, byte[][] args) => SetExpiry(key, args, 1, key.Context.Now);

    public static Reply ExpireAt(WorkingKey key, byte[][] args) => SetExpiry(key, args, 1000, 0);

    public static Reply PExpireAt(WorkingKey key, byte[][] args) => SetExpiry(key, args, 1, 0);

    public static Reply Ttl(WorkingKey key, byte[][] args) => GetExpiry(key, 1000, key.Context.Now);

    public static Reply PTtl(WorkingKey key, byte[][] args) => GetExpiry(key, 1, key.Context.Now);

    public static Reply ExpireTime(WorkingKey key, byte[][] args) => GetExpiry(key, 1000, 0);

    public static Reply PExpireTime(WorkingKey key, byte[][] args) => GetExpiry(key, 1, 0);

    public static Reply Persist(WorkingKey key, byte[][] args)
    {
        if (key.ExpiresAt is null) return Reply.Integer(0);
        key.Expire(null);
        return Reply.Integer(1);
    }

    public static long Deadline(long time, int unit, long origin, byte[][] args) =>
        time < long.MinValue / unit || (Int128)time * unit + origin > long.MaxValue ? throw InvalidTime(args) : time * unit + origin;

    public static CommandException InvalidTime(byte[][] args) => new($"ERR invalid expire time in '{NameOf(args)}' command");

    private static Reply GetExpiry(WorkingKey key, int unit, long origin) =>
        Reply.Integer(key.ExpiresAt is { } at ? (long)(((Int128)Math.Max(at, origin) - origin + unit / 2) / unit) : key.Exists ? -1 : -2);

    private static Reply SetExpiry(WorkingKey key, byte[][] args, int unit, long origin)
    {
        bool nx = false, xx = false, gt = false, lt = false;
        foreach (var option in args.AsSpan(3))
        {
            if (Is(option, "NX")) nx = true;
            else if (Is(option, "XX")) xx = true;
            else if (Is(option, "GT")) gt = true;
            else if (Is(option, "LT")) lt = true;
            else throw new CommandException($"ERR Unsupported option {Echo(option, option.Length)}".TrimEnd('\r', '\n'));
        }
        if (nx && (xx || gt || lt)) return Reply.Error("ERR NX and XX, GT or LT options at the same time are not compatible");
        if (gt && lt) return Reply.Error("ERR GT and LT options at the same time are not compatible");
        var at = Deadline(Integer(args[2]), unit, origin, args);
        var isBarred = key.ExpiresAt is { } old ? nx || (gt && at <= old) || (lt && at >= old) : xx || gt;
        if (isBarred || !key.Exists) return Reply.Integer(0);
        key.Expire(at);
        return Reply.Integer(1);
    }
}
