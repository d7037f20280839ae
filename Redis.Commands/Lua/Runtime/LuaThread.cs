using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Runtime;

/// <summary>A call in progress. Its function lies on the stack, followed by the arguments.</summary>
internal sealed class LuaFrame(LuaFrame? caller)
{
    public const int AllResults = -1;

    public LuaFrame? Caller => caller;

    /// <summary>Kept for the next call.</summary>
    public LuaFrame? Callee { get; set; }

    public int Depth { get; } = caller is null ? 0 : caller.Depth + 1;

    /// <summary>The slot of the function, where the results go.</summary>
    public int Function { get; set; }

    /// <summary>The slot of the first register.</summary>
    public int Base { get; set; }

    /// <summary>The index of the current instruction.</summary>
    public int Pc { get; set; }

    public int WantedResults { get; set; }

    public int TailCalls { get; set; }
}

internal enum LuaStatus { Suspended, Running, Normal, Dead }

/// <summary>The stack of a script, or of one of its coroutines.</summary>
internal sealed class LuaThread(LuaMeter meter) : LuaObject
{
    // Ordered by slot.
    private readonly List<LuaUpvalue> _open = [];
    private LuaValue[] _stack = [];

    public LuaValue[] Stack => _stack;

    /// <summary>The end of a list of arguments or results.</summary>
    public int Top { get; set; }

    /// <summary>The frame of depth 0 has no function.</summary>
    public LuaFrame Frame { get; set; } = new(null);

    public LuaStatus Status { get; set; }

    /// <summary>How deep the interpreter was nested when it resumed this thread. The thread can yield only from there.</summary>
    public int Nesting { get; set; }

    /// <summary>The first slot that the current function does not use.</summary>
    public int FreeSlot => ChunkOf(Frame) is { } chunk ? Frame.Base + chunk.Registers : Top;

    /// <summary>Null for a native function.</summary>
    public LuaChunk? ChunkOf(LuaFrame? frame) => frame is { Depth: > 0 } ? (_stack[frame.Function].Reference as LuaClosure)?.Chunk : null;

    public void Reserve(int slots)
    {
        if (slots > _stack.Length) Array.Clear(Grow(slots));
    }

    public void Push(params ReadOnlySpan<LuaValue> values)
    {
        meter.Spend(values.Length);
        var old = Top + values.Length > _stack.Length ? Grow(Top + values.Length) : null;
        foreach (var value in values) _stack[Top++] = value;
        if (old is not null) Array.Clear(old);
    }

    public void Enter(int function, int firstRegister, int wantedResults)
    {
        if (Frame.Callee is null) meter.Allocate(Bytes);
        var frame = Frame = Frame.Callee ??= new(Frame);
        (frame.Function, frame.Base, frame.WantedResults, frame.Pc, frame.TailCalls) = (function, firstRegister, wantedResults, -1, 0);
    }

    /// <summary>Ends the current call. Its results reach from the given slot to the top.</summary>
    public void Leave(int firstResult)
    {
        Move(firstResult, Top - firstResult, Frame.Function, Frame.WantedResults);
        Frame = Frame.Caller!;
    }

    /// <summary>Copies a list, cuts it or fills it up with nil, and sets the top to its end.</summary>
    public void Move(int from, int count, int to, int wanted)
    {
        if (wanted == LuaFrame.AllResults) wanted = count;
        meter.Spend(wanted);
        Reserve(to + wanted);
        for (var i = 0; i < wanted; i++) _stack[to + i] = i < count ? _stack[from + i] : default;
        Top = to + wanted;
    }

    public LuaUpvalue Capture(int slot)
    {
        var index = _open.Count;
        for (; index > 0 && _open[index - 1].Slot >= slot; index--) meter.Spend(1);
        if (index == _open.Count || _open[index].Slot != slot) _open.Insert(index, meter.Add(new LuaUpvalue(this, slot)));
        return _open[index];
    }

    public void CloseUpvalues(int firstSlot)
    {
        for (; _open is [.., var last] && last.Slot >= firstSlot; _open.RemoveAt(_open.Count - 1)) last.Close();
    }

    public override void AddTo(MemoryCount count)
    {
        // What calls have left behind would stay alive.
        _stack.AsSpan(Math.Max(Top, FreeSlot)).Clear();
        Frame.Callee = null;
        count.Bytes += (Frame.Depth + 2L) * Bytes + 8L * _open.Capacity;
        count.AddAll(_stack);
        foreach (var upvalue in _open) count.Add(upvalue);
    }

    /// <summary>Returns the old stack. Clear it: calls in progress still refer to it, and would keep its values alive.</summary>
    private LuaValue[] Grow(int slots)
    {
        var (old, size) = (_stack, slots + slots / 2 + 24);
        meter.Allocate((long)size * LuaValue.Bytes);
        Array.Resize(ref _stack, size);
        return old;
    }
}
