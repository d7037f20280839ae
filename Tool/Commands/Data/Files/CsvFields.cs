using System.Globalization;
using System.Text.RegularExpressions;
using CsvHelper.Configuration;

namespace OrleansKv.Silo.Data.Files;

/// <summary>The columns of a CSV file that an export writes, and how text stands in them.</summary>
internal static partial class CsvFields
{
    public const string Bucket = "bucket";
    public const string Key = "key";
    public const string Value = "value";
    public const string Base64 = "base64";
    public const string ContentType = "contentType";
    public const string Expires = "expires";

    /// <summary>Which of a key's siblings the row has, from 1; empty where there is one value.</summary>
    public const string Sibling = "sibling";

    private const char Mark = '\'';

    /// <summary>
    /// The mark inside a cell. The invisible word joiner tells it from an apostrophe of the text, also in exports that have no such marks.
    /// </summary>
    private const string InnerMark = "'\u2060";

    /// <summary>Where a new cell starts in a spreadsheet that does not split at commas. It ignores our quotation marks.</summary>
    private const string Break = @"([;|\t\r\n])";

    /// <summary>All columns, in their order.</summary>
    public static readonly string[] All = [Bucket, Key, Value, Base64, ContentType, Expires, Sibling];

    /// <summary>How files are read and written.</summary>
    public static CsvConfiguration Configuration(string separator) => new(CultureInfo.InvariantCulture)
    {
        Delimiter = separator,
        ShouldQuote = static cell => ConfigurationFunctions.ShouldQuote(cell) || cell.Field.AsSpan().ContainsAny(";|\t"),
    };

    /// <summary>
    /// Text of a cell that a spreadsheet takes for text too: what it would run as a formula gets an apostrophe in front. Numbers stay as
    /// they are.
    /// </summary>
    public static string ToCell(string text) => IsNumber(text) ? text : ToFirstCell(text);

    /// <summary>The same for a row's first cell. With another separator the whole row is in it, so a number is marked too.</summary>
    public static string ToFirstCell(string text) =>
        InnerFormula().Replace(IsFormula(text.AsSpan().TrimStart(Mark)) ? Mark + text : text, "$1" + InnerMark);

    /// <summary>The text of a cell: the reverse of <see cref="ToCell"/>.</summary>
    public static string FromCell(string cell) =>
        InnerMarked().Replace(cell.StartsWith(Mark) && IsFormula(cell.AsSpan().TrimStart(Mark)) ? cell[1..] : cell, "$1");

    [GeneratedRegex(Break + "(?=[ \"]*[-=+@]|" + InnerMark + ")")]
    private static partial Regex InnerFormula();

    [GeneratedRegex(Break + InnerMark)]
    private static partial Regex InnerMarked();

    private static bool IsFormula(ReadOnlySpan<char> text) => text is ['=' or '+' or '-' or '@' or '\t' or '\r', ..];

    private static bool IsNumber(string text) =>
        double.TryParse(
            text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture,
            out _);
}
