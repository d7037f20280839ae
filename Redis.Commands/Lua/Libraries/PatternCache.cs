using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

/// <summary>Keeps short patterns, so a loop parses them once. Each run has its own cache, so its steps depend on no other run.</summary>
internal sealed class PatternCache(LuaMeter meter) : LuaObject
{
    private const int Capacity = 32;
    private const int LongestSource = 256;

    private readonly Dictionary<(string Source, bool AllowsAnchor), LuaPattern> _patterns = [];

    public LuaPattern Get(string source, bool allowsAnchor)
    {
        if (source.Length > LongestSource) return new(meter, source, allowsAnchor);
        meter.Spend(2 + source.Length / 8);
        if (_patterns.TryGetValue((source, allowsAnchor), out var pattern)) return pattern;
        if (_patterns.Count == Capacity) _patterns.Clear();
        return _patterns[(source, allowsAnchor)] = new(meter, source, allowsAnchor);
    }

    public override void AddTo(MemoryCount count)
    {
        foreach (var pattern in _patterns.Values) count.Add(pattern);
    }
}
