using System.Runtime.InteropServices;
using System.Text.Json.Serialization;
using OrleansKv.Backup;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Backup;

/// <summary>Takes what a backup has, some at a time.</summary>
internal sealed class RestoreEndpoint(ClusterGrains grains, FrontDoorAdmission admission, BodyReader bodies, ProblemWriter problems)
{
    /// <summary>No form of a web page can send it.</summary>
    internal const string MediaType = "application/octet-stream";

    /// <summary>The largest body: a record may be as large in a store, with all siblings of a key.</summary>
    internal const int MaxBytes = 128 * 1024 * 1024;

    private static readonly string[] Parameters = ["step"];

    public Task PostAsync(HttpContext context)
    {
        var step = StepOf(context.Request);
        return ReadAsync(context, "records of a backup", async body =>
        {
            var receipt = await RunAsync(grains.Restore, step, body).WaitAsync(context.RequestAborted);
            if (receipt.Error is { } error) await problems.WriteAsync(context, error);
            else if (step is null) context.Response.StatusCode = StatusCodes.Status204NoContent;
            else await JsonText.WriteAsync(context, receipt, RestoreJson.Default.RestoreReceipt);
        });
    }

    /// <summary>Reads a body of records, and holds room for it while it is used.</summary>
    public async Task ReadAsync(HttpContext context, string what, Func<BackupRecords, Task> use)
    {
        if (context.Request.GetTypedHeaders().ContentType?.MediaType.Equals(MediaType, StringComparison.OrdinalIgnoreCase) != true)
            throw new BadInputException(
                $"The body must be {what}, with Content-Type: {MediaType}.", ProblemKind.UnsupportedMediaType);
        BodyReader.SetServerLimit(context, 2L * MaxBytes);
        var records = await bodies.ReadAsync(context, "body", MaxBytes);
        using var room = admission.Reserve(records.Length) ?? throw FrontDoorAdmission.NoRoom();
        await use(new BackupRecords(ImmutableCollectionsMarshal.AsImmutableArray(records)));
    }

    private static async Task<RestoreReceipt> RunAsync(IRestoreGrain grain, RestoreStep? step, BackupRecords body) => step is null
        ? new() { Error = await grain.RestoreAsync(body) }
        : await (grain as IRestoreStepGrain ?? grain.AsReference<IRestoreStepGrain>()).RunAsync(step.Value, body);

    private static RestoreStep? StepOf(HttpRequest request)
    {
        RestoreStep? step = null;
        for (var query = new QueryReader(request.QueryString.Value); query.Read(Parameters);)
        {
            step = query.DecodeValue() switch
            {
                "check" => RestoreStep.Check,
                "store" => RestoreStep.Store,
                "access" => RestoreStep.Access,
                "compare" => RestoreStep.Compare,
                "replace" => RestoreStep.Replace,
                "mark" => RestoreStep.Mark,
                _ => throw new BadInputException("step must be 'check', 'mark', 'store', 'access', 'compare' or 'replace'."),
            };
        }
        return step;
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(RestoreReceipt))]
internal sealed partial class RestoreJson : JsonSerializerContext;
