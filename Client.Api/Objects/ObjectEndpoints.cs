using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Net.Http.Headers;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Api.Objects;

/// <summary>Put, get, head, delete and touch of one object, and operations on it: the hot path.</summary>
internal sealed partial class ObjectEndpoints(
    ICoordinators coordinators, ApiOptions options, FrontDoorAdmission admission, ClientLimits limits, JsonBody json,
    ProblemWriter problems)
{
    /// <summary>What a value without a media type is answered with.</summary>
    internal const string DefaultContentType = "application/octet-stream";

    /// <summary>The longest <c>Content-Type</c> that is kept, in characters.</summary>
    private const int MaxContentTypeLength = 1_024;

    /// <summary>GET and HEAD.</summary>
    public async Task GetAsync(HttpContext context)
    {
        var request = context.Request;
        if (!RawPath.Of(context).TryGetKey(out var key, out var problem)
            || !ObjectQuery.TryParse(request.QueryString.Value, ObjectQuery.OfRead, out var query, out problem))
        {
            await RefuseAsync(context, problem);
            return;
        }

        var result = await coordinators.GetAsync(new GetRequest(key, query.Quorum, query.Timeout, query.Sloppy, query.Sibling is { } sibling ? SiblingId.Read(sibling) : null), context.RequestAborted);
        NoteRing(context, result.RingVersion);
        if (result.Error is not null)
            await problems.WriteAsync(context, result.Error);
        else
            await AnswerInBoundsAsync(context, result, query.Sibling);
    }

    /// <summary>A client that is slow to read its answer has the values held until then.</summary>
    private async Task AnswerInBoundsAsync(HttpContext context, GetResult result, string? sibling)
    {
        long bytes = 0;
        foreach (var version in result.Siblings.IsDefault ? [] : result.Siblings)
            bytes += version.Content.Value.Length;
        using var room = admission.Reserve(bytes);
        await (room is null ? RefuseOverloadAsync(context) : AnswerAsync(context, result, sibling, bytes));
    }

    /// <param name="context">The request.</param>
    /// <param name="result">What was read.</param>
    /// <param name="sibling">The one that is asked for; null: all.</param>
    /// <param name="bytes">How many bytes the values of all have.</param>
    private Task AnswerAsync(HttpContext context, GetResult result, string? sibling, long bytes)
    {
        var headers = context.Response.Headers;
        if (result.Context is not null)
            headers[HeaderNames.Context] = result.Context;
        if (result.Siblings.IsDefaultOrEmpty)
            return problems.WriteAsync(context, ProblemKind.KeyNotFound, "The key has no value.");
        var picked = result.Siblings.Length == 1 ? result.Siblings[0] : null;
        if (sibling is not null && (picked = Pick(result, sibling)) is null)
            return SiblingNotFoundAsync(context, result);

        // Siblings are answered in one of two forms: each has a tag of its own, which a condition of a write takes alike.
        var isMultipart = picked is null && Negotiation.Prefers(context.Request.Headers.Accept, "multipart/mixed");
        var etag = isMultipart ? EntityTags.OfMultipart(result.ETag) : result.ETag;
        if (picked is null)
            headers.Vary = "Accept";
        if (etag is not null)
            headers.ETag = EntityTags.Quote(etag);

        BrowserGuard.Sandbox(context.Response);
        // A cache may keep an answer only to ask with its entity tag whether it still holds.
        headers.CacheControl = "no-cache";
        var latest = LastWritten(picked, result);
        headers.LastModified = latest.ToString("R", CultureInfo.InvariantCulture);
        if (picked?.Content.ExpiresAt is { } expiry)
            headers[HeaderNames.Expires] = ExpiryText(expiry);
        if (result.ReadAt is { } readAt)
            headers[HeaderNames.ReadAt] = ExpiryText(readAt.ToUnixTimeMilliseconds());
        if (etag is not null && !EntityTags.Matches(context.Request.Headers.IfMatch, etag))
            return RefuseConditionAsync(context, "If-Match lists no entity tag that the key has now.");
        if (RequestHeaders.UnmodifiedSince(context.Request.Headers)?.ToUnixTimeSeconds() < latest.ToUnixTimeSeconds())
            return RefuseConditionAsync(context, "The value was written after the date in If-Unmodified-Since.");
        if (etag is not null && IsUnchanged(context.Request.Headers, etag, latest))
        {
            context.Response.StatusCode = StatusCodes.Status304NotModified;
            return Task.CompletedTask;
        }
        if (!HttpMethods.IsHead(context.Request.Method))
            limits.Spend(context, picked?.Content.Value.Length ?? bytes);
        return picked is not null ? WriteValueAsync(context, picked.Content) : SiblingsWriter.WriteAsync(context, result.Siblings, isMultipart);
    }

    private static async Task WriteValueAsync(HttpContext context, ValueContent content)
    {
        var response = context.Response;
        response.Headers.ContentType = content.ContentType ?? DefaultContentType;
        response.ContentLength = content.Value.Length;
        if (content.Value.Length > 0 && !HttpMethods.IsHead(context.Request.Method))
            await response.BodyWriter.WriteAsync(content.Value.AsMemory(), CancellationToken.None);
    }

    private static VersionedValue? Pick(GetResult result, string sibling)
    {
        foreach (var version in result.Siblings)
        {
            if (SiblingId.Of(version.Dot) == sibling)
                return version;
        }
        return null;
    }

    private Task SiblingNotFoundAsync(HttpContext context, GetResult result) => problems.WriteAsync(context, ProblemKind.KeyNotFound,
        $"The key has no sibling of this id now; it has {result.Siblings.Length} of other ids. Read it without sibling to see them.");

    /// <summary>When the picked version was written; without one, when the latest was.</summary>
    private static DateTimeOffset LastWritten(VersionedValue? picked, GetResult result)
    {
        var latest = picked?.Written ?? result.Siblings[0].Written;
        if (picked is null)
        {
            foreach (var version in result.Siblings)
                latest = version.Written.CompareTo(latest) > 0 ? version.Written : latest;
        }
        return latest.Time;
    }

    /// <summary>
    /// Whether a client has what it asks for (RFC 9110, section 13.2.2). A date has whole seconds: what was written within the one that it names may be newer than what the client has.
    /// </summary>
    private static bool IsUnchanged(IHeaderDictionary headers, string etag, DateTimeOffset written) => headers.IfNoneMatch.Count > 0
        ? EntityTags.Names(headers.IfNoneMatch, etag)
        : headers.IfModifiedSince is [{ } date] && HeaderUtilities.TryParseDate(date, out var since) && written < since;

    /// <summary>
    /// When a value expires, or was read (RFC 3339), to the millisecond: the date of a standard header would leave that out.
    /// </summary>
    internal static string ExpiryText(long unixMilliseconds) =>
        DateTimeOffset.FromUnixTimeMilliseconds(unixMilliseconds).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>PUT.</summary>
    public async Task PutAsync(HttpContext context)
    {
        var request = context.Request;
        using var room = admission.Reserve(BodyReader.MostBytes(request, options.MaxValueBytes));
        if (room is null)
        {
            await RefuseOverloadAsync(context);
            return;
        }
        Precondition? condition = null;
        var neverHolds = false;
        if (!RawPath.Of(context).TryGetKey(out var key, out var problem)
            || !ObjectQuery.TryParse(request.QueryString.Value, ObjectQuery.OfPut, out var query, out problem)
            || !TryReadContext(request, out var causal, out problem)
            || !TryReadContentType(request, out var contentType, out problem)
            || !RequestHeaders.TryCheckBody(request.Headers, out problem)
            || !RequestHeaders.TryCheckConditions(request.Headers, out problem)
            || !EntityTags.TryReadCondition(request.Headers, out condition, out neverHolds, out problem))
        {
            await RefuseAsync(context, problem);
            return;
        }
        if (neverHolds)
        {
            await RefuseConditionAsync(context, "If-Match lists only entity tags that no version can have, such as weak ones.");
            return;
        }

        var body = await BodyReader.ReadAsync(request, options.MaxValueBytes, context.RequestAborted);
        limits.Spend(context, body?.Length ?? BodyReader.MostBytes(request, options.MaxValueBytes));
        if (body is null)
        {
            await problems.WriteAsync(context, ProblemKind.ValueTooLarge, string.Create(CultureInfo.InvariantCulture,
                $"The value is larger than the {options.MaxValueBytes} bytes that are allowed."));
            return;
        }
        if (!BodyDigests.TryCheck(request.Headers, body, out problem))
        {
            await RefuseAsync(context, problem);
            return;
        }

        var value = ImmutableCollectionsMarshal.AsImmutableArray(body);
        var put = new PutRequest(key, value, contentType, causal, condition, query.Quorum, query.Timeout, query.Sloppy, query.Ttl);
        await AnswerAsync(context, await coordinators.PutAsync(put, context.RequestAborted));
    }

    /// <summary>DELETE.</summary>
    public async Task DeleteAsync(HttpContext context)
    {
        var request = context.Request;
        Precondition? condition = null;
        var neverHolds = false;
        if (!RawPath.Of(context).TryGetKey(out var key, out var problem)
            || !ObjectQuery.TryParse(request.QueryString.Value, ObjectQuery.OfDelete, out var query, out problem)
            || !RequestHeaders.TryCheckBody(request.Headers, out problem)
            || !RequestHeaders.TryCheckConditions(request.Headers, out problem)
            || !TryReadContext(request, out var causal, out problem)
            || !EntityTags.TryReadCondition(request.Headers, out condition, out neverHolds, out problem))
        {
            await RefuseAsync(context, problem);
            return;
        }
        if (condition is { MustBeAbsent: true })
        {
            await RefuseAsync(context, "If-None-Match has no meaning for a delete; use If-Match.");
            return;
        }
        if (neverHolds)
        {
            await RefuseConditionAsync(context, "If-Match lists only entity tags that no version can have, such as weak ones.");
            return;
        }

        var delete = new DeleteRequest(key, causal, condition, query.Quorum, query.Timeout, query.Sloppy);
        await AnswerAsync(context, await coordinators.DeleteAsync(delete, context.RequestAborted));
    }

    /// <summary>POST of a key's touch.</summary>
    public async Task TouchAsync(HttpContext context)
    {
        var request = context.Request;
        if (!RawPath.Of(context).TryGetKey(out var key, out var problem)
            || !ObjectQuery.TryParse(request.QueryString.Value, ObjectQuery.OfPut, out var query, out problem)
            || !RequestHeaders.TryCheckTouch(request.Headers, out problem))
        {
            await RefuseAsync(context, problem);
            return;
        }
        if (query.Ttl is not { } ttl)
        {
            await RefuseAsync(context, "ttl is missing: it says how long the value is to live from now on, such as 30m.");
            return;
        }

        var result = await coordinators.TouchAsync(new TouchRequest(key, ttl, query.Quorum, query.Timeout, query.Sloppy), context.RequestAborted);
        if (result.Error is null && result.ETag is null)
        {
            NoteRing(context, result.RingVersion);
            await problems.WriteAsync(context, ProblemKind.KeyNotFound, "The key has no value.");
            return;
        }
        await AnswerAsync(context, result);
    }

    private Task AnswerAsync(HttpContext context, PutResult result)
    {
        NoteRing(context, result.RingVersion);
        if (result.Error is not null)
            return problems.WriteAsync(context, result.Error);
        var response = context.Response;
        response.StatusCode = StatusCodes.Status204NoContent;
        if (result.Context is not null)
            response.Headers[HeaderNames.Context] = result.Context;
        if (result.ETag is not null)
            response.Headers.ETag = EntityTags.Quote(result.ETag);
        return Task.CompletedTask;
    }

    /// <summary>Says which ring the coordinator goes by; a node of an earlier release does not tell.</summary>
    private static void NoteRing(HttpContext context, long version)
    {
        if (version > 0)
            context.Response.Headers[HeaderNames.RingVersion] = version.ToString(CultureInfo.InvariantCulture);
    }

    private static bool TryReadContext(HttpRequest request, out string? causal, [NotNullWhen(false)] out string? problem)
    {
        var header = request.Headers[HeaderNames.Context];
        causal = header.Count == 1 ? header[0] : null;
        problem = header.Count > 1 || causal is { Length: 0 }
            ? "X-Kv-Context must be one context as a read returned it; leave the header out to write without one."
            : null;
        return problem is null;
    }

    private static bool TryReadContentType(HttpRequest request, out string? contentType, [NotNullWhen(false)] out string? problem)
    {
        var header = request.Headers.ContentType;
        contentType = header.Count == 1 && header[0] is { Length: > 0 } text ? text : null;
        problem = header.Count > 1
            ? "Content-Type is given more than once."
            : contentType is null || (contentType.Length <= MaxContentTypeLength && !contentType.AsSpan().ContainsAnyExceptInRange(' ', '~'))
                ? null
                : "Content-Type must be at most 1,024 printable ASCII characters.";
        return problem is null;
    }

    private Task RefuseOverloadAsync(HttpContext context) =>
        problems.WriteAsync(context, ProblemKind.Overloaded, "The values of the requests under way have as many bytes as they may. Nothing was written: try again later.");

    private Task RefuseAsync(HttpContext context, string problem) => problems.WriteAsync(context, ProblemKind.InvalidArgument, problem);

    private Task RefuseConditionAsync(HttpContext context, string reason) => problems.WriteAsync(context, ProblemKind.PreconditionFailed, reason);
}
