using System.Net;
using System.Text.Json.Serialization;
using OrleansKv.Client.Transport;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Http;

internal sealed partial class HttpTransport
{
    public async Task<KvAppendResult> AppendAsync(
        string address, ObjectKey partition, ReadOnlyMemory<byte>[] values, KvAppendOptions options, CancellationToken cancellationToken)
    {
        var isBatch = values.Length > 1;
        using var message = new HttpRequestMessage(HttpMethod.Post, TargetWriter.Append(address, partition, isBatch, options));
        message.Content = new ReadOnlyMemoryContent(!isBatch ? values[0] : JsonSerializer.SerializeToUtf8Bytes(
            new(Array.ConvertAll(values, value => new BatchValue(value, options.ContentType))), PartitionJson.Default.AppendBatch));
        if (isBatch) message.Content.Headers.ContentType = Json;
        else if (options.ContentType is { } type) Add(message.Content.Headers, "Content-Type", type);
        Add(message.Headers, IdHeader, options.IdempotencyKey!);
        using var response = await SendAsync(message, cancellationToken);
        if (response.StatusCode != HttpStatusCode.Created) throw await HttpErrors.ReadAsync(response, 0, cancellationToken);
        var entries = isBatch
            ? (await ReadAsync(response, PartitionJson.Default.AppendedBatch, cancellationToken)).Entries
            : [await ReadAsync(response, PartitionJson.Default.AppendedEntry, cancellationToken)];
        return entries.Length == values.Length
            ? new(Array.ConvertAll(entries, static entry => entry.Key), entries[^1].Number)
            : throw KvErrors.Internal("The server's answer does not have one key for each value.", null);
    }

    public async Task TrimAsync(string address, ObjectKey partition, string? to, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Delete, TargetWriter.Trim(address, partition, to));
        using var response = await SendAsync(message, cancellationToken);
        if (response.StatusCode is not (HttpStatusCode.NoContent or HttpStatusCode.Accepted))
            throw await HttpErrors.ReadAsync(response, 0, cancellationToken);
    }
}

internal sealed record BatchValue(ReadOnlyMemory<byte> Value, string? ContentType);

internal sealed record AppendBatch(BatchValue[] Values);

internal sealed record AppendedEntry([property: JsonRequired] string Key, [property: JsonRequired] long Number);

internal sealed record AppendedBatch([property: JsonRequired] AppendedEntry[] Entries);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(AppendBatch))]
[JsonSerializable(typeof(AppendedBatch))]
internal sealed partial class PartitionJson : JsonSerializerContext;
