using Microsoft.Net.Http.Headers;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api;

/// <summary>Takes the JSON documents that clients send.</summary>
internal sealed class JsonBody(ApiOptions options)
{
    /// <summary>Reads a body, which must be JSON of at most <paramref name="maxBytes"/>: by default the limit for documents.</summary>
    public async ValueTask<byte[]> ReadAsync(HttpContext context, int? maxBytes = null)
    {
        var limit = maxBytes ?? options.MaxDocumentBytes;
        if (!IsJson(context.Request.ContentType))
            throw new BadInputException("The body must be JSON, with Content-Type: application/json.", ProblemKind.UnsupportedMediaType);
        return await BodyReader.ReadAsync(context.Request, limit, context.RequestAborted) ?? throw BodyReader.TooLarge("document", limit);
    }

    private static bool IsJson(string? contentType) =>
        MediaTypeHeaderValue.TryParse(contentType, out var type)
        && type.MatchesMediaType("application/json")
        && (!type.Charset.HasValue || type.Charset.AsSpan().Trim('"').Equals("utf-8", StringComparison.OrdinalIgnoreCase));
}
