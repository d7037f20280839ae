using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Runtime;

namespace OrleansKv.Redis.Commands.Lua.Values;

/// <summary>Something with an identity, whose memory counts while a script can reach it.</summary>
internal abstract class LuaObject
{
    /// <summary>About the size of an object without its arrays.</summary>
    public const int Bytes = 64;

    /// <summary>Stands for the address, and is the same in each run. It is positive unless all scripts share the object.</summary>
    public int Id { get; set; }

    /// <summary>The last <see cref="MemoryCount"/> that reached it.</summary>
    public int LastCount { get; set; }

    /// <summary>Adds its arrays, and what it refers to.</summary>
    public abstract void AddTo(MemoryCount count);
}

/// <summary>A function written in C#.</summary>
/// <param name="body">Returns its one result, or that of <see cref="LuaCall.Return"/>.</param>
/// <param name="captured">The values that the body keeps alive.</param>
internal sealed class LuaNative(Func<LuaCall, LuaValue> body, params LuaValue[] captured) : LuaObject
{
    public const int DelegateBytes = 192;

    public Func<LuaCall, LuaValue> Body => body;

    public override void AddTo(MemoryCount count)
    {
        count.Bytes += DelegateBytes;
        count.AddAll(captured);
    }
}

/// <summary>A function written in Lua.</summary>
internal sealed class LuaClosure(LuaChunk chunk, LuaUpvalue[] upvalues) : LuaObject
{
    public LuaChunk Chunk => chunk;

    public LuaUpvalue[] Upvalues => upvalues;

    public override void AddTo(MemoryCount count)
    {
        count.AddOnce(chunk, chunk.Bytes);
        count.Bytes += 8 * upvalues.Length;
        foreach (var upvalue in upvalues) count.Add(upvalue);
    }
}

/// <summary>A variable that closures share. It lies on a thread's stack until its scope ends.</summary>
internal sealed class LuaUpvalue(LuaThread? thread, int slot) : LuaObject
{
    private LuaThread? _thread = thread;
    private LuaValue _closed;

    public int Slot => slot;

    public ref LuaValue Value => ref _thread is null ? ref _closed : ref _thread.Stack[slot];

    public void Close() => (_closed, _thread) = (Value, null);

    public override void AddTo(MemoryCount count) => count.Add(_thread ?? _closed);
}
