using System.Text.Encodings.Web;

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

/// <summary>
/// Says where something is wrong with an operation, by its JSON: <c>update.tags.add[2]: a text is expected.</c> All places begin with a
/// dot, but for that of the whole operation, which is empty.
/// </summary>
internal static class OperationPlace
{
    /// <summary>The most characters of a name that are repeated.</summary>
    private const int MostOfName = 64;

    /// <summary>A problem behind its place.</summary>
    /// <param name="place">The place.</param>
    /// <param name="problem">A sentence that begins with a small letter.</param>
    public static string Explain(string place, string problem) =>
        place.Length > 0 ? $"{place[1..]}: {problem}" : $"{char.ToUpperInvariant(problem[0])}{problem[1..]}";

    /// <summary>
    /// The place of a field, in that of its map: <c>.update.tags</c>, or <c>.update["a b"]</c> where the name could be taken for something
    /// else.
    /// </summary>
    public static string OfField(string name) =>
        name.Length is > 0 and <= MostOfName && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-')
            ? $".update.{name}"
            : $".update[\"{JavaScriptEncoder.UnsafeRelaxedJsonEscaping.Encode(Short(name))}\"]";

    /// <summary>The beginning of a long name, without half a character at its end.</summary>
    public static string Short(string name) =>
        name.Length <= MostOfName ? name : $"{name[..(char.IsHighSurrogate(name[MostOfName - 1]) ? MostOfName - 1 : MostOfName)]}…";
}
