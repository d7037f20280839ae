using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Runtime;

internal sealed partial class LuaSandbox
{
    private const int MaxFrames = 20_000;
    private const int MaxNesting = 200;

    // An exception takes microseconds for each frame of C# that it unwinds.
    private const int UnwindSteps = 1000;

    // Calls from C# to Lua in progress. Calls from Lua to Lua take no stack of the process.
    private int _nesting;

    /// <summary>Returns the first result.</summary>
    public LuaValue Call(params ReadOnlySpan<LuaValue> functionAndArguments)
    {
        var slot = Current.Top = Current.FreeSlot;

        // The function may overwrite its arguments while C# still holds them. The first copy keeps their memory counted.
        Current.Push(functionAndArguments);
        Current.Push(Current.Stack.AsSpan(slot..Current.Top));
        CallAt(slot + functionAndArguments.Length, 1);
        Current.Top = slot;
        return Current.Stack[slot + functionAndArguments.Length];
    }

    /// <summary>Pushes all results, or the error.</summary>
    public bool TryCall(params ReadOnlySpan<LuaValue> functionAndArguments)
    {
        var (slot, frame, nesting, held) = (Current.Top, Current.Frame, _nesting, Meter.Held);
        Current.Push(functionAndArguments);
        try
        {
            CallAt(slot, LuaFrame.AllResults);
            return true;
        }
        catch (LuaError error) when (!error.IsLimit)
        {
            Unwind(slot, nesting);
            (Current.Frame, Meter.Held) = (frame, held);
            Current.Push(error.Value);
            return false;
        }
    }

    /// <summary>Pushes what the coroutine yields or returns, or its error.</summary>
    public bool TryResume(LuaThread thread, ReadOnlySpan<LuaValue> arguments)
    {
        var (resumer, nesting, held, first) = (Current, _nesting, Meter.Held, thread.Top);
        (Current, resumer.Status, thread.Status) = (thread, LuaStatus.Normal, LuaStatus.Running);
        try
        {
            Nest();
            thread.Nesting = _nesting;
            thread.Push(arguments);
            if (thread.Frame.Depth == 0) Begin(0, LuaFrame.AllResults);
            else thread.Leave(first);
            Execute(0);
            first = thread.Frame.Base;
            resumer.Push(thread.Stack.AsSpan(first..thread.Top));
            thread.Top = first;
            return true;
        }
        catch (LuaError error) when (!error.IsLimit)
        {
            Unwind(0, nesting);
            thread.Frame = new(null);
            resumer.Push(error.Value);
            return false;
        }
        finally
        {
            if (thread.Status == LuaStatus.Running) thread.Status = LuaStatus.Dead;
            (Current, resumer.Status, _nesting, Meter.Held) = (resumer, LuaStatus.Running, nesting, held);
        }
    }

    /// <summary>Stops the coroutine once the current native function returns. That function's arguments go to the resumer.</summary>
    public void Yield() => Current.Status =
        _nesting == Current.Nesting ? LuaStatus.Suspended : throw Error("attempt to yield across metamethod/C-call boundary");

    private void Nest()
    {
        if (++_nesting >= MaxNesting) throw Error("C stack overflow");
        Descend(0);
        Meter.Held = (Meter.Held.Bytes, false);
    }

    private void Unwind(int slot, int nesting)
    {
        Spend(UnwindSteps * (1L + 2 * (_nesting - nesting) + _deepest));
        Current.CloseUpvalues(slot);
        (Current.Top, _nesting, _deepest) = (slot, nesting, 0);
    }

    private void CallAt(int slot, int wantedResults)
    {
        var (depth, held) = (Current.Frame.Depth, Meter.Held);
        Nest();
        Begin(slot, wantedResults);
        Execute(depth);
        (_nesting, Meter.Held) = (_nesting - 1, held);
    }

    /// <summary>Runs a native function, or makes the frame of a Lua function. The arguments reach to the top of the stack.</summary>
    private void Begin(int slot, int wantedResults)
    {
        var thread = Current;
        Spend(6);
        if (thread.Frame.Depth >= MaxFrames) throw Error("stack overflow");
        var function = FunctionAt(slot);
        if (function is LuaClosure { Chunk: var chunk })
        {
            // Variable arguments stay where they are, below the registers.
            var firstRegister = chunk.IsVariadic ? thread.Top : slot + 1;
            thread.Reserve(firstRegister + chunk.Registers);
            thread.Move(slot + 1, thread.Top - slot - 1, firstRegister, chunk.Parameters);
            thread.Enter(slot, firstRegister, wantedResults);
            return;
        }
        var (end, held) = (thread.Top, Meter.Held);
        thread.Enter(slot, slot + 1, wantedResults);
        Meter.Held = (held.Bytes, true);
        var result = ((LuaNative)function).Body(new(this, slot, end - slot - 1));
        if (result.Reference != LuaValue.Pushed.Reference)
        {
            thread.Top = end;
            thread.Push(result);
        }
        Meter.Held = held;
        if (thread.Status == LuaStatus.Running) thread.Leave(end);
    }

    private void BeginTailCall(int slot)
    {
        var (thread, frame) = (Current, Current.Frame);
        if (FunctionAt(slot) is LuaNative)
        {
            // The caller's frame stays, for the position of errors. Its next instruction returns the results.
            Begin(slot, LuaFrame.AllResults);
            return;
        }
        var tailCalls = frame.TailCalls + 1;
        thread.CloseUpvalues(frame.Base);
        thread.Move(slot, thread.Top - slot, frame.Function, LuaFrame.AllResults);
        thread.Frame = frame.Caller!;
        Begin(frame.Function, frame.WantedResults);
        thread.Frame.TailCalls = tailCalls;
    }

    /// <summary>Inserts the metamethod <c>__call</c> before a value that is no function.</summary>
    private object FunctionAt(int slot)
    {
        var (thread, target) = (Current, Current.Stack[slot]);
        if (target.Reference is LuaClosure or LuaNative) return target.Reference;
        var handler = Metamethod(target, "__call");
        if (handler.Type != LuaType.Function) throw TypeError("call", target, slot - thread.Frame.Base);
        Spend(thread.Top - slot);
        thread.Reserve(thread.Top + 1);
        Array.Copy(thread.Stack, slot, thread.Stack, slot + 1, thread.Top++ - slot);
        return (thread.Stack[slot] = handler).Reference!;
    }
}
