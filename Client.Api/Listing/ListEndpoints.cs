using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Listing;

namespace OrleansKv.Client.Api.Listing;

/// <summary>Lists buckets and keys: a page at a time, or all keys as a stream.</summary>
internal sealed class ListEndpoints(ICoordinators coordinators, KeyStream stream, ProblemWriter problems)
{
    /// <summary>GET of the buckets.</summary>
    public async Task GetBucketsAsync(HttpContext context)
    {
        var query = ListQuery.Parse(context.Request.QueryString.Value, ListQuery.OfBuckets);
        var page = await coordinators.AskAsync((IListingGrain lists, CancellationToken token) =>
            lists.ListBucketsAsync(query.After, query.Limit, token), context.RequestAborted);
        if (page.Error is not null)
            await problems.WriteAsync(context, page.Error);
        else
            await JsonText.WriteAsync(context, new BucketsDocument(page.Names, page.Next), ApiJson.Default.BucketsDocument);
    }

    /// <summary>GET of a bucket's keys.</summary>
    public async Task GetKeysAsync(HttpContext context)
    {
        var isStream = Negotiation.Prefers(context.Request.Headers.Accept, KeyStream.MediaType);
        var bucket = RawPath.Of(context).GetBucket();
        var query = ListQuery.Parse(context.Request.QueryString.Value, isStream ? ListQuery.OfStream : ListQuery.OfKeys);
        if (isStream)
        {
            await stream.WriteAsync(context, bucket, query);
            return;
        }
        if (query.WithValues == true)
            throw new BadInputException($"values=true needs 'Accept: {KeyStream.MediaType}': values come as a stream only.");

        var request = new KeyListRequest(bucket, query.Prefix, query.After, query.Limit);
        var page = await coordinators.AskAsync((IListingGrain lists, CancellationToken token) => lists.ListKeysAsync(request, token),
            context.RequestAborted);
        context.Response.Headers.Vary = "Accept";
        if (page.Error is not null)
            await problems.WriteAsync(context, page.Error);
        else
            await JsonText.WriteAsync(context, new KeysDocument(page.Names, page.Next), ApiJson.Default.KeysDocument);
    }
}
