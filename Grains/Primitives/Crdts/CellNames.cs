using System.Globalization;

namespace OrleansKv.Primitives.Crdts;

/// <summary>
/// Names of cells: the small objects that a value of a data type consists of. Those of the bucket <c>B</c> are in the bucket
/// <c>$data:B</c>, which no client can name. The key of a cell is that of its value, a NUL, and its path: <c>mtags</c>, NUL,
/// <c>sblue</c> is the element "blue" of the set in the field "tags". A NUL is in no part of a path, nor in the keys of such values, so
/// that the cells of a value stand together in the order of names.
/// </summary>
internal static class CellNames
{
    /// <summary>The most bytes of a path, as UTF-8: what is left of the longest name that every store takes.</summary>
    public const int MaxPathBytes = 900;

    /// <summary>Stands between the parts of a name.</summary>
    public const char End = '\0';

    /// <summary>Begins the path into a field of a map, whose name follows.</summary>
    public const char Field = 'm';

    private const string BucketPrefix = "$data:";
    private const char Counter = 'c';
    private const char Register = 'r';
    private const char Element = 's';

    /// <summary>What the name of a share has behind that of its counter's first cell: two hexadecimal digits.</summary>
    private const int ShareLength = 2;

    /// <summary>The bucket with the cells of a bucket's values.</summary>
    public static string BucketOf(string bucket) => BucketPrefix + bucket;

    /// <summary>True for a bucket with cells.</summary>
    public static bool IsBucket(ReadOnlySpan<char> bucket) => bucket.StartsWith(BucketPrefix, StringComparison.Ordinal);

    /// <summary>The bucket whose values have their cells in this one; any other bucket itself.</summary>
    public static string OwnerOf(string bucket) => IsBucket(bucket) ? bucket[BucketPrefix.Length..] : bucket;

    /// <inheritdoc cref="OwnerOf(string)"/>
    public static ReadOnlySpan<char> OwnerOf(ReadOnlySpan<char> bucket) => IsBucket(bucket) ? bucket[BucketPrefix.Length..] : bucket;

    /// <summary>The key of the value that a cell belongs to.</summary>
    public static ReadOnlySpan<char> ValueOf(ReadOnlySpan<char> cell) => cell.IndexOf(End) is >= 0 and var end ? cell[..end] : cell;

    /// <summary>What the names of all cells of a value begin with.</summary>
    public static string PrefixOf(string key) => key + End;

    /// <summary>Stands behind all cells of a value, and before those of all later ones.</summary>
    public static string EndOf(string key) => key + (char)(End + 1);

    /// <summary>The last part of the path of a counter's or a register's cell, or of a set's element.</summary>
    public static string LastPart(DataType type, string element = "") => type switch
    {
        DataType.Counter => $"{Counter}",
        DataType.Register => $"{Register}",
        DataType.Set => Element + element,
        _ => throw new ArgumentOutOfRangeException(nameof(type), type, "A map has no cell of its own."),
    };

    /// <summary>What the paths of a field's cells of one type begin with.</summary>
    public static string StemOf(string field, DataType type) => type == DataType.Map ? field + Field : field + LastPart(type);

    /// <summary>The same for all types but one.</summary>
    public static IEnumerable<string> PrefixesExcept(string field, DataType type) =>
        Enum.GetValues<DataType>().Where(other => other != type).Select(other => StemOf(field, other));

    /// <summary>The type of value that a cell belongs to; null for a name that is none of a cell.</summary>
    public static DataType? TypeOf(ReadOnlySpan<char> cell)
    {
        var last = cell[(cell.LastIndexOf(End) + 1)..];
        return last.Length == cell.Length || last.IsEmpty ? null : last[0] switch
        {
            Counter when last.Length is 1 or 1 + ShareLength => DataType.Counter,
            Register when last.Length == 1 => DataType.Register,
            Element => DataType.Set,
            _ => null,
        };
    }

    /// <summary>True for a cell of which the write counts that was made last, so that one replica should put them in order.</summary>
    public static bool IsOrdered(ObjectKey cell) => IsBucket(cell.Bucket) && TypeOf(cell.Key) == DataType.Register;

    /// <summary>True for a share of a counter.</summary>
    public static bool IsShare(ReadOnlySpan<char> cell) => TypeOf(cell) == DataType.Counter && cell.Length - cell.LastIndexOf(End) > 2;

    /// <summary>The share of a counter that takes an operation, by the operation's id.</summary>
    public static ObjectKey ShareOf(ObjectKey first, ulong id) =>
        first with { Key = first.Key + ((byte)id).ToString("x2", CultureInfo.InvariantCulture) };

    /// <summary>The first cell of the counter that a share belongs to.</summary>
    public static ObjectKey FirstOf(ObjectKey share) => share with { Key = share.Key[..^ShareLength] };
}
