using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace OrleansKv.Client.Api.Objects;

/// <summary>Refuses headers that change what a request means, and that this API does not act upon. Each problem is a sentence for the client.</summary>
internal static class RequestHeaders
{
    private static readonly string[] NotOfTouch = ["If-Match", "If-None-Match", HeaderNames.Context];
    private static readonly string[] NotOfDocuments = ["If-Match", "If-None-Match", "Content-Range", HeaderNames.Context];

    /// <summary>Checks what a request says of its body, which is kept as it is and whole.</summary>
    public static bool TryCheckBody(IHeaderDictionary headers, [NotNullWhen(false)] out string? problem)
    {
        problem = headers.ContentRange.Count > 0 ? "A value is written whole: Content-Range is not supported."
            : !IsIdentity(headers.ContentEncoding) ? "Content-Encoding is not kept with a value: send it decoded, or with the Content-Type of the encoded bytes, such as application/gzip."
            : null;
        return problem is null;
    }

    /// <summary>The date of <c>If-Unmodified-Since</c>; null if invalid or beside <c>If-Match</c> (RFC 9110, section 13.1.4).</summary>
    public static DateTimeOffset? UnmodifiedSince(IHeaderDictionary headers) =>
        headers.IfUnmodifiedSince is [{ } text] && headers.IfMatch.Count == 0 && HeaderUtilities.TryParseDate(text, out var date)
            ? date
            : null;

    /// <summary>Refuses a write that depends on a date. <c>If-Modified-Since</c> is ignored on writes (section 13.1.3).</summary>
    public static bool TryCheckConditions(IHeaderDictionary headers, [NotNullWhen(false)] out string? problem)
    {
        problem = UnmodifiedSince(headers) is null
            ? null
            : "If-Unmodified-Since is not supported with a write, as its seconds are too coarse to tell two writes apart: "
                + "use If-Match with the entity tag of a read.";
        return problem is null;
    }

    /// <summary>Checks a request whose body says what to do, which has no conditions and no contexts.</summary>
    /// <param name="headers">The request's.</param>
    /// <param name="what">What it is for.</param>
    /// <param name="problem">What is wrong.</param>
    public static bool TryCheckDocument(IHeaderDictionary headers, string what, [NotNullWhen(false)] out string? problem)
    {
        var name = FindUnsupported(headers, NotOfDocuments) ?? (IsIdentity(headers.ContentEncoding) ? null : "Content-Encoding");
        problem = name is null ? null : $"{name} is not supported for {what}.";
        return problem is null;
    }

    /// <summary>Checks a touch, which renews whatever value there is.</summary>
    public static bool TryCheckTouch(IHeaderDictionary headers, [NotNullWhen(false)] out string? problem)
    {
        problem = FindUnsupported(headers, NotOfTouch) is { } name ? $"{name} is not supported for a touch." : null;
        return problem is null;
    }

    private static string? FindUnsupported(IHeaderDictionary headers, string[] names) =>
        names.FirstOrDefault(headers.ContainsKey) ?? (UnmodifiedSince(headers) is null ? null : "If-Unmodified-Since");

    private static bool IsIdentity(StringValues encoding) =>
        StringValues.IsNullOrEmpty(encoding) || string.Equals(encoding, "identity", StringComparison.OrdinalIgnoreCase);
}
