using System.Runtime.CompilerServices;
using Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Values;
using LuaClosure = OrleansKv.Redis.Commands.Lua.Values.LuaClosure;

namespace OrleansKv.Redis.Commands.Lua.Runtime;

// LuaCSharp's own loop follows Lua 5.2, has no read-only tables, and cannot bound the work or the memory of a single instruction.
internal sealed partial class LuaSandbox
{
    /// <summary>Runs until the thread is back at the given depth, or yields.</summary>
    private void Execute(int depth)
    {
        var thread = Current;
        while (thread.Frame.Depth > depth && thread.Status == LuaStatus.Running) ExecuteFrame(thread, thread.Frame);
    }

    /// <summary>Runs until the function calls or returns.</summary>
    // Code that is not optimized keeps its dead variables alive, and with them memory that no count sees.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void ExecuteFrame(LuaThread thread, LuaFrame frame)
    {
        var closure = (LuaClosure)thread.Stack[frame.Function].Reference!;
        var (code, constants, first) = (closure.Chunk.Code, closure.Chunk.Constants, frame.Base);
        while (true)
        {
            Meter.Spend(1);
            var (op, stack) = (code[++frame.Pc], thread.Stack);
            var (a, b, c) = (first + op.A, op.B, op.C);
            LuaValue result;
            switch (op.OpCode)
            {
                case OpCode.Move:
                    result = stack[first + b];
                    break;
                case OpCode.LoadK:
                    result = constants[op.Bx];
                    break;
                case OpCode.LoadBool:
                    result = b != 0;
                    frame.Pc += c;
                    break;
                case OpCode.LoadNil:
                    thread.Move(a, 0, a, b + 1);
                    continue;
                case OpCode.GetUpVal:
                    result = closure.Upvalues[b].Value;
                    break;
                case OpCode.SetUpVal:
                    closure.Upvalues[b].Value = stack[a];
                    continue;
                case OpCode.GetTabUp:
                    result = Index(closure.Upvalues[b].Value, Operand(c), ~b);
                    break;
                case OpCode.GetTable:
                    result = Index(stack[first + b], Operand(c), b);
                    break;
                case OpCode.Self:
                    result = Index(stack[a + 1] = stack[first + b], Operand(c), b);
                    break;
                case OpCode.SetTabUp:
                    Assign(closure.Upvalues[op.A].Value, Operand(b), Operand(c), ~op.A);
                    continue;
                case OpCode.SetTable:
                    Assign(stack[a], Operand(b), Operand(c), op.A);
                    continue;
                case OpCode.NewTable:
                    result = NewTable(b, c);
                    break;
                case OpCode.SetList:
                    var batch = c == 0 ? code[++frame.Pc].Ax : c;
                    SetList(a, b == 0 ? thread.Top - a - 1 : b, (batch - 1) * Instruction.ListItemsPerFlush);
                    continue;
                case OpCode.Add or OpCode.Sub or OpCode.Mul or OpCode.Div or OpCode.Mod or OpCode.Pow or OpCode.Unm:
                    var (left, right) = (Operand(b), Operand(op.OpCode == OpCode.Unm ? b : c));
                    result = left.IsNumber && right.IsNumber ? Compute(op.OpCode, left.Number, right.Number) : Arithmetic(op, left, right);
                    break;
                case OpCode.Not:
                    result = !stack[first + b].IsTrue;
                    break;
                case OpCode.Len:
                    result = stack[first + b];
                    result = result.String?.Length ?? result.Table?.Length ?? throw TypeError("get length of", result, b);
                    break;
                case OpCode.Concat:
                    result = Concatenate(first + b, first + c);
                    break;
                case OpCode.Jmp:
                    if (op.A != 0) thread.CloseUpvalues(a - 1);
                    frame.Pc += op.SBx;
                    continue;
                case OpCode.Eq:
                    if (AreEqual(Operand(b), Operand(c)) != (op.A != 0)) frame.Pc++;
                    continue;
                case OpCode.Lt or OpCode.Le:
                    if (IsLess(Operand(b), Operand(c), orEqual: op.OpCode == OpCode.Le) != (op.A != 0)) frame.Pc++;
                    continue;
                case OpCode.Test or OpCode.TestSet:
                    result = stack[op.OpCode == OpCode.Test ? a : first + b];
                    if (result.IsTrue == (c != 0)) break;
                    frame.Pc++;
                    continue;
                case OpCode.Call or OpCode.TailCall:
                    if (b != 0) thread.Top = a + b;
                    if (op.OpCode == OpCode.Call) Begin(a, c - 1);
                    else BeginTailCall(a);
                    return;
                case OpCode.Return:
                    if (b != 0) thread.Top = a + b - 1;
                    thread.CloseUpvalues(first);
                    thread.Leave(a);
                    return;
                case OpCode.ForPrep:
                    PrepareLoop(stack.AsSpan(a, 3));
                    frame.Pc += op.SBx;
                    continue;
                case OpCode.ForLoop:
                    var (next, limit) = (stack[a].Number + stack[a + 2].Number, stack[a + 1].Number);
                    if (!(stack[a + 2].Number > 0 ? next <= limit : next >= limit)) continue;
                    result = stack[a + 3] = next;
                    frame.Pc += op.SBx;
                    break;
                case OpCode.TForCall:
                    thread.Move(a, 3, a + 3, 3);
                    Begin(a + 3, c);
                    return;
                case OpCode.TForLoop:
                    result = stack[a + 1];
                    if (!result.IsNil) frame.Pc += op.SBx;
                    break;
                case OpCode.Closure:
                    result = NewClosure(closure.Chunk.Children[op.Bx], closure);
                    break;
                case OpCode.VarArg:
                    var extra = frame.Function + 1 + closure.Chunk.Parameters;
                    thread.Move(extra, Math.Max(first - extra, 0), a, b - 1);
                    continue;
                default:
                    throw Error("unknown instruction");
            }

            // A metamethod may have moved the stack.
            thread.Stack[a] = result;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        LuaValue Operand(int index) => index >= Instruction.BitRK ? constants[index - Instruction.BitRK] : thread.Stack[first + index];
    }

    private void SetList(int slot, int count, int offset)
    {
        var table = Current.Stack[slot].Table!;
        table.GrowArray(offset + count);
        for (var i = 1; i <= count; i++) table[offset + i] = Current.Stack[slot + i];
    }

    private void PrepareLoop(Span<LuaValue> slots)
    {
        var start = ToNumber(slots[0]) ?? throw Error("'for' initial value must be a number");
        slots[1] = ToNumber(slots[1]) ?? throw Error("'for' limit must be a number");
        slots[2] = ToNumber(slots[2]) ?? throw Error("'for' step must be a number");
        slots[0] = start - slots[2].Number;
    }

    private LuaClosure NewClosure(LuaChunk chunk, LuaClosure parent)
    {
        var upvalues = new LuaUpvalue[chunk.Upvalues.Length];
        Spend(upvalues.Length);
        for (var i = 0; i < upvalues.Length; i++)
        {
            var source = chunk.Upvalues[i];
            upvalues[i] = source.IsLocal ? Current.Capture(Current.Frame.Base + source.Index) : parent.Upvalues[source.Index];
        }
        return Meter.Add(new LuaClosure(chunk, upvalues), 8 * upvalues.Length);
    }
}
