using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Commands.Lua.LuaGlobals;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

internal static class MathLibrary
{
    public static LuaTable Table { get; } = LuaTable.Library(
        ("pi", Math.PI), ("huge", double.PositiveInfinity),
        Unary("abs", Math.Abs), Unary("ceil", Math.Ceiling), Unary("floor", Math.Floor), Unary("sqrt", Math.Sqrt),
        Unary("exp", Math.Exp), Unary("log", Math.Log), Unary("log10", Math.Log10),
        Unary("sin", Math.Sin), Unary("cos", Math.Cos), Unary("tan", Math.Tan),
        Unary("asin", Math.Asin), Unary("acos", Math.Acos), Unary("atan", Math.Atan),
        Unary("sinh", Math.Sinh), Unary("cosh", Math.Cosh), Unary("tanh", Math.Tanh),
        Unary("deg", static angle => angle / (Math.PI / 180)), Unary("rad", static angle => angle * (Math.PI / 180)),
        Function("atan2", static call => Math.Atan2(call.Number(1), call.Number(2))),
        Function("pow", static call => Math.Pow(call.Number(1), call.Number(2))),
        Function("ldexp", static call => Math.ScaleB(call.Number(1), call.Int(2))),
        Function("frexp", static call => call.Return(Math.ScaleB(call.Number(1), -Exponent(call.Number(1))), Exponent(call.Number(1)))),
        Function("min", static call => Extreme(call, -1)), Function("max", static call => Extreme(call, 1)),
        Function("fmod", Remainder), Function("mod", Remainder), Function("modf", Split),
        Function("random", Draw), Function("randomseed", Seed));

    private static (string, LuaValue) Unary(string name, Func<double, double> compute) => Function(name, call => compute(call.Number(1)));

    private static int Exponent(double number) => number == 0 || !double.IsFinite(number) ? 0 : Math.ILogB(number) + 1;

    private static LuaValue Extreme(LuaCall call, int sign)
    {
        var best = call.Number(1);
        for (var i = 2; i <= call.Count; i++)
        {
            if (call.Number(i) is var number && sign * number > sign * best) best = number;
        }
        return best;
    }

    private static LuaValue Remainder(LuaCall call)
    {
        var (dividend, divisor) = (call.Number(1), call.Number(2));

        // C's fmod works bit by bit.
        call.Lua.Spend(Math.Abs(Exponent(dividend) - Exponent(divisor)));
        return dividend % divisor;
    }

    private static LuaValue Split(LuaCall call)
    {
        var number = call.Number(1);
        return call.Return(Math.Truncate(number), Math.CopySign(double.IsInfinity(number) ? 0 : number - Math.Truncate(number), number));
    }

    private static LuaValue Draw(LuaCall call)
    {
        var fraction = call.Lua.Random();
        if (call.Count == 0) return fraction;
        if (call.Count > 2) throw call.Error("wrong number of arguments");
        double least = call.Count == 1 ? 1 : call.Int(1), most = call.Int(call.Count);
        return least > most ? throw call.BadArgument(call.Count, "interval is empty") : Math.Floor(fraction * (most - least + 1)) + least;
    }

    /// <summary>After a seed, the numbers are those of POSIX's lrand48, as in Redis.</summary>
    private static LuaValue Seed(LuaCall call)
    {
        var state = (ulong)call.Int(1) << 16 | 0x330E;
        call.Lua.Random = () => ((state = state * 0x5DEECE66D + 11) >> 17 & int.MaxValue) % int.MaxValue / (double)int.MaxValue;
        return call.Return();
    }
}
