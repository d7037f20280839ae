using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua;

/// <summary>An error of a script.</summary>
internal sealed class LuaError(LuaValue value) : Exception
{
    public LuaValue Value => value;

    public override string Message => value.ToString();

    /// <summary>The name of the chunk that raised it, if the script did not catch it.</summary>
    public string Chunk { get; set; } = LuaCompiler.ScriptName;

    public int Line { get; set; }

    /// <summary>Whether Redis' Lua would have gone on. The script cannot catch such an error, and more effort does not help.</summary>
    public bool IsLimit { get; init; }
}

/// <summary>A script has exceeded a limit. It cannot catch this.</summary>
internal sealed class LuaLimitException(string message) : Exception(message);
