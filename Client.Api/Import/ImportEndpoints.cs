using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Coordination;
using OrleansKv.Redis;

namespace OrleansKv.Client.Api.Import;

/// <summary>Serves an import from Redis. A bulk write would not do: it has no NUL in keys, no exact expiry and no large values.</summary>
internal sealed class ImportEndpoints(
    ClusterGrains grains, FrontDoorAdmission admission, ClientLimits limits, JsonBody body, DoorQueue queue, ProblemWriter problems)
{
    /// <summary>Room for the largest value that a node can be set to take, in base64.</summary>
    internal const int MaxBytes = 86 << 20;

    private static readonly string Shape =
        $$"""The body must be {"bucket":"…","keys":[{"key":"…","value":"BASE64"},…]}, with up to {{BulkLimits.MaxPuts}} keys.""";

    public async Task DescribeAsync(HttpContext context) => await JsonText.WriteAsync(
        context, await grains.Import.DescribeAsync(), ImportJson.Default.ImportLimits);

    public async Task StoreAsync(HttpContext context)
    {
        var (document, bytes) = await ReadAsync(context);
        var budget = context.Features.Get<ClientBudget>();
        // Each key counts as a request, and the gate has counted the first one. Those over the limit stay pending.
        var keys = document.Keys.TakeWhile((_, i) => i == 0 || budget is null || limits.WaitOf(budget) is null).Select(static key =>
            new ImportedKey(key.Key, ImmutableCollectionsMarshal.AsImmutableArray(key.Value), key.ContentType, key.ExpiresAt));
        var batch = new ImportBatch([.. keys], document.IfAbsent);
        using var room = await queue.TakeTurnAsync(context, "import", new(document.Bucket, ""), bytes, batch.Keys.Length);
        if (room is null) return;
        var (error, statuses) = await grains.Import.StoreAsync(document.Bucket, batch);
        var results = document.Keys.Select((_, i) => EnumText.Of(statuses.ElementAtOrDefault(i)));
        await (error is null
            ? JsonText.WriteAsync(context, new ImportAnswer([.. results]), ImportJson.Default.ImportAnswer)
            : problems.WriteAsync(context, error));
    }

    private async Task<(ImportDocument Document, int Bytes)> ReadAsync(HttpContext context)
    {
        BodyReader.SetServerLimit(context, 2L * MaxBytes);
        var bytes = await body.ReadAsync(context, MaxBytes, context.Features.Get<ClientBudget>());
        using var parsing = admission.Reserve(bytes.Length) ?? throw FrontDoorAdmission.NoRoom();
        return (Read(bytes), bytes.Length);
    }

    private static ImportDocument Read(byte[] bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, ImportJson.Default.ImportDocument) is { Keys.Length: <= BulkLimits.MaxPuts } document
                && Array.TrueForAll(document.Keys, static key => key is not null) ? document : throw new BadInputException(Shape);
        }
        catch (JsonException)
        {
            throw new BadInputException(Shape);
        }
    }
}

[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record ImportDocument(string Bucket, ImportKeyDocument[] Keys, bool IfAbsent = false);

[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record ImportKeyDocument(string Key, byte[] Value, string? ContentType = null, long? ExpiresAt = null);

internal sealed record ImportAnswer(string[] Results);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ImportLimits))]
[JsonSerializable(typeof(ImportDocument))]
[JsonSerializable(typeof(ImportAnswer))]
internal sealed partial class ImportJson : JsonSerializerContext;
