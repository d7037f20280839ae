using System.Collections.Concurrent;
using System.Text;
using Lua;
using OrleansKv.Redis.Commands.Lua.Runtime;

namespace OrleansKv.Redis.Commands.Lua.Compiler;

/// <summary>Compiles source text with LuaCSharp. It never loads bytecode.</summary>
internal static class LuaCompiler
{
    public const string ScriptName = "@user_script";
    public const int CacheBytes = 16 << 20;

    private const int LongestName = 64;

    private static readonly ConcurrentDictionary<string, LuaChunk> Cache = new();
    private static long _cachedBytes;

    /// <summary>
    /// A chain of conditions takes the square of its length to compile. This estimates that work without parsing, so a run can pay first.
    /// </summary>
    public static long StepsOfJumps(ReadOnlySpan<byte> script)
    {
        long jumps = Math.Min(script.Count("or"u8) + script.Count("and"u8) + script.Count("elseif"u8), LuaDialect.MaxWords / 2);
        return jumps * jumps / 8;
    }

    /// <summary>Throws <see cref="LuaError"/> if the script is wrong or too large.</summary>
    public static LuaChunk Compile(ReadOnlySpan<byte> script)
    {
        LuaDialect.CheckLength(script.Length, ScriptName);
        var source = Encoding.Latin1.GetString(script);
        if (Cache.TryGetValue(source, out var chunk)) return chunk;
        chunk = Compile(source, ScriptName, null);
        var bytes = chunk.Bytes + MemoryCount.OfString(source.Length);
        lock (Cache)
        {
            // The scripts that are in use come back at once.
            if ((_cachedBytes += bytes) > CacheBytes)
            {
                Cache.Clear();
                _cachedBytes = bytes;
            }
            return Cache[source] = chunk;
        }
    }

    public static LuaChunk Compile(string source, string name, LuaMeter? meter)
    {
        name = name[..Math.Min(name.Length, LongestName)];
        var translated = LuaDialect.Translate(source, name, meter);
        using var state = LuaState.Create();
        try
        {
            return new(state.Load(translated.AsSpan(), "=script").Proto, name);
        }
        catch (LuaCompileException error)
        {
            throw new LuaError(LuaChunk.Position(name, error.Position.Line) + LuaDialect.Reword(error.MainMessage, error.NearToken));
        }
    }
}
