using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Partitions;

namespace OrleansKv.Client.Api.Partitions;

/// <summary>
/// Appends to a partition, and trims it. No second node is tried: without an idempotency key, the first call could still take effect.
/// </summary>
internal sealed class PartitionEndpoints(
    ClusterGrains grains, ApiOptions options, BodyReader bodies, JsonBody json, DoorQueue queue, ClientLimits limits,
    ProblemWriter problems)
{
    public const string Path = "/v1/buckets/{bucket}/partitions/{partition}", BatchPath = Path + "/batch";

    private static readonly string[] OfAppend = ["expect", "ttl", "timeout"], OfTrim = ["to", "timeout"];

    /// <summary>Base64 takes four bytes for three. The rest is for names and media types.</summary>
    public static int MaxBatchBytes(ApiOptions options) => (int)Math.Min(Array.MaxLength, (2L * options.MaxValueBytes) + (1 << 20));

    public async Task AppendAsync(HttpContext context)
    {
        var isBatch = RawPath.Of(context).Route == RawRoute.PartitionBatch;
        if (await RunAppendAsync(context, isBatch) is not var (error, keys, last)) return;
        if (error is not null)
        {
            await problems.WriteAsync(context, error, writer =>
            {
                if (error.Code == KvErrorCode.PreconditionFailed) writer.WriteNumber("last"u8, last);
            });
            return;
        }

        context.Response.StatusCode = StatusCodes.Status201Created;
        if (!isBatch) context.Response.Headers.Location = $"../keys/{Uri.EscapeDataString(keys[0])}";
        await JsonText.SendAsync(context, Write(keys, last, isBatch), "application/json");
    }

    public async Task TrimAsync(HttpContext context)
    {
        var ((bucket, partition), headers) = (RawPath.Of(context).GetKey(), context.Request.Headers);
        var (query, to) = ReadQuery(context, OfTrim);
        CheckHeaders(headers, "a trim");
        var request = new TrimRequest(bucket, partition, to)
        {
            IdempotencyKey = RequestHeaders.IdempotencyKeyOf(headers),
            Timeout = DoorQueue.LeftOf(context, query.Timeout),
        };
        var result = await grains.Partitions.TrimAsync(request, context.RequestAborted);
        if (result.NeedsDeletion) await StartDeletionAsync(context, request);
        else if (result.Error is { } error) await problems.WriteAsync(context, error);
        else context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    /// <summary>The first of the known parameters is returned as it is.</summary>
    private static (ObjectQuery Query, string? First) ReadQuery(HttpContext context, string[] known)
    {
        var (query, first) = (default(ObjectQuery), default(string));
        for (var reader = new QueryReader(context.Request.QueryString.Value); reader.Read(known);)
        {
            if (reader.Name.SequenceEqual(known[0])) first = reader.DecodeValue();
            else query = query.With(reader.Name, reader.DecodeValue());
        }

        return (query, first);
    }

    private static void CheckHeaders(IHeaderDictionary headers, string what)
    {
        RequestHeaders.CheckWrite(headers);
        if (headers.IfMatch.Count > 0 || headers.IfNoneMatch.Count > 0 || headers.ContainsKey(HeaderNames.Context))
            throw new BadInputException($"If-Match, If-None-Match and {HeaderNames.Context} are not supported for {what}.");
    }

    private static ReadOnlyMemory<byte> Write(ImmutableArray<string> keys, long last, bool isBatch)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, JsonText.Options);
        if (isBatch)
        {
            writer.WriteStartObject();
            writer.WriteStartArray("entries"u8);
        }

        foreach (var (i, key) in keys.Index())
        {
            writer.WriteStartObject();
            writer.WriteString("key"u8, key);
            writer.WriteNumber("number"u8, last - keys.Length + 1 + i);
            writer.WriteEndObject();
        }

        if (isBatch)
        {
            writer.WriteEndArray();
            writer.WriteEndObject();
        }

        writer.Flush();
        return buffer.WrittenMemory;
    }

    /// <summary>Null if it was refused and answered. The body and its room are let go before the client has to read.</summary>
    private async Task<AppendResult?> RunAppendAsync(HttpContext context, bool isBatch)
    {
        var ((bucket, partition), headers) = (RawPath.Of(context).GetKey(), context.Request.Headers);
        var (query, expect) = ReadQuery(context, OfAppend);
        long? expected = expect is null ? null
            : long.TryParse(expect, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : throw new BadInputException($"expect is '{expect}'; it must be the partition's last number, or 0.");
        CheckHeaders(headers, "an append");
        var (budget, type) = (context.Features.Get<ClientBudget>(), isBatch ? null : RequestHeaders.ContentTypeOf(headers));
        if (isBatch) BodyReader.SetServerLimit(context, 2L * MaxBatchBytes(options));
        var body = isBatch
            ? await json.ReadAsync(context, MaxBatchBytes(options), budget)
            : await bodies.ReadAsync(context, "value", options.MaxValueBytes, budget);
        using var room = await queue.TakeTurnAsync(context, bucket, body.Length);
        if (room is null) return null;
        BodyDigests.Check(headers, body);
        var values = isBatch
            ? BatchReader.Read(body, options.MaxValueBytes)
            : [new(ImmutableCollectionsMarshal.AsImmutableArray(body), type)];
        var request = new AppendRequest(bucket, partition, values)
        {
            Expect = expected,
            IdempotencyKey = RequestHeaders.IdempotencyKeyOf(headers),
            Ttl = query.Ttl,
            Timeout = DoorQueue.LeftOf(context, query.Timeout),
        };
        DoorQueue.TicketOf(context)?.Charge(keys: request.Values.Length);
        // Each value counts as a request. The gate has counted the first one.
        if (budget is not null) limits.SpendRequests(budget, request.Values.Length - 1);
        return await grains.Partitions.AppendAsync(request, context.RequestAborted);
    }

    private async Task StartDeletionAsync(HttpContext context, TrimRequest trim)
    {
        if (trim.IdempotencyKey is not null)
            throw new BadInputException("Idempotency-Key is supported for a trim only in a linearizable bucket.");
        var (error, started) = await grains.Cluster.StartTrimAsync(trim.Bucket, trim.Partition, trim.To).AsTask()
            .WaitAsync(context.RequestAborted);
        if (error is not null)
        {
            await problems.WriteAsync(context, error);
            return;
        }

        context.Response.StatusCode = StatusCodes.Status202Accepted;
        await JsonText.WriteAsync(context, started[0], ApiJson.Default.DeletionStatus);
    }
}
