using System.Buffers;
using System.Net;
using OrleansKv.Client.Http.Documents;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Http;

/// <summary>Bulk writes.</summary>
internal sealed partial class HttpTransport
{
    private static readonly KvOutcome<KvWriteResult> Minimal = new(new KvWriteResult(null, null), null);

    /// <summary>The most bytes that a put takes in the document. An escaped character takes six.</summary>
    public static long MaxLengthOf(KvPut put) => 100 + (put.Bytes.Length * 4L / 3)
        + (6L * (put.Key.Key.Length + (put.Options?.ContentType?.Length ?? 0) + (put.Options?.Context?.Length ?? 0)));

    /// <summary>Sends puts that have the same bucket and quorum.</summary>
    public async Task<KvOutcome<KvWriteResult>[]> PutManyAsync(
        string address, List<KvPut> puts, bool isMinimal, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, TargetWriter.Bulk(address, puts[0].Key.Bucket, puts[0].Options));
        message.Content = new ReadOnlyMemoryContent(Write(puts)) { Headers = { ContentType = Json } };
        if (isMinimal) Add(message.Headers, "Prefer", "return=minimal");
        using var response = await SendAsync(message, cancellationToken);
        if (response.StatusCode != HttpStatusCode.OK) throw await HttpErrors.ReadAsync(response, 0, cancellationToken);
        var results = (await ReadAsync(response, ClientJson.Default.PutResultsDocument, cancellationToken)).Results;
        return results.Length == puts.Count && Array.TrueForAll(results, static result => result is not null)
            ? Array.ConvertAll(results, OutcomeOf)
            : throw KvErrors.Internal("The server's answer does not have one result for each put.", null);
    }

    private static ReadOnlyMemory<byte> Write(List<KvPut> puts)
    {
        var buffer = new ArrayBufferWriter<byte>((int)puts.Sum(MaxLengthOf));
        using var json = new Utf8JsonWriter(buffer);
        json.WriteStartObject();
        json.WriteStartArray("puts"u8);
        foreach (var (key, bytes, options) in puts)
        {
            json.WriteStartObject();
            json.WriteString("key"u8, key.Key);
            json.WriteBase64String("value"u8, bytes.Span);
            if (options?.ContentType is { } type) json.WriteString("contentType"u8, type);
            if (options?.Context is { } context) json.WriteString("context"u8, context);
            if (options?.Condition is { MustBeAbsent: true }) json.WriteBoolean("ifAbsent"u8, true);
            if (options?.Ttl is { } ttl) json.WriteString("ttl"u8, ttl == TimeSpan.Zero ? "none" : TargetWriter.TtlOf(ttl));
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    private static KvOutcome<KvWriteResult> OutcomeOf(PutResultDocument result)
    {
        if (result.Status == (int)HttpStatusCode.NoContent)
            return result is { Context: null, ETag: null } ? Minimal : new(new KvWriteResult(result.Context, result.ETag), null);
        var (code, replicas) = (result.Code ?? KvCodes.Internal, result.Replicas ?? []);
        return new(null, new KvException(result.Status, code, result.Detail ?? code)
        {
            Needed = result.Needed,
            Got = result.Got,
            Replicas = [.. replicas.Select(static each => new ReplicaOutcome(each.Node, HttpErrors.StatusOf(each.Status), each.Detail))],
            IsCertainlyUndone = result.Outcome is { } outcome
                ? EnumText.Find<FailureOutcome>(outcome) == FailureOutcome.NotDone
                : KvErrors.IsUndone(code, replicas.Length),
            MayPass = KvErrors.MayPassLater(result.Status),
        });
    }
}
