using OrleansKv.Client.Routing;

namespace OrleansKv.Client.Http;

/// <summary>Keeps the endpoints in step with service discovery.</summary>
internal sealed partial class HttpTransport
{
    private readonly ServiceNames? _services;
    private readonly Lock _discovery = new();

    public bool Discovers => _services is not null;

    public async Task DiscoverAsync(CancellationToken cancellationToken)
    {
        var urls = await _services!.ResolveAsync(cancellationToken);
        ImmutableArray<string> found = [.. urls.Select(AddressOf).Distinct().Order(StringComparer.Ordinal)];
        lock (_discovery)
        {
            if (found.SequenceEqual(Endpoints)) return;
            Endpoints = found;
            // It never becomes null again, because requests read it without the lock.
            if (_learned is not null || (!KnowsNodes && found.Length > 1)) _learned = new EndpointNodes(found);
        }
    }
}
