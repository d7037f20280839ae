using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace OrleansKv.Client.Api.Objects;

/// <summary>Reads the headers of writes. Refuses those that change what a request means and that this API does not act upon.</summary>
internal static class RequestHeaders
{
    private const int MaxContentTypeLength = 1_024;
    private const int MaxIdLength = 64;

    private static readonly string[] NotOfTouch = ["If-Match", "If-None-Match", HeaderNames.Context];
    private static readonly string[] NotOfConditionalDocuments = ["If-None-Match", "Content-Range", HeaderNames.Context];
    private static readonly string[] NotOfDocuments = ["If-Match", .. NotOfConditionalDocuments];

    /// <summary>The causal context of a write, if it has one.</summary>
    public static string? ContextOf(IHeaderDictionary headers) => headers[HeaderNames.Context] switch
    {
        [] => null,
        [{ Length: > 0 } context] => context,
        _ => throw new BadInputException(
            "X-Kv-Context must be one context as a read returned it; leave the header out to write without one."),
    };

    /// <summary>Whether a header can carry this media type.</summary>
    public static bool IsContentType(string type) =>
        type.Length <= MaxContentTypeLength && !type.AsSpan().ContainsAnyExceptInRange(' ', '~');

    /// <summary>The media type of a value, if it has one.</summary>
    public static string? ContentTypeOf(IHeaderDictionary headers) => headers.ContentType switch
    {
        [] or [null or ""] => null,
        [{ } type] when IsContentType(type) => type,
        [_] => throw new BadInputException("Content-Type must be at most 1,024 printable ASCII characters."),
        _ => throw new BadInputException("Content-Type is given more than once."),
    };

    /// <summary>The idempotency key of a write. Several count as an empty one, which only linearizable buckets refuse.</summary>
    public static string? IdempotencyKeyOf(IHeaderDictionary headers) => headers[HeaderNames.IdempotencyKey] switch
    {
        [] => null,
        [var id] => id,
        _ => "",
    };

    /// <summary>Whether the client says that it has not sent this idempotency key before.</summary>
    public static bool IsFirstAttempt(IHeaderDictionary headers) => headers[HeaderNames.FirstAttempt] == "true";

    /// <summary>An operation's id, if the client gives one.</summary>
    public static string? OperationIdOf(IHeaderDictionary headers) => headers[HeaderNames.IdempotencyKey] switch
    {
        [] => null,
        [{ Length: > 0 and <= MaxIdLength } id] => id,
        _ => throw new BadInputException($"Idempotency-Key must be given once, with 1 to {MaxIdLength} characters."),
    };

    /// <summary>The date of <c>If-Unmodified-Since</c>; null if invalid or beside <c>If-Match</c> (RFC 9110, section 13.1.4).</summary>
    public static DateTimeOffset? UnmodifiedSince(IHeaderDictionary headers) =>
        headers.IfUnmodifiedSince is [{ } text] && headers.IfMatch.Count == 0 && HeaderUtilities.TryParseDate(text, out var date)
            ? date
            : null;

    /// <summary>Checks a put or a delete. <c>If-Modified-Since</c> is ignored on writes (section 13.1.3).</summary>
    public static void CheckWrite(IHeaderDictionary headers)
    {
        if (headers.ContentRange.Count > 0)
            throw new BadInputException("A value is written whole: Content-Range is not supported.");
        if (!IsIdentity(headers.ContentEncoding))
            throw new BadInputException("Content-Encoding is not kept with a value: send it decoded, "
                + "or with the Content-Type of the encoded bytes, such as application/gzip.");
        if (UnmodifiedSince(headers) is not null)
            throw new BadInputException("If-Unmodified-Since is not supported with a write, as its seconds are too coarse "
                + "to tell two writes apart: use If-Match with the entity tag of a read.");
    }

    /// <summary>Checks a request whose body says what to do, which has no contexts, and at most If-Match as a condition.</summary>
    public static void CheckDocument(IHeaderDictionary headers, string what, bool takesIfMatch = false)
    {
        var name = FindUnsupported(headers, takesIfMatch ? NotOfConditionalDocuments : NotOfDocuments)
            ?? (IsIdentity(headers.ContentEncoding) ? null : "Content-Encoding");
        if (name is not null) throw new BadInputException($"{name} is not supported for {what}.");
    }

    /// <summary>Checks a touch, which renews whatever value there is.</summary>
    public static void CheckTouch(IHeaderDictionary headers)
    {
        if (FindUnsupported(headers, NotOfTouch) is { } name) throw new BadInputException($"{name} is not supported for a touch.");
    }

    private static string? FindUnsupported(IHeaderDictionary headers, string[] names) =>
        names.FirstOrDefault(headers.ContainsKey) ?? (UnmodifiedSince(headers) is null ? null : "If-Unmodified-Since");

    private static bool IsIdentity(StringValues encoding) =>
        StringValues.IsNullOrEmpty(encoding) || string.Equals(encoding, "identity", StringComparison.OrdinalIgnoreCase);
}
