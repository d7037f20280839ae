using System.Collections.Immutable;
using System.Text.Json;
using OrleansKv.Access;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Replication;

namespace OrleansKv.Client.Api.Replication;

/// <summary>Manages links to other clusters, and takes their batches.</summary>
internal sealed class ReplicationEndpoints(ClusterGrains grains, RestoreEndpoint records, JsonBody json, ProblemWriter problems)
{
    /// <summary>Room for a chain of certificates.</summary>
    internal const int MaxLinkBytes = 64 << 10;

    private static readonly string[] BatchParameters = ["bucket"];

    public RequestDelegate Manage(LinkAction action) => async context =>
    {
        var request = new LinkRequest(action, context.Request.RouteValues["name"] as string ?? "");
        if (action is LinkAction.Add or LinkAction.Update)
            request = JsonInput.ReadObject(await json.ReadAsync(context, MaxLinkBytes)).EnumerateObject().Aggregate(request, With);
        var (error, view) = await grains.Replication.ManageAsync(request).AsTask().WaitAsync(context.RequestAborted);
        await (error is null ? JsonText.WriteAsync(context, view!, ApiJson.Default.ReplicationView) : problems.WriteAsync(context, error));
    };

    public async Task VerifyAsync(HttpContext context)
    {
        var request = JsonInput.ReadObject(await json.ReadAsync(context, MaxLinkBytes)).EnumerateObject()
            .Aggregate(new LinkRequest(LinkAction.Verify, (string)context.Request.RouteValues["name"]!), WithCheck);
        var reply = await grains.Replication.ManageAsync(request).AsTask().WaitAsync(context.RequestAborted);
        await (reply.Error is { } error
            ? problems.WriteAsync(context, error)
            : JsonText.WriteAsync(context, reply.Page!, ApiJson.Default.VerifiedPage));
    }

    public Task ReceiveAsync(HttpContext context)
    {
        var query = new QueryReader(context.Request.QueryString.Value);
        string? bucket = null;
        while (query.Read(BatchParameters)) bucket = query.DecodeValue();
        if (bucket is null) throw new BadInputException("The query parameter 'bucket' is missing.");
        return records.ReadAsync(context, "a batch of a link", async batch =>
        {
            var (error, receipt) = await grains.Replication.ReceiveAsync(bucket, batch).AsTask()
                .WaitAsync(context.RequestAborted);
            await (error is null
                ? JsonText.WriteAsync(context, receipt!, ApiJson.Default.BatchReceipt)
                : problems.WriteAsync(context, error));
        });
    }

    private static LinkRequest With(LinkRequest link, JsonProperty field) => field.Name switch
    {
        "name" when link.Action == LinkAction.Add => link with { Name = TextOf(field) },
        "buckets" => link with { Buckets = TextsOf(field) },
        "to" => link with { Target = link.Target with { Urls = TextsOf(field) } },
        "key" => link with { Target = link.Target with { Key = new PresentedKey(TextOf(field)) } },
        "ca" => link with { Target = link.Target with { Authority = TextOf(field) } },
        "allowHttp" => link with { Target = link.Target with { AllowsHttp = TruthOf(field) } },
        "overwrite" => link with { Overwrites = TruthOf(field) },
        "allowRevive" => link with { AllowsRevive = TruthOf(field) },
        _ => throw new BadInputException(
            $"The field '{field.Name}' is not known; known are: to, buckets, key, ca, allowHttp, allowRevive, overwrite, "
            + "and name for a new link."),
    };

    private static LinkRequest WithCheck(LinkRequest check, JsonProperty field) => field.Name switch
    {
        "bucket" => check with { Buckets = [TextOf(field)] },
        "after" => check with { After = TextOf(field) },
        "repair" => check with { Repairs = TruthOf(field) },
        "overwrite" => check with { Overwrites = TruthOf(field) },
        _ => throw new BadInputException($"The field '{field.Name}' is not known; known are: bucket, after, repair, overwrite."),
    };

    private static bool TruthOf(JsonProperty field) => field.Value.ValueKind is JsonValueKind.True or JsonValueKind.False
        ? field.Value.GetBoolean()
        : throw new BadInputException($"{field.Name} must be true or false.");

    private static string TextOf(JsonProperty field) =>
        JsonInput.TextOf(field.Value) ?? throw new BadInputException($"{field.Name} must be a text.");

    private static ImmutableArray<string> TextsOf(JsonProperty field) =>
        field.Value.ValueKind == JsonValueKind.Array && field.Value.GetArrayLength() > 0
            && field.Value.EnumerateArray().All(static each => each.ValueKind == JsonValueKind.String)
            ? [.. field.Value.EnumerateArray().Select(static each => each.GetString()!)]
            : throw new BadInputException($"{field.Name} must be a list of one or more texts.");
}
