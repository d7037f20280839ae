using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Fakes;

/// <summary>Runs a bulk write as single puts.</summary>
public sealed partial class FakeCluster : IBulkGrain
{
    internal BulkRequest? LastBulk { get; private set; }

    async ValueTask<BulkResult> IBulkGrain.PutManyAsync(BulkRequest request, CancellationToken cancellationToken)
    {
        if (Fault is not null && await Fault(cancellationToken) is { } error) return new BulkResult(error, []);
        LastBulk = request;
        var results = new PutResult[request.Puts.Length];
        for (var i = 0; i < results.Length; i++) results[i] = await PutAsync(request.Single(i, DateTimeOffset.MaxValue), cancellationToken);
        return new BulkResult(null, [.. results]);
    }
}
