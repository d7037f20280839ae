using OrleansKv.Redis.Commands.Lua.Runtime;

namespace OrleansKv.Redis.Commands.Lua.Values;

internal enum LuaType { Nil, Boolean, Number, String, Table, Function, Thread, UserData }

/// <summary>A value of Lua 5.1. The default is nil. Each character of a string stands for one byte.</summary>
internal readonly struct LuaValue
{
    public const int Bytes = 16;

    private static readonly object NumberTag = new(), TrueTag = new(), FalseTag = new();
    private static readonly string[] TypeNames = ["nil", "boolean", "number", "string", "table", "function", "thread", "userdata"];

    private LuaValue(object? reference, double number = 0) => (Reference, Number) = (reference, number);

    /// <summary><c>cjson.null</c>, the only userdata.</summary>
    public static LuaValue Null { get; } = new(new object());

    /// <summary>What a native function returns if it has pushed its results. Scripts never see it.</summary>
    public static LuaValue Pushed { get; } = new(new object());

    public object? Reference { get; }

    public double Number { get; }

    public bool IsNil => Reference is null;

    public bool IsTrue => Reference is not null && Reference != FalseTag;

    public bool IsNumber => Reference == NumberTag;

    /// <summary>Whether Lua takes it where it wants a string.</summary>
    public bool IsText => IsNumber || Reference is string;

    public string? String => Reference as string;

    public string? Text => IsNumber ? LuaNumbers.Format(Number) : String;

    public LuaTable? Table => Reference as LuaTable;

    public string TypeName => TypeNames[(int)Type];

    public LuaType Type => Reference switch
    {
        null => LuaType.Nil,
        _ when IsNumber => LuaType.Number,
        string => LuaType.String,
        LuaTable => LuaType.Table,
        LuaClosure or LuaNative => LuaType.Function,
        LuaThread => LuaType.Thread,
        _ => Reference == TrueTag || Reference == FalseTag ? LuaType.Boolean : LuaType.UserData,
    };

    public static implicit operator LuaValue(bool value) => new(value ? TrueTag : FalseTag);

    public static implicit operator LuaValue(double value) => new(NumberTag, value);

    public static implicit operator LuaValue(string? value) => new(value);

    public static implicit operator LuaValue(LuaObject? value) => new(value);

    /// <summary>Equality without metamethods.</summary>
    public bool Is(LuaValue other) => Reference == other.Reference ? Number == other.Number : String is { } text && text == other.String;

    public override string ToString() => Text ?? Type switch
    {
        LuaType.Nil => "nil",
        LuaType.Boolean => IsTrue ? "true" : "false",
        LuaType.UserData => "userdata: (nil)",
        _ => $"{TypeName}: 0x{((LuaObject)Reference!).Id:x8}",
    };
}
