using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

/// <summary>
/// A stable merge sort. It sorts the indexes first, and moves the values last. So the values stay in the list, where their memory counts,
/// and a comparer that fails or contradicts itself loses none of them. Without a comparer, it uses the operator &lt;.
/// </summary>
internal readonly struct ListSort(LuaSandbox lua, LuaTable list, LuaValue comparer)
{
    public void Run()
    {
        var length = list.Length;
        lua.Allocate(24 + 2L * length * sizeof(int));
        Span<int> both = new int[2 * length];
        Span<int> order = both[..length], merged = both[length..];
        for (var i = 0; i < length; i++) order[i] = i + 1;
        for (var run = 1; run < length; run *= 2)
        {
            lua.Spend(length);
            for (var start = 0; start < length; start += 2 * run)
            {
                var (middle, end) = (Math.Min(start + run, length), Math.Min(start + 2 * run, length));
                Merge(order[start..middle], order[middle..end], merged[start..end]);
            }
            merged.CopyTo(order);
        }
        Arrange(order);
    }

    private void Merge(ReadOnlySpan<int> early, ReadOnlySpan<int> late, Span<int> output)
    {
        var (fromEarly, fromLate) = (0, 0);
        foreach (ref var index in output)
        {
            var takesLate = fromEarly == early.Length || (fromLate < late.Length && Precedes(late[fromLate], early[fromEarly]));
            index = takesLate ? late[fromLate++] : early[fromEarly++];
        }
    }

    private bool Precedes(int one, int other) =>
        comparer.IsNil ? lua.IsLess(list[one], list[other]) : lua.Call(comparer, list[one], list[other]).IsTrue;

    /// <summary>Rotates each cycle of the permutation. A place that has its value becomes its own source.</summary>
    private void Arrange(Span<int> sources)
    {
        for (var start = 1; start <= sources.Length; start++)
        {
            if (sources[start - 1] == start) continue;
            var (place, displaced) = (start, list[start]);
            do
            {
                var source = sources[place - 1];
                list[place] = source == start ? displaced : list[source];
                sources[place - 1] = place;
                place = source;
            }
            while (place != start);
        }
    }
}
