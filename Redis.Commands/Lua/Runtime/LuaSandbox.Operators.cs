using System.Runtime.CompilerServices;
using Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Libraries;
using OrleansKv.Redis.Commands.Lua.Values;
using LuaClosure = OrleansKv.Redis.Commands.Lua.Values.LuaClosure;

namespace OrleansKv.Redis.Commands.Lua.Runtime;

// The operators and their events: sections 2.5 and 2.8 of the Lua 5.1 manual.
// An "operand" says where a value came from, so that an error can name it; see LuaChunk.Describe.
internal sealed partial class LuaSandbox
{
    private const int NoOperand = int.MaxValue;
    private const int LongestChain = 100;

    // A table that all scripts share has no meter, so its reader pays.
    private const int SharedReadSteps = 4;

    public static LuaTable? MetatableOf(LuaValue value) => value.Reference switch
    {
        LuaTable table => table.Metatable,
        string => StringLibrary.Metatable,
        _ => null,
    };

    public static LuaValue Metamethod(LuaValue value, string name) => MetatableOf(value)?[name] ?? default;

    public LuaValue Index(LuaValue target, LuaValue key, int operand = NoOperand)
    {
        if (ReferenceEquals(key.Reference, AssignmentRepair.CopyField)) return target;
        return target.Table is { Metatable: null } plain ? Read(plain, key) : IndexByEvent(target, key, operand);
    }

    /// <summary>Equality without metamethods.</summary>
    public bool AreSame(LuaValue left, LuaValue right)
    {
        if (left.String is { } one && right.String is { } other) Spend(ComparisonSteps(one, other));
        return left.Is(right);
    }

    public bool IsLess(LuaValue left, LuaValue right, bool orEqual = false)
    {
        if (left.IsNumber && right.IsNumber) return orEqual ? left.Number <= right.Number : left.Number < right.Number;
        if (left.String is not { } one || right.String is not { } other) return IsLessByEvent(left, right, orEqual);
        Spend(1 + ComparisonSteps(one, other));
        return one.AsSpan().SequenceCompareTo(other) < (orEqual ? 1 : 0);
    }

    private static int ComparisonSteps(string one, string other) => Math.Min(one.Length, other.Length) / LuaMeter.BytesInStep;

    private bool AreEqual(LuaValue left, LuaValue right) =>
        left.Table is null ? AreSame(left, right) : left.Reference == right.Reference || AskBoth("__eq", left, right) == true;

    private bool IsLessByEvent(LuaValue left, LuaValue right, bool orEqual)
    {
        var answer = orEqual ? AskBoth("__le", left, right) ?? !AskBoth("__lt", right, left) : AskBoth("__lt", left, right);
        return answer ?? throw Error(left.Type == right.Type
            ? $"attempt to compare two {left.TypeName} values"
            : $"attempt to compare {left.TypeName} with {right.TypeName}");
    }

    /// <summary>Null unless both values are tables with the same handler.</summary>
    private bool? AskBoth(string name, LuaValue left, LuaValue right) =>
        right.Table is not null && Metamethod(left, name) is { IsNil: false } handler && AreSame(handler, Metamethod(right, name))
            ? Call(handler, left, right).IsTrue
            : null;

    /// <summary>Null if neither value has a handler.</summary>
    private LuaValue? AskEither(string name, LuaValue left, LuaValue right)
    {
        var handler = Metamethod(left, name) is { IsNil: false } preferred ? preferred : Metamethod(right, name);
        return handler.IsNil ? default(LuaValue?) : Call(handler, left, right);
    }

    private void Assign(LuaValue target, LuaValue key, LuaValue value, int operand)
    {
        if (target.Table is { Metatable: null } plain && plain.WriteError(key) is null) plain[key] = value;
        else AssignByEvent(target, key, value, operand);
    }

    private void AssignByEvent(LuaValue target, LuaValue key, LuaValue value, int operand)
    {
        var (owner, handler, _) = Locate(target, key, operand, isWrite: true);
        if (handler.IsNil) owner.Table![key] = value;
        else Call(handler, owner, key, value);
    }

    private LuaValue IndexByEvent(LuaValue target, LuaValue key, int operand)
    {
        var (owner, handler, value) = Locate(target, key, operand, isWrite: false);
        return handler.IsNil ? value : Call(handler, owner, key);
    }

