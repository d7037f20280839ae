namespace OrleansKv.DataTypes;

/// <summary>What the values of a bucket are whose writes the store merges by itself.</summary>
[GenerateSerializer, Alias("kv.DataType")]
public enum DataType
{
    /// <summary>A whole number that goes up and down.</summary>
    Counter,

    /// <summary>A value of any kind, as JSON: the last write wins.</summary>
    Register,

    /// <summary>Texts, each there once: of an add and a remove that did not know of each other, the add wins.</summary>
    Set,

    /// <summary>Fields with names, each a counter, a register, a set or a map.</summary>
    Map,
}
