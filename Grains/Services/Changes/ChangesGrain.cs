using Orleans.Concurrency;
using Orleans.GrainDirectory;
using OrleansKv.Changes;
using OrleansKv.Coordination.Walks;
using OrleansKv.Listing;
using OrleansKv.Pinning;

namespace OrleansKv.Services.Changes;

/// <summary>The clients' door to the feeds, on the silo that took the request.</summary>
[StatelessWorker(1), Reentrant, GrainDirectory(PinnedPlacement.Directory), KeepAlive]
internal sealed class ChangesGrain(FeedReader reader, SharedPages shared, ChangesOptions options) : Grain, IChangesGrain, IOpenToClients
{
    public async ValueTask<ChangePage> ReadAsync(string bucket, ChangesRequest request, CancellationToken cancellationToken) =>
        reader.Readers >= options.MaxWatchers
            ? new(FeedErrors.TooMany(options.MaxWatchers), [], null, false)
            : await shared.ReadAsync(reader, bucket, request, (sent, token) => MakePageAsync(bucket, sent, token), cancellationToken);

    private async Task<ChangePage> MakePageAsync(string bucket, ChangesRequest request, CancellationToken cancellationToken)
    {
        var detail = request.WithValues ? FeedDetail.Values : FeedDetail.Names;
        var query = new FeedQuery(bucket, request.Prefix ?? "", request.Limit ?? ListLimits.DefaultPage, RangeReplicas.MaxBytes, detail);
        var page = await reader.ReadAsync(query, request.Since, request.Wait, cancellationToken);
        var changes = page.Items.Select(item => request.WithValues
            ? new Change(item.Key, item.IsDeleted, [.. item.Set.Siblings.Select(static version => version.Content)], item.Error)
            : new Change(item.Key, item.IsDeleted, []));
        return new ChangePage(page.Error, [.. changes], page.Next?.Write(bucket), page.More);
    }
}