    /// <summary>Finds who is responsible for a key: the first table that has it, has a function for it, or delegates to nobody.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private (LuaValue Owner, LuaValue Handler, LuaValue Value) Locate(LuaValue owner, LuaValue key, int operand, bool isWrite)
    {
        for (var links = 1; links <= LongestChain; links++)
        {
            if (!isWrite && owner.String is not null)
            {
                // The metatable of strings never changes.
                Spend(SharedReadSteps);
                owner = StringLibrary.Table;
                continue;
            }
            var table = owner.Table ?? throw TypeError("index", owner, links == 1 ? operand : NoOperand);
            var value = isWrite ? default : Read(table, key);
            var next = isWrite ? DelegateOfWrite(table, key) : value.IsNil ? Metamethod(owner, "__index") : default;
            if (next.Reference is null or LuaClosure or LuaNative) return (owner, next, value);
            owner = next;
        }
        throw Error(isWrite ? "loop in settable" : "loop in gettable");
    }

    private LuaValue Read(LuaTable table, LuaValue key)
    {
        if (table.IsReadOnly) Spend(SharedReadSteps);
        return table[key];
    }

    private LuaValue DelegateOfWrite(LuaTable table, LuaValue key)
    {
        if (table.WriteError(key) is { } refusal) throw Error(refusal);
        return Metamethod(table, "__newindex") is { IsNil: false } next && table[key].IsNil ? next : default;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private double Compute(OpCode operation, double left, double right) => operation switch
    {
        OpCode.Add => left + right,
        OpCode.Sub => left - right,
        OpCode.Mul => left * right,
        OpCode.Div => left / right,
        OpCode.Mod => left - Math.Floor(left / right) * right,
        OpCode.Pow => Power(left, right),
        _ => -left,
    };

    private double Power(double number, double exponent)
    {
        Spend(4);
        return Math.Pow(number, exponent);
    }

    /// <summary>For operands that are not both numbers.</summary>
    private LuaValue Arithmetic(Instruction op, LuaValue left, LuaValue right)
    {
        var first = ToNumber(left);
        if (first is not null && ToNumber(right) is { } second) return Compute(op.OpCode, first.Value, second);
        var (culprit, operand) = first is null ? (left, op.B) : (right, op.C);
        return AskEither(EventOf(op.OpCode), left, right) ?? throw TypeError("perform arithmetic on", culprit, operand);
    }

    private static string EventOf(OpCode operation) => operation switch
    {
        OpCode.Add => "__add",
        OpCode.Sub => "__sub",
        OpCode.Mul => "__mul",
        OpCode.Div => "__div",
        OpCode.Mod => "__mod",
        OpCode.Pow => "__pow",
        _ => "__unm",
    };

    /// <summary>
    /// The operator is right associative. Texts are joined only when a handler or the result needs them, so each is copied once.
    /// Partial results stay in the slots, where their memory counts.
    /// </summary>
    private LuaValue Concatenate(int firstSlot, int lastSlot)
    {
        for (var slot = lastSlot - 1; slot >= firstSlot; slot--)
        {
            var left = Current.Stack[slot];
            if (left.IsText && Current.Stack[slot + 1].IsText) continue;
            var right = Current.Stack[slot + 1] = Join(slot + 1, lastSlot);
            var culprit = left.IsText ? slot + 1 : slot;
            var result = AskEither("__concat", left, right)
                ?? throw TypeError("concatenate", Current.Stack[culprit], culprit - Current.Frame.Base);
            Current.Stack[lastSlot = slot] = result;
        }
        return Join(firstSlot, lastSlot);
    }

    /// <summary>Several slots must all hold text. A single one keeps its type.</summary>
    private LuaValue Join(int firstSlot, int lastSlot)
    {
        var parts = Current.Stack.AsSpan(firstSlot..(lastSlot + 1));
        if (parts is [var only]) return only;
        var length = 0L;
        foreach (ref var part in parts)
        {
            part = ToText(part);
            length += part.String!.Length;
        }
        Spend(2 * parts.Length);
        Allocate(MemoryCount.OfString(length));
        return string.Create((int)length, parts, static (output, texts) =>
        {
            foreach (var text in texts)
            {
                text.String!.CopyTo(output);
                output = output[text.String.Length..];
            }
        });
    }

    private LuaError TypeError(string action, LuaValue value, int operand)
    {
        var variable = operand == NoOperand ? null : Current.ChunkOf(Current.Frame)?.Describe(Current.Frame.Pc, operand, Meter);
        return Error(variable is var (kind, name)
            ? $"attempt to {action} {kind} '{name}' (a {value.TypeName} value)"
            : $"attempt to {action} a {value.TypeName} value");
    }
}
