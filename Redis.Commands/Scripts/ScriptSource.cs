using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using OrleansKv.Redis.Commands.Lua;
using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>A script's text: its name, its <c>#!lua</c> line and its code. Bad text throws <see cref="CommandException"/>.</summary>
internal static class ScriptSource
{
    public const int MaxBytes = 256 * 1024;

    /// <summary>What a run pays for its text. It pays even if the compiler has that cached, so that results do not vary.</summary>
    public const int StepsPerByte = 4;

    [SuppressMessage("Security", "CA5350", Justification = "Redis clients name scripts by SHA-1.")]
    public static string Sha1Of(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA1.HashData(bytes));

    /// <summary>Null for a script without that line.</summary>
    public static string[]? FlagsOf(ReadOnlySpan<byte> source)
    {
        if (!source.StartsWith("#!"u8)) return null;
        var end = Operands.CString(source).IndexOf((byte)'\n');
        if (end < 0) throw new CommandException("ERR Invalid script shebang");
        var words = Encoding.Latin1.GetString(source[..end]).Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries);
        if (words[0] != "#!lua") throw new CommandException($"ERR Unexpected engine in script shebang: {words[0]}");
        return [.. words.Skip(1).SelectMany(Listed).Select(Known)];

        static string[] Listed(string option) => option.Split('=', 2) switch
        {
            ["flags", var flags] => flags == "" ? [] : flags.Split(','),
            _ => throw new CommandException($"ERR Unknown lua shebang option: {option}"),
        };

        static string Known(string flag) => flag is "no-writes" or "allow-oom" or "allow-stale" or "no-cluster" or "allow-cross-slot-keys"
            ? flag
            : throw new CommandException($"ERR Unexpected flag in script shebang: {flag}");
    }

    public static LuaChunk Compile(ReadOnlySpan<byte> source)
    {
        try
        {
            return LuaCompiler.Compile(FlagsOf(source) is null ? source : source[source.IndexOf((byte)'\n')..]);
        }
        catch (LuaError error)
        {
            throw new CommandException($"ERR Error compiling script (new function): {error.Message}") { IsLimit = error.IsLimit };
        }
    }
}
