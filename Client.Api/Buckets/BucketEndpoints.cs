using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Membership;
using OrleansKv.Usage;

namespace OrleansKv.Client.Api.Buckets;

/// <summary>Reads and replaces a bucket's properties.</summary>
internal sealed class BucketEndpoints(ICoordinators coordinators, JsonBody json, ProblemWriter problems)
{
    private static readonly string[] PutParameters = ["dead"];

    /// <summary>GET.</summary>
    public async Task GetAsync(HttpContext context) =>
        await AnswerAsync(context, await coordinators.GetBucketAsync(BucketOf(context), context.RequestAborted));

    /// <summary>PUT: replaces all properties; a field that is left out takes the cluster's default.</summary>
    public async Task PutAsync(HttpContext context)
    {
        var (bucket, dead) = (RawPath.Of(context).GetBucket(), DeadNodesOf(context));
        RequestHeaders.CheckDocument(context.Request.Headers, "the properties of a bucket");
        var body = await json.ReadAsync(context);
        var cluster = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken _) => cluster.GetClusterAsync(), context.RequestAborted);
        var properties = BucketReader.Read(body, cluster.Defaults) with { DeadNodes = dead };
        properties = properties with { KeepsConflictUnderKeys = context.Request.Headers.ContainsKey("X-Kv-Keep-Conflict") };
        var result = await coordinators.PutBucketAsync(bucket, properties, context.RequestAborted);
        if (properties.QuotaBytes is not null && result.Properties is { QuotaBytes: null })
            throw new BadInputException("The coordinator runs an earlier release, and has set all properties but the quota.");
        await AnswerAsync(context, result);
    }

    /// <summary>GET of its keys and bytes.</summary>
    public async Task GetUsageAsync(HttpContext context)
    {
        var bucket = BucketOf(context);
        var (error, usage) = await coordinators.AskAsync(
            (IClusterGrain cluster, CancellationToken _) => cluster.GetUsageAsync(bucket), context.RequestAborted);
        if (error is not null) await problems.WriteAsync(context, error);
        else await JsonText.WriteAsync(context, usage[0], ApiJson.Default.BucketUsage);
    }

    private Task AnswerAsync(HttpContext context, BucketResult result) => result switch
    {
        { Error: { } error } => problems.WriteAsync(context, error),
        { Properties: { } properties } => JsonText.WriteAsync(context, BucketDocument.Of(properties), ApiJson.Default.BucketDocument),
        _ => throw new InvalidOperationException("The coordinator answered with neither properties nor an error."),
    };

    /// <summary>The coordinator checks the names, because a bucket's administrator may not see the cluster's nodes.</summary>
    private static string? DeadNodesOf(HttpContext context)
    {
        var query = new QueryReader(context.Request.QueryString.Value);
        string? dead = null;
        while (query.Read(PutParameters)) dead = query.DecodeValue();
        return dead is not null && Array.Exists(dead.Split(','), string.IsNullOrWhiteSpace)
            ? throw new BadInputException("dead must be node names with commas between, such as node-4,node-5.")
            : dead;
    }

    private static string BucketOf(HttpContext context)
    {
        var bucket = RawPath.Of(context).GetBucket();
        if (!QueryReader.IsEmpty(context.Request.QueryString.Value))
            throw new BadInputException("A read of a bucket takes no query parameters.");
        return bucket;
    }
}
