using System.Globalization;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.Backup;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Backup;

/// <summary>The routes that <c>kv backup</c> reads a cluster through.</summary>
internal sealed class BackupEndpoints(ClusterGrains grains, BodyReader bodies, ProblemWriter problems)
{
    /// <summary>Enough for the most keys of a page, each of the greatest length and with every character escaped.</summary>
    internal const int MaxBodyBytes = 28 << 20;

    public async Task DescribeAsync(HttpContext context)
    {
        var (error, source) = await grains.Backup.DescribeAsync().AsTask().WaitAsync(context.RequestAborted);
        context.Response.Headers.CacheControl = "no-store";
        if (error is not null) await problems.WriteAsync(context, error);
        else await JsonText.WriteAsync(context, source!, BackupApiJson.Default.BackupSource);
    }

    public Task ReadAsync(HttpContext context)
    {
        var query = Parse(context, "cluster", "catalog", "range", "from", "bucket");
        var cursor = new BackupCursor(
            Text(query, "cluster"), Number<long>(query, "catalog"), Number<int>(query, "range"), Number<ulong>(query, "from"),
            query.GetValueOrDefault("bucket"))
        {
            Pass = PassOf(context.Request),
        };
        return AnswerAsync(context, cursor);
    }

    public async Task ReadChangedAsync(HttpContext context)
    {
        var cursor = await ReadBodyAsync(context, BackupApiJson.Default.BackupCursor);
        await AnswerAsync(context, cursor.Keys is null ? throw new BadInputException("The body has no keys.") : cursor);
    }

    public async Task FollowAsync(HttpContext context)
    {
        var request = await ReadBodyAsync(context, BackupApiJson.Default.HistoryRequest);
        var reply = await grains.Backup.FollowAsync(request).AsTask().WaitAsync(context.RequestAborted);
        if (reply.Error is { } error) await problems.WriteAsync(context, error);
        else await JsonText.WriteAsync(context, reply, BackupApiJson.Default.HistoryReply);
    }

    /// <summary>Answers with a line of JSON, and the records behind it.</summary>
    private async Task AnswerAsync(HttpContext context, BackupCursor cursor)
    {
        var (error, head, records) = await grains.Backup.ReadAsync(cursor).AsTask().WaitAsync(context.RequestAborted);
        if (error is not null)
        {
            await problems.WriteAsync(context, error);
            return;
        }

        byte[] line = [.. JsonSerializer.SerializeToUtf8Bytes(head!, BackupApiJson.Default.BackupPageHead), (byte)'\n'];
        var response = context.Response;
        response.Headers.CacheControl = "no-store";
        response.ContentType = RestoreEndpoint.MediaType;
        response.ContentLength = line.Length + records.Sum(static chunk => (long)chunk.Value.Length);
        await ResponseBody.WriteAsync(context, line);
        foreach (var chunk in records) await ResponseBody.WriteAsync(context, chunk.Value.AsMemory());
    }

    public async Task CompleteAsync(HttpContext context)
    {
        var query = Parse(context, "cluster", "began");
        var (cluster, began) = (Text(query, "cluster"), Number<long>(query, "began"));
        if (await grains.Backup.CompleteAsync(cluster, began).AsTask().WaitAsync(context.RequestAborted) is { } error)
            await problems.WriteAsync(context, error);
        else
            context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private async Task<T> ReadBodyAsync<T>(HttpContext context, JsonTypeInfo<T> type)
    {
        Parse(context);
        if (!context.Request.HasJsonContentType())
            throw new BadInputException("The body must have Content-Type: application/json.", ProblemKind.UnsupportedMediaType);
        BodyReader.SetServerLimit(context, 2L * MaxBodyBytes);
        var body = await bodies.ReadAsync(context, "body", MaxBodyBytes);
        try
        {
            return JsonSerializer.Deserialize(body, type) ?? throw new JsonException();
        }
        catch (JsonException exception)
        {
            throw new BadInputException($"The body is not as 'kv backup' sends it, at {exception.Path ?? "$"}.");
        }
    }

    private static Guid? PassOf(HttpRequest request) => !request.Headers.TryGetValue(BackupCursor.PassHeader, out var text) ? null
        : Guid.TryParse(text, out var pass) ? pass
        : throw new BadInputException($"{BackupCursor.PassHeader} must be one UUID.");

    private static Dictionary<string, string> Parse(HttpContext context, params string[] known)
    {
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        var reader = new QueryReader(context.Request.QueryString.Value);
        while (reader.Read(known)) values[reader.Name.ToString()] = reader.DecodeValue();
        return values;
    }

    private static string Text(Dictionary<string, string> query, string name) =>
        query.GetValueOrDefault(name) ?? throw new BadInputException($"The query parameter '{name}' is missing.");

    private static T Number<T>(Dictionary<string, string> query, string name) where T : struct, INumber<T>, IMinMaxValue<T> =>
        T.TryParse(Text(query, name), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new BadInputException($"The query parameter '{name}' must be a whole number from 0 to {T.MaxValue}.");
}

/// <summary>Strict, so that the tool never takes another server's answer for an empty cluster.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(BackupSource))]
[JsonSerializable(typeof(BackupPageHead))]
[JsonSerializable(typeof(BackupCursor))]
[JsonSerializable(typeof(HistoryRequest))]
[JsonSerializable(typeof(HistoryReply))]
internal sealed partial class BackupApiJson : JsonSerializerContext;
