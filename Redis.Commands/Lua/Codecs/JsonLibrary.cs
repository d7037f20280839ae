using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Codecs;

/// <summary>The settings of <c>cjson</c>. They last for one run.</summary>
internal sealed class JsonSettings
{
    public int EncodeDepth = 1000, DecodeDepth = 1000, Precision = 14, SparseRatio = 2, SparseSafe = 10;

    // Each is "on" or "off". EncodesInvalidNumbers may also be "null".
    public string ConvertsSparse = "off", EncodesInvalidNumbers = "off", DecodesInvalidNumbers = "on", KeepsBuffer = "on";
}

/// <summary><c>cjson</c>.</summary>
internal static class JsonLibrary
{
    private static readonly (string Name, Func<LuaCall, JsonSettings, LuaValue> Body)[] Functions =
    [
        ("encode", static (call, settings) => new JsonEncoder(WithOne(call), settings).Encode(call[1])),
        ("decode", static (call, settings) => new JsonDecoder(WithOne(call), settings, call.String(1)).Decode()),
        ("encode_max_depth", static (call, settings) => Integer(AtMost(call, 1), 1, ref settings.EncodeDepth, 1)),
        ("decode_max_depth", static (call, settings) => Integer(AtMost(call, 1), 1, ref settings.DecodeDepth, 1)),
        ("encode_number_precision", static (call, settings) => Integer(AtMost(call, 1), 1, ref settings.Precision, 1, 14)),
        ("encode_keep_buffer", static (call, settings) => Switch(AtMost(call, 1), ref settings.KeepsBuffer)),
        ("encode_invalid_numbers", static (call, settings) => Switch(AtMost(call, 1), ref settings.EncodesInvalidNumbers, "null")),
        ("decode_invalid_numbers", static (call, settings) => Switch(AtMost(call, 1), ref settings.DecodesInvalidNumbers)),
        ("encode_sparse_array", static (call, settings) => call.Return(
            Switch(AtMost(call, 3), ref settings.ConvertsSparse),
            Integer(call, 2, ref settings.SparseRatio, 0),
            Integer(call, 3, ref settings.SparseSafe, 0))),
    ];

    public static LuaTable Table { get; } = LuaTable.Library(
    [
        .. Functions.Select(static each => LuaGlobals.Function(each.Name, call => each.Body(call, call.Lua.Json))),
        LuaGlobals.Function("new", New), ("null", LuaValue.Null), ("_NAME", "cjson"), ("_VERSION", "2.1.0"),
    ]);

    private static LuaValue New(LuaCall creation)
    {
        var (module, settings) = (creation.Lua.NewTable(), new JsonSettings());
        foreach (var (name, value) in Table.Pairs()) module[name] = value;
        foreach (var (name, body) in Functions) module[name] = creation.Lua.NewFunction(call => body(call, settings));
        return module;
    }

    private static LuaCall WithOne(LuaCall call) => call.Count == 1 ? call : throw call.BadArgument(1, "expected 1 argument");

    private static LuaCall AtMost(LuaCall call, int count) =>
        call.Count <= count ? call : throw call.BadArgument(count + 1, "found too many arguments");

    private static LuaValue Integer(LuaCall call, int index, ref int setting, int least, int most = int.MaxValue)
    {
        var value = call.Int(index, setting);
        if (value < least || value > most) throw call.BadArgument(1, $"expected integer between {least} and {most}");
        return setting = value;
    }

    private static LuaValue Switch(LuaCall call, ref string setting, string? third = null)
    {
        var value = call[1].Type != LuaType.Boolean ? call.String(1, setting) : call[1].IsTrue ? "on" : "off";
        if (value is not ("on" or "off") && value != third) throw call.BadArgument(1, $"invalid option '{LuaGlobals.Excerpt(value)}'");
        setting = value;
        return value == third ? value : value == "on";
    }
}
