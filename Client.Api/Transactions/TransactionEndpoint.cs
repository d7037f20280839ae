using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using OrleansKv.Access;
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

    private const string NoRoom = "The front door holds as many bytes as it may. Nothing was written: try again later.";

    private static readonly string[] Parameters = ["timeout"];

    public async Task PostAsync(HttpContext context)
    {
        var (headers, budget) = (context.Request.Headers, context.Features.Get<ClientBudget>());
        var (query, id) = (ObjectQuery.Parse(context.Request.QueryString.Value, Parameters), RequestHeaders.OperationIdOf(headers));
        RequestHeaders.CheckDocument(headers, "a transaction");
        using var room = new GrowingRoom(admission);
        var request = new TransactionRequest(await ReadAsync(context, room, budget)) { Timeout = query.Timeout, IdempotencyKey = id };
        // Each operation counts as a request. The gate has counted the first one.
        if (budget is not null) limits.SpendRequests(budget, request.Operations.Length - 1);
        if (request.Operations.IsEmpty) await RunAsync(context, request, room);
        else await queue.RunAsync(context, ("transaction", request.Operations[0].Key), room, request.Operations.Length, Admitted);

        Task Admitted(HttpContext _) => RunAsync(context, request with { Timeout = DoorQueue.LeftOf(context, request.Timeout) }, room);
    }

    private async Task RunAsync(HttpContext context, TransactionRequest request, GrowingRoom room)
    {
        var result = CheckValues(request) ?? await coordinators.TransactAsync(request, context.RequestAborted);
        if (result.Error is null or { Code: KvErrorCode.PreconditionFailed })
            foreach (var operation in request.Operations) hot.Note(operation.Key);
        if (result.Error is { } error)
        {
            await problems.WriteAsync(context, error, json =>
            {
                if (result.FailedOperation is { } index) json.WriteNumber("operation"u8, index);
                if (result.FailedCondition is { } condition) json.WriteString("condition"u8, condition);
            });
            return;
        }

        var answer = Write(request, result);
        // A commit cannot be refused any more. Its answer keeps later requests out instead.
        if (request.Writes()) room.Force(answer.Length);
        else if (!room.TryResize(answer.Length)) throw new BadInputException(NoRoom, ProblemKind.Overloaded);
        limits.Spend(context.Features.Get<ClientBudget>(), answer.Length);
        await JsonText.SendAsync(context, answer, "application/json");
    }

    /// <summary>A body of unknown length takes room as it comes. If each took its limit, only a few could run at once.</summary>
    private async Task<ImmutableArray<TransactionOperation>> ReadAsync(HttpContext context, GrowingRoom room, ClientBudget? budget)
    {
        BodyReader.SetServerLimit(context, 2L * MaxBodyBytes);
        try
        {
            if (context.Request.ContentLength is not null) Hold(BodyReader.MostBytes(context.Request, MaxBodyBytes));
            var document = await body.ReadAsync(context, MaxBodyBytes, Hold);
            BodyDigests.Check(context.Request.Headers, document);
            return TransactionReader.Read(document);
        }
        finally
        {
            limits.Spend(budget, room.Bytes);
        }

        void Hold(long bytes)
        {
            if (!room.TryResize(bytes)) throw new BadInputException(NoRoom, ProblemKind.Overloaded);
        }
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
