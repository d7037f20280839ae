using System.Diagnostics.CodeAnalysis;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.DataTypes;
using OrleansKv.Client.Api.Routing;
using OrleansKv.DataTypes;

namespace OrleansKv.Client.Api.Objects;

/// <content>Operations on values that merge by themselves.</content>
internal sealed partial class ObjectEndpoints
{
    /// <summary>The longest name of an operation, in characters.</summary>
    private const int MaxIdLength = 64;

    /// <summary>POST.</summary>
    public async Task UpdateAsync(HttpContext context)
    {
        var request = context.Request;
        using var room = admission.Reserve(BodyReader.MostBytes(request, options.MaxValueBytes));
        if (room is null)
        {
            await RefuseOverloadAsync(context);
            return;
        }
        if (!RawPath.Of(context).TryGetKey(out var key, out var problem)
            || !ObjectQuery.TryParse(request.QueryString.Value, ObjectQuery.OfUpdate, out var query, out problem)
            || !RequestHeaders.TryCheckDocument(request.Headers, "an operation", out problem)
            || !TryReadId(request, out var id, out problem))
        {
            await RefuseAsync(context, problem);
            return;
        }
        var body = await json.ReadAsync(context, options.MaxValueBytes);
        limits.Spend(context, body?.Length ?? BodyReader.MostBytes(request, options.MaxValueBytes));
        if (body is null)
            return;
        if (!BodyDigests.TryCheck(request.Headers, body, out problem) || !OperationReader.TryRead(body, out var operation, out problem))
        {
            await RefuseAsync(context, problem);
            return;
        }

        var update = new DataUpdate(key, operation, id, query.Quorum, query.Timeout, query.Sloppy, query.WithValue);
        var result = await coordinators.UpdateAsync(update, context.RequestAborted);
        NoteRing(context, result.RingVersion);
        if (result.Error is not null)
            await problems.WriteAsync(context, result.Error);
        else if (result.Value is null)
            context.Response.StatusCode = StatusCodes.Status204NoContent;
        else
            await AnswerAsync(context, DataText.ValueOf(result.Value));
    }

    private async Task AnswerAsync(HttpContext context, byte[] value)
    {
        limits.Spend(context, value.Length);
        var response = context.Response;
        BrowserGuard.Sandbox(response);
        response.Headers.ContentType = DataText.MediaType;
        response.Headers.CacheControl = "no-store";
        response.ContentLength = value.Length;
        await response.BodyWriter.WriteAsync(value, CancellationToken.None);
    }

    /// <summary>The operation's name; one of its own where the client gives none, as it may be sent to several coordinators.</summary>
    private static bool TryReadId(HttpRequest request, [NotNullWhen(true)] out string? id, [NotNullWhen(false)] out string? problem)
    {
        var header = request.Headers[HeaderNames.IdempotencyKey];
        id = header switch
        {
            [] => Guid.NewGuid().ToString("N"),
            [{ Length: > 0 and <= MaxIdLength } text] => text,
            _ => null,
        };
        problem = id is null ? $"Idempotency-Key must be given once, with 1 to {MaxIdLength} characters." : null;
        return id is not null;
    }
}
