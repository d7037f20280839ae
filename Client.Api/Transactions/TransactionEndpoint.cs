using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Coordination;
using OrleansKv.Transactions;

namespace OrleansKv.Client.Api.Transactions;

/// <summary>Runs a transaction, and answers with a result for each operation. The node checks the rights on each bucket.</summary>
internal sealed class TransactionEndpoint(
    ICoordinators coordinators, ApiOptions options, FrontDoorAdmission admission, ClientLimits limits, HotKeys hot, JsonBody body,
    DoorQueue queue, ProblemWriter problems)
{
    public const string Path = "/v1/transactions";

    /// <summary>JSON may take six bytes for one byte of text. The rest is for keys and media types.</summary>
    public const int MaxBodyBytes = (6 * TransactionRequest.MaxBytes) + (2 << 20);

    private static readonly string[] Parameters = ["timeout"];

    public async Task PostAsync(HttpContext context)
    {
        if (await RunAsync(context) is not var (result, answer, writes)) return;
        if (result.Error is { } error)
        {
            await problems.WriteAsync(context, error, json =>
            {
                if (result.FailedOperation is { } index) json.WriteNumber("operation"u8, index);
                if (result.FailedCondition is { } condition) json.WriteString("condition"u8, condition);
            });
            return;
        }

        // A commit cannot be refused any more.
        if (!admission.TryReserveAnswer(context, writes ? 0 : answer.Length, out var download)) throw FrontDoorAdmission.NoRoom();
        limits.Spend(context.Features.Get<ClientBudget>(), answer.Length);
        using (download) await JsonText.SendAsync(context, answer, "application/json");
    }

    /// <summary>Null if it was refused and answered. The body and its room are let go before the client has to read.</summary>
    private async Task<(TransactionResult Result, ReadOnlyMemory<byte> Answer, bool Writes)?> RunAsync(HttpContext context)
    {
        var headers = context.Request.Headers;
        var (query, id) = (ObjectQuery.Parse(context.Request.QueryString.Value, Parameters), RequestHeaders.OperationIdOf(headers));
        RequestHeaders.CheckDocument(headers, "a transaction");
        var (operations, bytes) = await ReadAsync(context);
        using var room = operations is [var first, ..]
            ? await queue.TakeTurnAsync(context, "transaction", first.Key, bytes, operations.Length)
            : admission.Reserve(0);
        if (room is null) return null;

        var request = new TransactionRequest(operations) { Timeout = DoorQueue.LeftOf(context, query.Timeout), IdempotencyKey = id };
        var result = CheckValues(request) ?? await coordinators.TransactAsync(request, context.RequestAborted);
        if (result.Error is null or { Code: KvErrorCode.PreconditionFailed })
            foreach (var operation in operations) hot.Note(operation.Key);
        return (result, result.Error is null ? Write(request, result) : default, request.Writes());
    }

    private async Task<(ImmutableArray<TransactionOperation> Operations, int Bytes)> ReadAsync(HttpContext context)
    {
        BodyReader.SetServerLimit(context, 2L * MaxBodyBytes);
        var budget = context.Features.Get<ClientBudget>();
        var document = await body.ReadAsync(context, MaxBodyBytes, budget);
        using var parsing = admission.Reserve(document.Length) ?? throw FrontDoorAdmission.NoRoom();
        BodyDigests.Check(context.Request.Headers, document);
        var operations = TransactionReader.Read(document);
        // Each operation counts as a request. The gate has counted the first one.
        if (budget is not null) limits.SpendRequests(budget, operations.Length - 1);
        return (operations, document.Length);
    }

    /// <summary>The front door's limit for one value may be lower than the node's.</summary>
    private TransactionResult? CheckValues(TransactionRequest request)
    {
        foreach (var (index, operation) in request.Operations.Index())
        {
            if (operation.Value.Length <= options.MaxValueBytes) continue;
            return TransactionResult.Refusal(index, KvErrorCode.ValueTooLarge, BodyReader.TooLarge("value", options.MaxValueBytes).Message);
        }

        return null;
    }

    private static ReadOnlyMemory<byte> Write(TransactionRequest request, TransactionResult result)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, JsonText.Options);
        json.WriteStartObject();
        json.WriteStartArray("results"u8);
        foreach (var (operation, (revision, value, number)) in request.Operations.Zip(result.Results))
        {
            json.WriteStartObject();
            if (operation.Action == TransactionAction.Get) json.WriteBoolean("found"u8, value is not null);
            if (revision is not null) json.WriteNumber("revision"u8, revision.Value);
            if (number is not null) json.WriteNumber("number"u8, number.Value);
            if (value is not null) json.WriteBase64String("value"u8, value.Content.Value.AsSpan());
            if (value?.Content.ContentType is { } type) json.WriteString("contentType"u8, type);
            if (value?.Content.ExpiresAt is { } expiry) json.WriteString("expires"u8, ObjectEndpoints.ExpiryText(expiry));
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }
}
