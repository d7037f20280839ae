using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Net.Http.Headers;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.DataTypes;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Api.Objects;

/// <summary>Put, get, head, delete and touch of one object, and operations on it: the hot path.</summary>
internal sealed class ObjectEndpoints(
    ICoordinators coordinators, ApiOptions options, FrontDoorAdmission admission, ClientLimits limits, BodyReader bodies,
    JsonBody json, DoorQueue queue, ProblemWriter problems)
{
    /// <summary>What a value without a media type is answered with.</summary>
    internal const string DefaultContentType = "application/octet-stream";

    /// <summary>GET and HEAD.</summary>
    public async Task GetAsync(HttpContext context)
    {
        var (key, query) = TargetOf(context, ObjectQuery.OfRead);
        var request = new GetRequest(key, query.Quorum, query.Timeout, query.Sloppy, query.Sibling is { } id ? SiblingId.Read(id) : null);
        var aborted = context.RequestAborted;
        var result = await (query.Part is { } part ? GetPartAsync(request, part, aborted) : coordinators.GetAsync(request, aborted));
        NoteVersions(context, result.RingVersion, result.Revision);
        if (result.Error is not null)
            await problems.WriteAsync(context, result.Error);
        else if (query.Part is not null && result.Siblings.IsEmpty)
            await problems.WriteAsync(context, ProblemKind.KeyNotFound, "The key has no value with this field.");
        else
            await AnswerInBoundsAsync(context, result, query.Sibling);
    }

    private ValueTask<GetResult> GetPartAsync(GetRequest request, DataPart part, CancellationToken aborted) =>
        coordinators.AskAsync((IDataGrain data, CancellationToken token) => data.ReadPartAsync(request, part, token), aborted);

    /// <summary>A client that is slow to read its answer has the values held until then.</summary>
    private async Task AnswerInBoundsAsync(HttpContext context, GetResult result, string? sibling)
    {
        long bytes = 0;
        foreach (var version in result.Siblings.IsDefault ? [] : result.Siblings)
            bytes += version.Content.Value.Length;
        if (!admission.TryReserveAnswer(context, HttpMethods.IsHead(context.Request.Method) ? 0 : bytes, out var download))
        {
            await problems.WriteAsync(context, ProblemKind.Overloaded, FrontDoorAdmission.NoRoomDetail);
            return;
        }
        using (download) await AnswerAsync(context, result, sibling, bytes);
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
        {
            headers[HeaderNames.Expires] = ExpiryText(expiry);
            headers[HeaderNames.WrittenAt] = ExpiryText(latest.ToUnixTimeMilliseconds());
        }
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
            Spend(context, picked?.Content.Value.Length ?? bytes);
        return picked is not null ? WriteValueAsync(context, picked.Content) : SiblingsWriter.WriteAsync(context, result.Siblings, isMultipart);
    }

    private static async Task WriteValueAsync(HttpContext context, ValueContent content)
    {
        var response = context.Response;
        response.Headers.ContentType = content.ContentType ?? DefaultContentType;
        response.ContentLength = content.Value.Length;
        if (content.Value.Length > 0 && !HttpMethods.IsHead(context.Request.Method))
            await ResponseBody.WriteAsync(context, content.Value.AsMemory());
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
        ExpiryTime.Of(unixMilliseconds).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>PUT.</summary>
    public async Task PutAsync(HttpContext context)
    {
        var request = context.Request;
        var (key, query) = TargetOf(context, ObjectQuery.OfPut);
        var (causal, contentType) = (RequestHeaders.ContextOf(request.Headers), RequestHeaders.ContentTypeOf(request.Headers));
        RequestHeaders.CheckWrite(request.Headers);
        var condition = EntityTags.ReadCondition(request.Headers, isDelete: false);

        PutResult result;
        var body = await bodies.ReadAsync(context, "value", options.MaxValueBytes, context.Features.Get<ClientBudget>());
        using (var room = await queue.TakeTurnAsync(context, key.Bucket, body.Length))
        {
            if (room is null) return;
            BodyDigests.Check(request.Headers, body);
            var (value, timeout) = (ImmutableCollectionsMarshal.AsImmutableArray(body), DoorQueue.LeftOf(context, query.Timeout));
            var put = new PutRequest(key, value, contentType, causal, condition, query.Quorum, timeout, query.Sloppy, query.Ttl)
            {
                IdempotencyKey = RequestHeaders.IdempotencyKeyOf(request.Headers),
                IsKeyNew = RequestHeaders.IsFirstAttempt(request.Headers),
            };
            result = await coordinators.PutAsync(put, context.RequestAborted);
        }
        await AnswerAsync(context, result);
    }

    /// <summary>DELETE.</summary>
    public async Task DeleteAsync(HttpContext context)
    {
        var (key, query) = TargetOf(context, ObjectQuery.OfDelete);
        var headers = context.Request.Headers;
        RequestHeaders.CheckWrite(headers);
        var (causal, condition) = (RequestHeaders.ContextOf(headers), EntityTags.ReadCondition(headers, isDelete: true));
        var delete = new DeleteRequest(key, causal, condition, query.Quorum, query.Timeout, query.Sloppy)
        {
            IdempotencyKey = RequestHeaders.IdempotencyKeyOf(headers),
            IsKeyNew = RequestHeaders.IsFirstAttempt(headers),
        };
        await AnswerAsync(context, await coordinators.DeleteAsync(delete, context.RequestAborted));
    }

    /// <summary>POST of a key's touch.</summary>
    public async Task TouchAsync(HttpContext context)
    {
        var (key, query) = TargetOf(context, ObjectQuery.OfPut);
        RequestHeaders.CheckTouch(context.Request.Headers);
        if (query.Ttl is not { } ttl)
            throw new BadInputException("ttl is missing: it says how long the value is to live from now on, such as 30m.");
        var touch = new TouchRequest(key, ttl, query.Quorum, query.Timeout, query.Sloppy)
        {
            IdempotencyKey = RequestHeaders.IdempotencyKeyOf(context.Request.Headers),
        };
        var result = await coordinators.TouchAsync(touch, context.RequestAborted);
        if (result.Error is null && result.ETag is null)
        {
            NoteVersions(context, result.RingVersion, result.Revision);
            await problems.WriteAsync(context, ProblemKind.KeyNotFound, "The key has no value.");
            return;
        }
        await AnswerAsync(context, result);
    }

    /// <summary>POST of an operation on a CRDT.</summary>
    public async Task UpdateAsync(HttpContext context)
    {
        if (await RunUpdateAsync(context) is not { } result) return;
        if (result.Value?.ExpiresAt is { } expiry) context.Response.Headers[HeaderNames.Expires] = ExpiryText(expiry);
        NoteVersions(context, result.RingVersion, result.Revision);
        if (result.Error is not null)
            await problems.WriteAsync(context, result.Error);
        else if (result.Value is null)
            context.Response.StatusCode = StatusCodes.Status204NoContent;
        else
            await AnswerAsync(context, DataText.ValueOf(result.Value));
    }

    /// <summary>Null if it was refused and answered. The body and its room are let go before the client has to read.</summary>
    private async ValueTask<DataResult?> RunUpdateAsync(HttpContext context)
    {
        var headers = context.Request.Headers;
        var (key, query) = TargetOf(context, ObjectQuery.OfUpdate);
        RequestHeaders.CheckDocument(headers, "an operation");
        var id = RequestHeaders.OperationIdOf(headers);

        var body = await json.ReadAsync(context, options.MaxValueBytes, context.Features.Get<ClientBudget>());
        using var room = await queue.TakeTurnAsync(context, key.Bucket, body.Length);
        if (room is null) return null;
        BodyDigests.Check(headers, body);

        var timeout = DoorQueue.LeftOf(context, query.Timeout);
        var update = new DataUpdate(key, OperationReader.Read(body), id, query.Quorum, timeout, query.Sloppy, query.WithValue);
        // It may be sent to several coordinators.
        if (id is null) update = update with { Id = Guid.NewGuid().ToString("N"), IsIdGenerated = true };
        update = update with { Ttl = query.Ttl, IsIdNew = RequestHeaders.IsFirstAttempt(headers) };
        return await coordinators.UpdateAsync(update, context.RequestAborted);
    }

    private Task AnswerAsync(HttpContext context, byte[] value)
    {
        Spend(context, value.Length);
        BrowserGuard.Sandbox(context.Response);
        return JsonText.SendAsync(context, value, DataText.MediaType);
    }

    private Task AnswerAsync(HttpContext context, PutResult result)
    {
        NoteVersions(context, result.RingVersion, result.Revision);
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

    /// <summary>Says the key's revision, and which ring the coordinator goes by.</summary>
    private static void NoteVersions(HttpContext context, long version, long? revision)
    {
        if (revision is { } number)
            context.Response.Headers[HeaderNames.Revision] = number.ToString(CultureInfo.InvariantCulture);
        if (version > 0)
            context.Response.Headers[HeaderNames.RingVersion] = version.ToString(CultureInfo.InvariantCulture);
    }

    private static (ObjectKey Key, ObjectQuery Query) TargetOf(HttpContext context, string[] parameters) =>
        (RawPath.Of(context).GetKey(), ObjectQuery.Of(context, parameters));

    private void Spend(HttpContext context, long bytes) => limits.Spend(context.Features.Get<ClientBudget>(), bytes);

    private Task RefuseConditionAsync(HttpContext context, string reason) => problems.WriteAsync(context, ProblemKind.PreconditionFailed, reason);
}
