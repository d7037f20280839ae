using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Commands.Lua.LuaGlobals;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

internal static class CoroutineLibrary
{
    private static readonly string[] StatusNames = ["suspended", "running", "normal", "dead"];

    public static LuaTable Table { get; } = LuaTable.Library(
        Function("create", static call => Create(call)),
        Function("running", static call => call.Lua.IsInCoroutine ? call.Lua.Current : null),
        Function("status", static call => StatusNames[(int)Coroutine(call).Status]),
        Function("resume", Resume),
        Function("wrap", Wrap),
        Function("yield", Yield));

    private static LuaThread Coroutine(LuaCall call) => call[1].Reference as LuaThread ?? throw call.BadArgument(1, "coroutine expected");

    private static LuaThread Create(LuaCall call)
    {
        var thread = call.Lua.Meter.Add(new LuaThread(call.Lua.Meter), 2 * LuaObject.Bytes);
        thread.Push(call[1].Reference as LuaClosure ?? throw call.BadArgument(1, "Lua function expected"));
        return thread;
    }

    private static LuaValue Resume(LuaCall call)
    {
        call.Push(true);
        if (!TryResume(call, Coroutine(call), call.From(2))) call.Results[0] = false;
        return call.Return();
    }

    private static LuaValue Wrap(LuaCall creation)
    {
        var thread = Create(creation);
        return creation.Lua.NewFunction(Continue, thread);

        LuaValue Continue(LuaCall call) => TryResume(call, thread, call.From(1))
            ? call.Return()
            : throw (call.Results[0].Text is { } text ? call.Error(text) : new(call.Results[0]));
    }

    private static bool TryResume(LuaCall call, LuaThread thread, ReadOnlySpan<LuaValue> arguments)
    {
        if (thread.Status == LuaStatus.Suspended) return call.Lua.TryResume(thread, arguments);
        call.Push(call.Lua.NewString($"cannot resume {StatusNames[(int)thread.Status]} coroutine"));
        return false;
    }

    private static LuaValue Yield(LuaCall call)
    {
        call.Lua.Yield();
        return call.Return();
    }
}
