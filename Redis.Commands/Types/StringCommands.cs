using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

internal static class StringCommands
{
    /// <summary>Redis' own limit. Beyond it, commands get Redis' error instead of the store's.</summary>
    public const long LongestInRedis = 512 << 20;

    public static Reply Get(WorkingKey key, byte[][] args) => key.Exists ? Reply.Bulk(key.String) : Reply.Null;

    public static Reply Length(WorkingKey key, byte[][] args) => Reply.Integer(key.String.Length);

    public static Reply MGet(WorkingKey key, byte[][] args) =>
        Reply.Array(args.Skip(1).Select(name => key.Peer(name) is { Type: KeyType.String } each ? Get(each, args) : Reply.Null));

    public static Reply Set(WorkingKey key, byte[][] args)
    {
        var (condition, gets, expiry, time) = ReadOptions(args, isSet: true);
        var expiresAt = time is not null ? Deadline(key, expiry!, time, args) : expiry is null ? null : key.ExpiresAt;
        var old = gets ? Get(key, args) : null;
        if (condition == (key.Exists ? "NX" : "XX")) return old ?? Reply.Null;
        key.Store(args[2]);
        key.Expire(expiresAt);
        return old ?? Reply.Ok;
    }

    public static Reply SetEx(WorkingKey key, byte[][] args)
    {
        var expiresAt = Deadline(key, Is(args[0], "SETEX") ? "EX" : "PX", args[2], args);
        key.Store(args[3]);
        key.Expire(expiresAt);
        return Reply.Ok;
    }

    public static Reply SetNx(WorkingKey key, byte[][] args)
    {
        if (key.Exists) return Reply.Integer(0);
        key.Store(args[^1]);
        return Reply.Integer(1);
    }

    public static Reply MSet(WorkingKey key, byte[][] args)
    {
        if (args.Length % 2 == 0) throw ArityError("mset");
        for (var i = 1; i < args.Length; i += 2) key.Peer(args[i]).Store(args[i + 1]);
        return Reply.Ok;
    }

    public static Reply MSetNx(WorkingKey key, byte[][] args)
    {
        if (args.Length % 2 == 0) throw ArityError("msetnx");
        for (var i = 1; i < args.Length; i += 2)
            if (key.Peer(args[i]).Exists) return Reply.Integer(0);
        MSet(key, args);
        return Reply.Integer(1);
    }

    public static Reply GetSet(WorkingKey key, byte[][] args)
    {
        var old = Get(key, args);
        key.Store(args[2]);
        return old;
    }

    public static Reply GetDel(WorkingKey key, byte[][] args)
    {
        var old = Get(key, args);
        key.Delete();
        return old;
    }

    public static Reply GetEx(WorkingKey key, byte[][] args)
    {
        var (_, _, expiry, time) = ReadOptions(args, isSet: false);
        var value = Get(key, args);
        if (key.Exists && time is not null) key.Expire(Deadline(key, expiry!, time, args));
        else if (expiry is not null && key.ExpiresAt is not null) key.Expire(null);
        return value;
    }

    public static Reply Append(WorkingKey key, byte[][] args)
    {
        args[2].CopyTo(key.Edit(key.String.Length, args[2].Length));
        return Length(key, args);
    }

    public static Reply SetRange(WorkingKey key, byte[][] args)
    {
        var offset = Integer(args[2]);
        if (offset < 0) return Reply.Error("ERR offset is out of range");
        var oldLength = Length(key, args);
        if (args[3].Length == 0) return oldLength;
        if (offset > LongestInRedis - args[3].Length) return Reply.Error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
        args[3].CopyTo(key.Edit(offset, args[3].Length));
        return Length(key, args);
    }

    public static Reply GetRange(WorkingKey key, byte[][] args)
    {
        var (first, last, text) = (Integer(args[2]), Integer(args[3]), key.String);
        if (first < 0 && first > last) return Reply.Bulk("");
        (first, last) = Clamp(first, last, text.Length);
        return first > last ? Reply.Bulk("") : Reply.Bulk(text[(int)first..(int)(last + 1)]);
    }

    /// <summary>Unlike in a list, a last index before the start of a string means its first byte.</summary>
    public static (long First, long Last) Clamp(long first, long last, long length) =>
        (first < 0 ? Math.Max(0, first + length) : first, Math.Min(last < 0 ? Math.Max(0, last + length) : last, length - 1));

    // An option may be repeated, but not be joined by another of its kind.
    private static (string? Condition, bool Gets, string? Expiry, byte[]? Time) ReadOptions(byte[][] args, bool isSet)
    {
        (string? Condition, bool Gets, string? Expiry, byte[]? Time) options = default;
        for (var i = isSet ? 3 : 2; i < args.Length; i++)
        {
            var word = OneOf(args[i], "NX", "XX", "GET", "EX", "PX", "EXAT", "PXAT", isSet ? "KEEPTTL" : "PERSIST");
            var isValid = word switch
            {
                null => false,
                "NX" or "XX" => isSet && (options.Condition ??= word) == word,
                "GET" => isSet,
                _ => (options.Expiry ??= word) == word,
            };
            if (!isValid) throw SyntaxError();
            options.Gets |= word == "GET";
            if (word is "EX" or "PX" or "EXAT" or "PXAT") options.Time = ++i < args.Length ? args[i] : throw SyntaxError();
        }
        return options;
    }

    private static long Deadline(WorkingKey key, string option, byte[] text, byte[][] args) => Integer(text) is > 0 and var time
        ? GenericCommands.Deadline(time, option is "EX" or "EXAT" ? 1000 : 1, option is "EX" or "PX" ? key.Context.Now : 0, args)
        : throw GenericCommands.InvalidTime(args);
}
