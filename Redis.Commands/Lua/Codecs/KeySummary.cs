using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Codecs;

/// <summary>What an encoder must know of a table's keys to choose between an array and a map.</summary>
/// <param name="Count">The number of keys.</param>
/// <param name="Slots">The length of an array with a place for each key. Infinite if a key is no index.</param>
internal readonly record struct KeySummary(int Count, double Slots)
{
    public static KeySummary Of(LuaTable table) => table.Pairs().Aggregate(
        default(KeySummary), static (keys, pair) => new(keys.Count + 1, Math.Max(keys.Slots, SlotsFor(pair.Key.Number))));

    private static double SlotsFor(double key) => key is >= 1 and <= int.MaxValue && double.IsInteger(key) ? key : double.PositiveInfinity;
}
