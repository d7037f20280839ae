using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Commands.Lua.LuaGlobals;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

/// <summary>Section 5.5 of the Lua 5.1 manual, and four functions left from Lua 5.0. The tables charge for each access.</summary>
internal static class TableLibrary
{
    public static LuaTable Table { get; } = LuaTable.Library(
        Function("getn", static call => call.Table(1).Length),
        Function("setn", static call => throw (call[1].Table is null ? call.Expected(1, "table") : call.Error("'setn' is obsolete"))),
        Function("maxn", static call => call.Table(1).Pairs().Aggregate(0.0, static (most, pair) => Math.Max(most, pair.Key.Number))),
        Function("foreach", static call => FirstAnswer(call, call.Table(1).Pairs())),
        Function("foreachi", static call => FirstAnswer(call, Elements(call.Table(1)))),
        Function("concat", Join), Function("insert", Insert), Function("remove", Remove), Function("sort", Sort));

    private static IEnumerable<(LuaValue, LuaValue)> Elements(LuaTable list)
    {
        for (int index = 1, length = list.Length; index <= length; index++) yield return (index, list[index]);
    }

    private static LuaValue FirstAnswer(LuaCall call, IEnumerable<(LuaValue, LuaValue)> entries)
    {
        var visitor = call.Function(2);
        foreach (var (key, value) in entries)
        {
            if (call.Lua.Call(visitor, key, value) is { IsNil: false } answer) return answer;
        }
        return call.Return();
    }

    private static LuaValue Join(LuaCall call)
    {
        var (separator, list, output) = (call.String(2, ""), call.Table(1), new LuaBuffer(call.Lua));
        long first = call.Int(3, 1), last = call.Int(4, list.Length);
        for (var index = first; index <= last; index++)
        {
            var text = call.Lua.ToText(list[index])
                ?? throw call.Error($"invalid value ({list[index].TypeName}) at index {index} in table for 'concat'");
            if (index > first) output.Append(separator);
            output.Append(text);
        }
        return output.Finish();
    }

    private static LuaValue Insert(LuaCall call)
    {
        var list = call.Table(1);
        if (call.Count is not (2 or 3)) throw call.Error("wrong number of arguments to 'insert'");
        var free = list.Length + 1;
        var position = call.Count == 3 ? call.Int(2) : free;
        MoveGap(list, from: Math.Max(free, position), to: position, filling: call[call.Count]);
        return call.Return();
    }

    private static LuaValue Remove(LuaCall call)
    {
        var list = call.Table(1);
        var length = list.Length;
        var position = call.Int(2, length);
        if (position < 1 || position > length) return call.Return();
        call.Push(list[position]);
        MoveGap(list, from: position, to: length, filling: default);
        return call.Return();
    }

    /// <summary>Moves an unused place through the list, and fills it. Each element that it passes moves one place the other way.</summary>
    private static void MoveGap(LuaTable list, int from, int to, LuaValue filling)
    {
        var direction = from < to ? 1 : -1;
        for (var gap = from; gap != to; gap += direction) list[gap] = list[gap + direction];
        list[to] = filling;
    }

    private static LuaValue Sort(LuaCall call)
    {
        new ListSort(call.Lua, call.Table(1), call[2].IsNil ? default : call.Function(2)).Run();
        return call.Return();
    }
}
