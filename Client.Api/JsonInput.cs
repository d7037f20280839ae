using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.Net.Http.Headers;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api;

/// <summary>
/// Reads a JSON object as people type and save it: with comments and a comma behind the last field, with a byte-order mark, also in UTF-16. Each problem is a sentence for the client.
/// </summary>
internal static class JsonInput
{
    /// <summary>How deep lists and objects may be nested.</summary>
    private const int MaxDepth = 64;

    private static readonly JsonDocumentOptions Options =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = MaxDepth };

    /// <summary>Reads an object in which no field is given twice, in whatever case it is written.</summary>
    public static JsonElement ReadObject(ReadOnlyMemory<byte> bytes)
    {
        var root = Parse(bytes);
        if (root.ValueKind != JsonValueKind.Object) throw new BadInputException("The body must be a JSON object.");
        var twice = FindTwice(root, StringComparer.OrdinalIgnoreCase);
        return twice is null ? root : throw new BadInputException($"The field '{twice}' is given twice.");
    }

    /// <summary>Reads a document of any kind, all of whose text is valid.</summary>
    public static JsonElement Parse(ReadOnlyMemory<byte> bytes)
    {
        var utf8 = Utf8Of(bytes).Span;
        try
        {
            var root = JsonElement.Parse(utf8, Options);
            return IsText(root) ? root : throw new BadInputException("The body has text that is not valid Unicode: save it as UTF-8.");
        }
        catch (JsonException exception)
        {
            throw new BadInputException(bytes.IsEmpty ? "The body is empty; it must be a JSON object."
                : IsTooDeep(utf8) ? $"The body has lists and objects in more than {MaxDepth} levels."
                : Malformed(exception).Message);
        }
    }

    /// <summary>For large documents, which are read in one pass and must be UTF-8.</summary>
    public static Utf8JsonReader ReaderOf(ReadOnlySpan<byte> body) => new(
        body.StartsWith(Encoding.UTF8.Preamble) ? body[Encoding.UTF8.Preamble.Length..] : body,
        new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });

    public static BadInputException Malformed(JsonException exception) =>
        new($"The body is not well-formed JSON: see line {exception.LineNumber + 1}, at byte {exception.BytePositionInLine + 1}.");

    /// <summary>Runs a reader for a caller that reports bad input in its own way, such as a command.</summary>
    public static bool Try<T>(Func<T> read, [NotNullWhen(true)] out T? value, [NotNullWhen(false)] out string? problem) where T : class
    {
        try
        {
            (value, problem) = (read(), null);
            return true;
        }
        catch (BadInputException bad)
        {
            (value, problem) = (null, bad.Message);
            return false;
        }
    }

    /// <summary>The text of a string; null for any other value.</summary>
    public static string? TextOf(JsonElement value) => value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    /// <summary>
    /// A whole number, also one in quotation marks, with zeros behind the point or with an exponent, as spreadsheets and scripts write it.
    /// </summary>
    public static bool TryReadWhole(JsonElement value, out long number)
    {
        var text = value.ValueKind switch
        {
            JsonValueKind.Number => value.GetRawText(),
            JsonValueKind.String => value.GetString()!,
            _ => "",
        };
        return TryParseWhole(text, out number);
    }

    public static bool TryParseWhole(string text, out long number)
    {
        const NumberStyles styles = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
        return long.TryParse(text, styles, CultureInfo.InvariantCulture, out number);
    }

    /// <summary>A whole number of 32 bits.</summary>
    public static bool TryReadWhole(JsonElement value, out int number)
    {
        var isWhole = TryReadWhole(value, out long exact) && exact is >= int.MinValue and <= int.MaxValue;
        number = isWhole ? (int)exact : 0;
        return isWhole;
    }

    /// <summary>A field that an object has twice; null when there is none.</summary>
    public static string? FindTwice(JsonElement element, StringComparer names)
    {
        if (element.ValueKind == JsonValueKind.Array)
            return element.EnumerateArray().Select(item => FindTwice(item, names)).FirstOrDefault(static found => found is not null);
        if (element.ValueKind != JsonValueKind.Object) return null;
        var seen = new HashSet<string>(names);
        foreach (var field in element.EnumerateObject())
            if (!seen.Add(field.Name)) return field.Name;
            else if (FindTwice(field.Value, names) is { } inner) return inner;
        return null;
    }

    private static bool IsTooDeep(ReadOnlySpan<byte> utf8)
    {
        var reader = new Utf8JsonReader(
            utf8,
            new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = int.MaxValue });
        try
        {
            while (reader.Read())
                if (reader.TokenType is JsonTokenType.StartArray or JsonTokenType.StartObject && reader.CurrentDepth >= MaxDepth)
                    return true;
        }
        catch (JsonException)
        {
            // Something else is wrong, and stands before any such depth.
        }
        return false;
    }

    private static ReadOnlyMemory<byte> Utf8Of(ReadOnlyMemory<byte> bytes)
    {
        foreach (var encoding in new[] { Encoding.Unicode, Encoding.BigEndianUnicode })
            if (bytes.Span.StartsWith(encoding.Preamble)) return Encoding.UTF8.GetBytes(encoding.GetString(bytes.Span[encoding.Preamble.Length..]));
        return bytes.Span.StartsWith(Encoding.UTF8.Preamble) ? bytes[Encoding.UTF8.Preamble.Length..] : bytes;
    }

    /// <summary>The parser looks at the text of names and strings only when they are asked for.</summary>
    private static bool IsText(JsonElement element)
    {
        try
        {
            return element.ValueKind switch
            {
                JsonValueKind.String => element.GetString() is not null,
                JsonValueKind.Array => element.EnumerateArray().All(IsText),
                JsonValueKind.Object => element.EnumerateObject().All(static field => field.Name is not null && IsText(field.Value)),
                _ => true,
            };
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }
}

/// <summary>Takes the JSON documents that clients send.</summary>
internal sealed class JsonBody(ApiOptions options, BodyReader bodies)
{
    public const string MergePatch = "application/merge-patch+json";

    /// <summary>Reads a body, which must be JSON of at most <paramref name="maxBytes"/>: by default the limit for documents.</summary>
    public ValueTask<byte[]> ReadAsync(HttpContext context, int? maxBytes = null, ClientBudget? budget = null)
    {
        if (!IsJson(context.Request))
            throw new BadInputException("The body must be JSON, with Content-Type: application/json.", ProblemKind.UnsupportedMediaType);
        return bodies.ReadAsync(context, "document", maxBytes ?? options.MaxDocumentBytes, budget);
    }

    private static bool IsJson(HttpRequest request) =>
        MediaTypeHeaderValue.TryParse(request.ContentType, out var type)
        && (type.MatchesMediaType("application/json") || (HttpMethods.IsPatch(request.Method) && type.MatchesMediaType(MergePatch)))
        && (!type.Charset.HasValue || type.Charset.AsSpan().Trim('"').Equals("utf-8", StringComparison.OrdinalIgnoreCase));
}
