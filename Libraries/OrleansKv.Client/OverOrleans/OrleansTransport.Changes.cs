using OrleansKv.Changes;
using OrleansKv.Coordination;

namespace OrleansKv.Client.OverOrleans;

internal sealed partial class OrleansTransport
{
    /// <summary>Watches keep their gateway until it fails, because a silent one costs them a whole wait.</summary>
    private uint _watchKey = (uint)Random.Shared.Next();

    public async Task<KvChangePage> ReadChangesAsync(
        string address, string bucket, KvWatchOptions options, TimeSpan wait, CancellationToken cancellationToken)
    {
        var request = new ChangesRequest(options.Since, options.Prefix, options.PageSize, wait, options.WithValues);
        var key = Volatile.Read(ref _watchKey);
        try
        {
            // The coordinator only shows that the client is connected.
            var page = await CallAsync<ICoordinatorGrain, ChangePage>(
                address,
                (factory, _) => factory.GetGrain<IChangesGrain>(key % GatewayKeys.Count).ReadAsync(bucket, request, cancellationToken),
                cancellationToken);
            return page.Error is { } error
                ? throw CoordinatorErrors.Of(error, 0)
                : KvChangePage.Of([.. page.Changes.Select(ChangeOf)], options.Since, page.Next!, page.More);
        }
        catch (Exception exception) when (exception is OperationCanceledException or KvException { Status: >= 500 })
        {
            Interlocked.CompareExchange(ref _watchKey, key + 1, key);
            throw;
        }
    }

    private static (KvEntry, bool) ChangeOf(Change change) => (
        new(change.Key, [.. change.Versions.Select(Listed)], change.Error is { } error ? CoordinatorErrors.Of(error, 0) : null),
        change.IsDeleted);
}
