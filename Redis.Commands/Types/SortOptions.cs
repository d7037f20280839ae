using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>The options of SORT and SORT_RO.</summary>
internal sealed class SortOptions
{
    public SortOptions(byte[][] args)
    {
        for (var i = 2; i < args.Length; i++)
        {
            var left = args.Length - i - 1;
            if (OneOf(args[i], "ASC", "DESC") is { } order) IsDescending = order == "DESC";
            else if (Is(args[i], "ALPHA")) IsAlpha = true;
            else if (Is(args[i], "LIMIT") && left > 1) (Offset, Count) = (Integer(args[++i]), Integer(args[++i]));
            else if (Is(args[i], "STORE") && left > 0 && Is(args[0], "SORT")) Destination = args[++i];
            else if (Is(args[i], "BY") && left > 0) KeepsOrder |= !CString(By = args[++i]).Contains((byte)'*');
            else if (Is(args[i], "GET") && left > 0) Columns.Add(args[++i]);
            else throw SyntaxError();
        }
        if (Columns.Count == 0) Columns.Add([(byte)'#']);
    }

    public bool IsDescending { get; }
    public bool IsAlpha { get; }
    public byte[]? Destination { get; }
    public byte[]? By { get; }
    public bool KeepsOrder { get; }
    public long Offset { get; }
    public long Count { get; } = -1;

    /// <summary>The pattern of each GET.</summary>
    public List<byte[]> Columns { get; } = [];

    /// <summary>The keys beside the sorted one, even if the command has bad options.</summary>
    public static (byte[]? Destination, bool HasPattern) KeysOf(byte[][] args)
    {
        (byte[]? Destination, bool HasPattern) keys = default;
        for (var i = 2; i < args.Length - 1; i++)
        {
            if (Is(args[i], "LIMIT")) i += 2;
            else if (Is(args[i], "STORE")) keys.Destination = args[++i];
            else if (Is(args[i], "BY") || Is(args[i], "GET")) keys.HasPattern |= CString(args[++i]).Contains((byte)'*');
        }
        return keys;
    }
}
