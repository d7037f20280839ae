using Lua;
using Lua.CodeAnalysis;
using Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Runtime;
using LuaValue = OrleansKv.Redis.Commands.Lua.Values.LuaValue;

namespace OrleansKv.Redis.Commands.Lua.Compiler;

/// <summary>A compiled function. It never changes, so runs share it.</summary>
internal sealed class LuaChunk
{
    private const int MaxRegisters = 250;

    private readonly int[] _lines;
    private readonly LocalVariable[] _locals;

    public LuaChunk(Prototype compiled, string name)
    {
        // LuaCSharp does not check this, and emits wrong code.
        if (compiled.MaxStackSize >= MaxRegisters)
            throw new LuaError($"{Position(name, Math.Max(compiled.LineDefined, 1))}function or expression too complex");
        (Name, Registers, Parameters, IsVariadic) = (name, compiled.MaxStackSize, compiled.ParameterCount, compiled.HasVariableArguments);
        (Code, Upvalues) = (compiled.Code.ToArray(), compiled.UpValues.ToArray());
        (_lines, _locals) = (compiled.LineInfo.ToArray(), compiled.LocalVariables.ToArray());
        Children = Array.ConvertAll(compiled.ChildPrototypes.ToArray(), child => new LuaChunk(child, name));
        Constants = Array.ConvertAll(compiled.Constants.ToArray(), static constant => constant.Type switch
        {
            LuaValueType.Boolean => constant.ToBoolean(),
            LuaValueType.Number => constant.Read<double>(),
            LuaValueType.String => LuaDialect.Constant(constant.Read<string>()),
            _ => default(LuaValue),
        });
        var texts = Constants.Select(static constant => constant.String ?? "").Append(name)
            .Concat(_locals.Select(static local => local.Name)).Concat(Upvalues.Select(static upvalue => upvalue.Name));
        Bytes = 256 + 8L * Code.Length + Children.Sum(static child => child.Bytes)
            + texts.Sum(static text => LuaValue.Bytes + MemoryCount.OfString(text.Length));
    }

    public string Name { get; }

    public int Registers { get; }

    public int Parameters { get; }

    public bool IsVariadic { get; }

    public Instruction[] Code { get; }

    public LuaValue[] Constants { get; }

    public UpValueDesc[] Upvalues { get; }

    public LuaChunk[] Children { get; }

    public long Bytes { get; }

    /// <summary>The start of an error message.</summary>
    public static string Position(string name, int line)
    {
        if (name is ['@' or '=', ..]) return $"{name[1..Math.Min(name.Length, 60)]}:{line}: ";
        var start = name[..Math.Min(name.Length, 43)].Split('\n', '\r')[0];
        return $"[string \"{start}{(start.Length < name.Length ? "..." : "")}\"]:{line}: ";
    }

    public int LineAt(int pc) => _lines[Math.Max(pc, 0)];

    public (string Kind, string Name)? DescribeCallee(int pc, LuaMeter meter) =>
        Code[pc].OpCode is OpCode.Call or OpCode.TailCall or OpCode.TForCall ? Describe(pc, Code[pc].A, meter) : null;

    /// <summary>The variable that a register holds at an instruction. A negative operand is the complement of an upvalue's index.</summary>
    public (string Kind, string Name)? Describe(int pc, int operand, LuaMeter meter)
    {
        meter.Spend(pc + 2 * _locals.Length);
        if (Variable(pc, operand) is { } variable) return variable;
        if (operand >= MaxRegisters || Code[pc].OpCode == OpCode.TForCall) return null;

        // The register is a temporary, so the expression that filled it ends shortly before.
        var end = pc;
        while (end > 0 && !Fills(Code[end - 1], operand)) end--;

        // Where the branches of an "and" or an "or" meet, the value may come from either.
        return end == 0 || IsJumpTarget(end) ? null : NameOfRead(end - 1);
    }

    private static bool Fills(Instruction op, int register) =>
        Instruction.TestAMode(op.OpCode) && (uint)(register - op.A) <= (op.OpCode == OpCode.LoadNil ? op.B : 0);

    private bool IsJumpTarget(int pc) => Enumerable.Range(0, pc).Any(i => Code[i].OpCode == OpCode.Jmp && i + 1 + Code[i].SBx == pc);

    private (string Kind, string Name)? Variable(int pc, int operand)
    {
        if (operand < 0) return ("upvalue", Upvalues[~operand].Name);
        var active = _locals.Where(local => local.StartPc <= pc && pc < local.EndPc);
        return active.ElementAtOrDefault(operand).Name is { } name ? ("local", name) : null;
    }

    /// <summary>Only two kinds of expression have a name: a variable, and a member of a table.</summary>
    private (string Kind, string Name)? NameOfRead(int pc)
    {
        var op = Code[pc];
        var isMember = op.OpCode is OpCode.GetTable or OpCode.GetTabUp or OpCode.Self;
        if (!isMember && op.OpCode is not (OpCode.Move or OpCode.GetUpVal)) return null;
        var source = Variable(pc, op.OpCode is OpCode.GetUpVal or OpCode.GetTabUp ? ~op.B : op.B);
        var key = isMember && op.C >= Instruction.BitRK ? Constants[op.C - Instruction.BitRK].String : null;
        if (!isMember || key == AssignmentRepair.CopyField) return source;
        return (op.OpCode == OpCode.Self ? "method" : source is ("upvalue", "_ENV") ? "global" : "field", key ?? "?");
    }
}
