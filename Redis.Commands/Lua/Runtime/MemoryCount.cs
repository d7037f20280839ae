using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Runtime;

/// <summary>Adds up the memory that a script can reach. It does not recurse, since tables may nest without bound.</summary>
internal sealed class MemoryCount(LuaMeter meter, int number)
{
    // A shorter string counts once for each reference, which is cheaper than remembering it.
    private const int LongString = 40;

    private readonly Stack<LuaObject> _waiting = [];
    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);

    public long Bytes { get; set; }

    public static long OfString(long length) => 24 + 2 * length;

    public void Add(LuaValue value)
    {
        meter.Spend(1);
        switch (value.Reference)
        {
            case string { Length: < LongString } text:
                Bytes += OfString(text.Length);
                break;
            case string text:
                AddOnce(text, OfString(text.Length));
                break;
            case LuaObject { Id: > 0 } found when found.LastCount != number:
                found.LastCount = number;
                _waiting.Push(found);
                break;
        }
    }

    public void AddAll(LuaValue[] values)
    {
        Bytes += 24 + (long)values.Length * LuaValue.Bytes;
        foreach (var value in values) Add(value);
    }

    public void AddOnce(object target, long bytes)
    {
        meter.Spend(8);
        if (_seen.Add(target)) Bytes += bytes;
    }

    public long Finish()
    {
        for (; _waiting.TryPop(out var next); Bytes += LuaObject.Bytes) next.AddTo(this);
        return Bytes;
    }
}
