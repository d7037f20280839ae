using System.Threading.Channels;
using OrleansKv.Changes;

namespace OrleansKv.Client.Api.Fakes;

/// <summary>Serves the pages that a test gives it. A request that may wait does so until there is one.</summary>
public sealed partial class FakeCluster : IChangesGrain
{
    internal Channel<ChangePage> Feed { get; } = Channel.CreateUnbounded<ChangePage>();

    async ValueTask<ChangePage> IChangesGrain.ReadAsync(string bucket, ChangesRequest request, CancellationToken cancellationToken)
    {
        Requests.Enqueue(request);
        if (Fault is not null && await Fault(cancellationToken) is { } error) return new(error, [], null, false);
        if (request.Wait > TimeSpan.Zero) return await Feed.Reader.ReadAsync(cancellationToken);
        return Feed.Reader.TryRead(out var page) ? page : new(null, [], "c0", false);
    }
}
