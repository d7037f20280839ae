using OrleansKv.Redis.Commands.Lua.Codecs;
using OrleansKv.Redis.Commands.Lua.Libraries;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua;

/// <summary>All that a script can reach.</summary>
internal static class LuaGlobals
{
    /// <summary>Lua's libraries and the host's. Make it once: all runs can share it.</summary>
    public static LuaTable With(params ReadOnlySpan<(string Name, LuaValue Value)> hostMembers)
    {
        var globals = LuaTable.Library(
        [
            .. BaseLibrary.Members, .. hostMembers,
            ("string", StringLibrary.Table), ("table", TableLibrary.Table), ("math", MathLibrary.Table), ("bit", BitLibrary.Table),
            ("coroutine", CoroutineLibrary.Table), ("cjson", JsonLibrary.Table), ("cmsgpack", MessagePackLibrary.Table),
            ("struct", StructLibrary.Table),
        ]);
        globals.Metatable = LuaTable.Library(Function("__index", static call => throw call.Error(call[2].Text is { } name
            ? $"Script attempted to access nonexistent global variable '{Excerpt(name)}'"
            : "Second argument to luaProtectedTableError must be a string or number")));
        return globals;
    }

    public static (string, LuaValue) Function(string name, Func<LuaCall, LuaValue> body) => (name, new LuaNative(body));

    /// <summary>Bounds a script's text that goes into a message.</summary>
    public static string Excerpt(string text) => text[..Math.Min(text.Length, 1024)];
}
