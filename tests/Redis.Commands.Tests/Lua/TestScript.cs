using System.Text;
using OrleansKv.Infra;
using OrleansKv.Redis.Commands.Lua;
using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Lua;

internal static class TestScript
{
    /// <summary>Defines <c>show(...)</c>, which prints values exactly. It sorts entries, and omits an ambiguous length.</summary>
    public const string Show = """
        local function one(v, depth)
          if type(v) == 'number' then return v ~= v and 'nan' or string.format('%.17g', v) end
          if type(v) == 'string' then return '"' .. v .. '"' end
          if type(v) == 'boolean' then return tostring(v) end
          if type(v) ~= 'table' or depth > 5 then return type(v) end
          local parts, length = {}, #v
          assert((length == 0 or rawget(v, length) ~= nil) and rawget(v, length + 1) == nil)
          for key, value in pairs(v) do
            parts[#parts + 1] = one(key, depth + 1) .. '=' .. one(value, depth + 1)
            if type(key) == 'number' and key > 1 and key % 1 == 0 and rawget(v, key - 1) == nil then length = '?' end
          end
          table.sort(parts)
          return '{' .. table.concat(parts, ',') .. '}#' .. length
        end
        local function show(...)
          local parts = {}
          for i = 1, select('#', ...) do parts[i] = one(select(i, ...), 0) end
          return table.concat(parts, ' ')
        end

        """;

    private static readonly LuaTable Globals =
        LuaGlobals.With(LuaGlobals.Function("host", static call => ((Func<LuaValue>)call.Lua.Host!)()));

    public static LuaSandbox Sandbox(LuaLimits? limits = null, Func<LuaValue>? host = null, CancellationToken cancellation = default) =>
        new(Globals, limits ?? LuaLimits.Default, static () => 0.25, host) { Cancellation = cancellation };

    public static LuaChunk Compile(string source) => LuaCompiler.Compile(Encoding.Latin1.GetBytes(source));

    public static string Run(string source, params LuaValue[] arguments) => Sandbox().Evaluate(source, arguments);

    public static string Evaluate(this LuaSandbox lua, string source, params LuaValue[] arguments)
    {
        var table = lua.NewTable();
        for (var i = 0; i < arguments.Length; i++) table[i + 1] = arguments[i];
        lua.SetGlobal("ARGV", table);
        return lua.Run(Compile(source)).ToString();
    }

    /// <summary>The scripts of a file, one on each line.</summary>
    public static string[] Lines(string file) =>
    [
        .. File.ReadLines(Path.Combine(RepositoryFiles.Root, "tests", "Redis.Commands.Tests", "Lua", file))
            .Where(static line => line is not ("" or ['-', '-', ' ', ..])),
    ];
}
