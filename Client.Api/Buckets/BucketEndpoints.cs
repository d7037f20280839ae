using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Membership;
using OrleansKv.Usage;

namespace OrleansKv.Client.Api.Buckets;

/// <summary>Reads and changes a bucket's properties.</summary>
internal sealed class BucketEndpoints(ICoordinators coordinators, JsonBody json, ProblemWriter problems)
{
    private static readonly string[] PutParameters = ["dead", "discard"];

    /// <summary>GET.</summary>
    public async Task GetAsync(HttpContext context)
    {
        var result = await coordinators.GetBucketAsync(BucketOf(context), context.RequestAborted);
        if (result.Properties is { } found && !EntityTags.Matches(context.Request.Headers.IfMatch, BucketChange.TagOf(found)))
            throw new BadInputException("The bucket's properties are not those of If-Match.", ProblemKind.PreconditionFailed);
        await AnswerAsync(context, result);
    }

    /// <summary>PUT and PATCH. A field that is left out takes the cluster's default in a PUT, and stays in a PATCH.</summary>
    public async Task ChangeAsync(HttpContext context)
    {
        var (bucket, (dead, discards), headers) = (RawPath.Of(context).GetBucket(), OptionsOf(context), context.Request.Headers);
        RequestHeaders.CheckDocument(headers, "the properties of a bucket", takesIfMatch: true);
        var change = BucketReader.Read(await json.ReadAsync(context), HttpMethods.IsPut(context.Request.Method));
        change = change with
        {
            Values = change.Values with
            {
                DeadNodes = dead,
                DiscardSiblings = discards,
                KeepsConflictUnderKeys = headers.ContainsKey("X-Kv-Keep-Conflict"),
            },
            // Every bucket has properties, so a star always matches.
            IfMatch = EntityTags.ReadCondition(headers, isDelete: false) is { ETags: not ["*"] and var tags } ? [.. tags] : null,
        };
        var (result, former) = await coordinators.ChangeBucketAsync(bucket, change, context.RequestAborted);
        await AnswerAsync(context, result, result.Properties is { } inForce ? change.ResetBetween(former!, inForce) : BucketFields.None);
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

    private Task AnswerAsync(HttpContext context, BucketResult result, BucketFields reset = BucketFields.None)
    {
        if (result.Error is { } error) return problems.WriteAsync(context, error);
        if (result.Properties is not { } properties)
            throw new InvalidOperationException("The coordinator answered with neither properties nor an error.");
        context.Response.Headers.ETag = EntityTags.Quote(BucketChange.TagOf(properties));
        var document = BucketDocument.Of(properties) with { Reset = reset == BucketFields.None ? null : [.. BucketChange.NamesOf(reset)] };
        return JsonText.WriteAsync(context, document, ApiJson.Default.BucketDocument);
    }

    /// <summary>The coordinator checks the names, because a bucket's administrator may not see the cluster's nodes.</summary>
    private static (string? Dead, bool DiscardsSiblings) OptionsOf(HttpContext context)
    {
        var query = new QueryReader(context.Request.QueryString.Value);
        var (dead, discard) = (default(string), default(string));
        while (query.Read(PutParameters))
        {
            if (query.Name is "dead") dead = query.DecodeValue();
            else discard = query.DecodeValue();
        }

        if (discard is not (null or "siblings")) throw new BadInputException("discard must be \"siblings\".");
        return dead is not null && Array.Exists(dead.Split(','), string.IsNullOrWhiteSpace)
            ? throw new BadInputException("dead must be node names with commas between, such as node-4,node-5.")
            : (dead, discard is not null);
    }

    private static string BucketOf(HttpContext context)
    {
        var bucket = RawPath.Of(context).GetBucket();
        if (!QueryReader.IsEmpty(context.Request.QueryString.Value))
            throw new BadInputException("A read of a bucket takes no query parameters.");
        return bucket;
    }
}
