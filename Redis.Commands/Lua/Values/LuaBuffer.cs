using System.Text;
using OrleansKv.Redis.Commands.Lua.Runtime;

namespace OrleansKv.Redis.Commands.Lua.Values;

/// <summary>Builds a string, and charges for each part before it takes the memory.</summary>
internal sealed class LuaBuffer(LuaSandbox lua)
{
    private readonly StringBuilder _text = new();

    public int Length => _text.Length;

    public static ulong ReadInteger(ReadOnlySpan<char> bytes, bool isBigEndian)
    {
        var number = 0UL;
        for (var i = 0; i < bytes.Length; i++) number = number << 8 | bytes[isBigEndian ? i : ^(i + 1)];
        return number;
    }

    public static long ExtendSign(ulong number, int bytes) => bytes >= 8 ? (long)number : (long)number << -8 * bytes >> -8 * bytes;

    public LuaBuffer Append(ReadOnlySpan<char> part)
    {
        lua.Allocate(2L * part.Length);
        _text.Append(part);
        return this;
    }

    public LuaBuffer Append(char part) => Append([part]);

    public void AppendInteger(ulong number, int size, bool isBigEndian)
    {
        Span<char> bytes = stackalloc char[size];
        for (var i = 0; i < size; i++, number >>= 8) bytes[isBigEndian ? ^(i + 1) : i] = (char)(byte)number;
        Append(bytes);
    }

    public string Finish()
    {
        lua.Allocate(MemoryCount.OfString(Length));
        return _text.ToString();
    }
}
