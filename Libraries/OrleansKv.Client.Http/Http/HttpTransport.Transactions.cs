using System.Buffers;
using System.Net;
using OrleansKv.Client.Http.Documents;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client.Http;

/// <summary>Transactions.</summary>
internal sealed partial class HttpTransport
{
    public async Task<StepResult[]> TransactAsync(string address, TransactionStep[] steps, string? id, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, TargetWriter.Transactions(address));
        message.Content = new ReadOnlyMemoryContent(Write(steps)) { Headers = { ContentType = Json } };
        if (id is not null) Add(message.Headers, IdHeader, id);
        using var response = await SendAsync(message, cancellationToken);
        if (response.StatusCode != HttpStatusCode.OK) throw await HttpErrors.ReadAsync(response, 0, cancellationToken);
        var results = (await ReadAsync(response, ClientJson.Default.StepResultsDocument, cancellationToken)).Results;
        return results.Length == steps.Length && Array.TrueForAll(results, static result => result is not null)
            ? Array.ConvertAll(results, ResultOf)
            : throw KvErrors.Internal("The server's answer does not have one result for each operation.", null);
    }

    private static StepResult ResultOf(StepResultDocument result) =>
        new(result.Revision, result.Value is { } value ? new(value, result.ContentType, result.Expires) : null, result.Number);

    private static ReadOnlyMemory<byte> Write(TransactionStep[] steps)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, OperationText.Options);
        json.WriteStartObject();
        json.WriteStartArray("operations"u8);
        foreach (var step in steps)
        {
            json.WriteStartObject();
            json.WriteString("op"u8, EnumText.Of(step.Action));
            json.WriteString("bucket"u8, step.Key.Bucket);
            json.WriteString("key"u8, step.Key.Key);
            if (step.Action == StepAction.Put) json.WriteBase64String("value"u8, step.Value.AsSpan());
            if (step.Action == StepAction.Increment) json.WriteNumber("by"u8, step.Amount);
            if (step.ContentType is { } type) json.WriteString("contentType"u8, type);
            if (step.Ttl is { } ttl) json.WriteString("ttl"u8, ttl == TimeSpan.Zero ? "none" : TargetWriter.TtlOf(ttl));
            if (step.Condition is { MustBeAbsent: true }) json.WriteString("ifNoneMatch"u8, "*");
            else if (step.Condition is { } condition) json.WriteString("ifMatch"u8, condition.ETags.Single());
            if (step.AtLeast is { } least) json.WriteNumber("ifAtLeast"u8, least);
            if (step.AtMost is { } most) json.WriteNumber("ifAtMost"u8, most);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }
}
