using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Api.Objects;

/// <summary>Writes many keys of a bucket, and answers with a result for each.</summary>
internal sealed class BulkEndpoint(
    ICoordinators coordinators, ApiOptions options, DoorQueue queue, ClientLimits limits, HotKeys hot, JsonBody body,
    ProblemWriter problems)
{
    private static readonly string[] Parameters = ["w", "timeout", "sloppy"];

    public async Task PostAsync(HttpContext context)
    {
        var refusals = new List<Refusal?>();
        if (await RunAsync(context, refusals) is not { } result) return;
        await (result.Error is { } error
            ? problems.WriteAsync(context, error)
            : JsonText.SendAsync(context, Write(refusals, result.Results), "application/json"));
    }

    /// <summary>Null if it was refused and answered. The body and its room are let go before the client has to read.</summary>
    private async Task<BulkResult?> RunAsync(HttpContext context, List<Refusal?> refusals)
    {
        var (request, budget) = (context.Request, context.Features.Get<ClientBudget>());
        var (bucket, query) = (RawPath.Of(context).GetBucket(), ObjectQuery.Of(context, Parameters));
        RequestHeaders.CheckDocument(request.Headers, "a bulk write");
        if (request.Headers.ContainsKey(HeaderNames.IdempotencyKey))
            throw new BadInputException("Idempotency-Key is not supported for a bulk write. Give each put an idempotencyKey.");
        BodyReader.SetServerLimit(context, 2L * BulkLimits.MaxBytes);
        var document = await body.ReadAsync(context, BulkLimits.MaxBytes, budget);
        using var room = await queue.TakeTurnAsync(context, bucket, document.Length);
        if (room is null) return null;

        BodyDigests.Check(request.Headers, document);
        var admitted = ImmutableArray.CreateBuilder<BulkPut>();
        foreach (var put in BulkReader.Read(document))
        {
            // Each put counts as a request. The gate has counted the first one.
            refusals.Add((refusals.Count == 0 ? null : Limit(context, budget)) ?? Check(put));
            if (refusals[^1] is not null) continue;
            admitted.Add(put);
            hot.Note(new ObjectKey(bucket, put.Key));
        }

        DoorQueue.TicketOf(context)?.Charge(keys: admitted.Count);
        var isMinimal = request.Headers.GetCommaSeparatedValues("Prefer").Contains("return=minimal", StringComparer.OrdinalIgnoreCase);
        var timeout = DoorQueue.LeftOf(context, query.Timeout);
        return await coordinators.PutManyAsync(
            new BulkRequest(bucket, admitted.DrainToImmutable(), query.Quorum, timeout, query.Sloppy, isMinimal), context.RequestAborted);
    }

    private Refusal? Limit(HttpContext context, ClientBudget? budget)
    {
        if (budget is null || limits.WaitOf(budget) is not { } wait) return null;
        ApiMeter.Denials.Add(1, "too_many_requests");
        context.Response.Headers.RetryAfter = Math.Ceiling(wait.TotalSeconds).ToString(CultureInfo.InvariantCulture);
        return new(ProblemKind.TooManyRequests, Denial.RateLimited.Detail);
    }

    /// <summary>Refuses what a single PUT could not carry, and so no GET could return. The coordinator checks the rest.</summary>
    private Refusal? Check(BulkPut put)
    {
        if (put.Value.Length > options.MaxValueBytes)
            return new(ProblemKind.ValueTooLarge, BodyReader.TooLarge("value", options.MaxValueBytes).Message);
        if (put.Key.Contains('\0')) return new(ProblemKind.InvalidArgument, "The key has the character NUL, which a URL cannot carry.");
        return put.ContentType is { } type && !RequestHeaders.IsContentType(type)
            ? new(ProblemKind.InvalidArgument, "contentType must be at most 1,024 printable ASCII characters.")
            : null;
    }

    private static ReadOnlyMemory<byte> Write(List<Refusal?> refusals, ImmutableArray<PutResult> results)
    {
        var (buffer, next) = (new ArrayBufferWriter<byte>(), 0);
        using var json = new Utf8JsonWriter(buffer, JsonText.Options);
        json.WriteStartObject();
        json.WriteStartArray("results");
        foreach (var refusal in refusals)
        {
            json.WriteStartObject();
            if (refusal is null) Write(json, results[next++]);
            else Write(json, refusal.Kind, refusal.Detail, FailureOutcome.NotDone);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    private static void Write(Utf8JsonWriter json, PutResult result)
    {
        if (result.Error is { } error)
        {
            Write(json, ProblemKind.Of(error.Code), error.Detail, error.Outcome);
            if (!error.Replicas.IsDefaultOrEmpty) ProblemWriter.WriteQuorum(json, error);
            return;
        }

        json.WriteNumber("status"u8, StatusCodes.Status204NoContent);
        if (result.Context is { } context) json.WriteString("context"u8, context);
        if (result.ETag is { } tag) json.WriteString("eTag"u8, tag);
        if (result.Revision is { } revision) json.WriteNumber("revision"u8, revision);
    }

    private static void Write(Utf8JsonWriter json, ProblemKind kind, string detail, FailureOutcome? outcome)
    {
        json.WriteNumber("status"u8, kind.Status);
        json.WriteString("code"u8, kind.Code);
        json.WriteString("detail"u8, detail);
        if (outcome is { } known) json.WriteString("outcome"u8, EnumText.Of(known));
    }

    private sealed record Refusal(ProblemKind Kind, string Detail);
}
