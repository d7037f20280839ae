using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>Turns a command's encoded reply into the value that <c>redis.call</c> returns.</summary>
internal static class CallReply
{
    private const int ElementSteps = 8;

    public static LuaTable Field(LuaSandbox lua, string name, LuaValue value)
    {
        var table = lua.NewTable();
        table[name] = value;
        return table;
    }

    /// <summary>Takes one value from the start of the bytes.</summary>
    public static LuaValue Read(LuaSandbox lua, ref ReadOnlySpan<byte> bytes)
    {
        lua.Spend(ElementSteps);
        var (type, end) = ((char)bytes[0], bytes.IndexOf((byte)'\r'));
        var line = bytes[1..end];
        bytes = bytes[(end + 2)..];
        return type switch
        {
            '+' => Field(lua, "ok", lua.NewString(line)),
            '-' => Field(lua, "err", lua.NewString(line)),
            ':' => (double)Operands.Integer(line),
            ',' => Field(lua, "double", Floats.ParseLoosely(line, out _) ?? double.NaN),
            '_' => default(LuaValue),
            _ when line[0] == '-' => false,
            '$' or '=' => ReadString(lua, type, (int)Operands.Integer(line), ref bytes),
            _ => ReadTable(lua, type, (int)Operands.Integer(line), ref bytes),
        };
    }

    private static LuaValue ReadString(LuaSandbox lua, char type, int length, ref ReadOnlySpan<byte> bytes)
    {
        var text = bytes[..length];
        bytes = bytes[(length + 2)..];
        if (type == '$') return lua.NewString(text);
        var verbatim = Field(lua, "string", lua.NewString(text[4..]));
        verbatim["format"] = lua.NewString(text[..3]);
        return Field(lua, "verbatim_string", verbatim);
    }

    private static LuaTable ReadTable(LuaSandbox lua, char type, int count, ref ReadOnlySpan<byte> bytes)
    {
        var table = lua.NewTable();
        for (var i = 1; i <= count; i++)
        {
            var key = type == '*' ? i : Read(lua, ref bytes);
            table[key] = type == '~' ? true : Read(lua, ref bytes);
        }
        return type == '*' ? table : Field(lua, type == '%' ? "map" : "set", table);
    }
}
