using OrleansKv.DataTypes;

namespace OrleansKv.Client;

/// <summary>
/// What the values of a bucket are that merge by themselves: <c>bucket with { Conflict = KvConflict.Merge, Type = KvDataType.Set }</c>.
/// </summary>
public static class KvDataType
{
    /// <summary>A whole number that goes up and down.</summary>
    public const DataType Counter = DataType.Counter;

    /// <summary>A value of any kind, as JSON: the last write wins.</summary>
    public const DataType Register = DataType.Register;

    /// <summary>Texts, each there once: of an add and a remove that did not know of each other, the add wins.</summary>
    public const DataType Set = DataType.Set;

    /// <summary>Fields with names, each a counter, a register, a set or a map.</summary>
    public const DataType Map = DataType.Map;
}
