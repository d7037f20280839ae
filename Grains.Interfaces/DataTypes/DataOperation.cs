namespace OrleansKv.DataTypes;

/// <summary>What to do with a value, or with a field of a map. Made by the methods that are named after what it does.</summary>
/// <param name="Type">The type of value that it is for; the other members are those of this type.</param>
/// <param name="Amount">What a counter rises by; below 0 it falls.</param>
/// <param name="Json">What a register is to hold, as JSON.</param>
/// <param name="Add">What to put into a set. A text that is to be removed by the same operation is put in after that.</param>
/// <param name="Remove">What to take out of a set, or the names of a map's fields that are to go, with all that is in them.</param>
/// <param name="Fields">What to do with fields of a map, each named once. A field that is also to be removed changes its type: after
/// the operation, only what it holds of other types is removed.</param>
[GenerateSerializer, Immutable, Alias("kv.DataOperation")]
public sealed record DataOperation(
    [property: Id(0)] DataType Type,
    [property: Id(1)] long Amount,
    [property: Id(2)] string? Json,
    [property: Id(3)] ImmutableArray<string> Add,
    [property: Id(4)] ImmutableArray<string> Remove,
    [property: Id(5)] ImmutableArray<FieldOperation> Fields)
{
    /// <summary>Adds to a counter.</summary>
    public static DataOperation Increment(long amount) => new(DataType.Counter, amount, null, [], [], []);

    /// <summary>Gives a register a value, as JSON.</summary>
    public static DataOperation Assign(string json) => new(DataType.Register, 0, json, [], [], []);

    /// <summary>Puts texts into a set and takes others out.</summary>
    public static DataOperation ChangeSet(ImmutableArray<string> add, ImmutableArray<string> remove) =>
        new(DataType.Set, 0, null, add, remove, []);

    /// <summary>Changes fields of a map and removes others.</summary>
    public static DataOperation ChangeMap(ImmutableArray<FieldOperation> fields, ImmutableArray<string> remove) =>
        new(DataType.Map, 0, null, [], remove, fields);
}

/// <summary>What to do with a field of a map. One that is not there is made.</summary>
/// <param name="Name">The field's name.</param>
/// <param name="Operation">What to do; its type is that of the field.</param>
[GenerateSerializer, Immutable, Alias("kv.FieldOperation")]
public sealed record FieldOperation(
    [property: Id(0)] string Name,
    [property: Id(1)] DataOperation Operation);
