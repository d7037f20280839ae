namespace OrleansKv.Client.Http;

internal sealed partial class HttpTransport
{
    /// <summary>A node fails this check while it is sick. A proxy that hides the route answers 4xx, which counts as passed.</summary>
    public async Task<bool> IsHealthyAsync(string address, CancellationToken cancellationToken)
    {
        using var response = await _http.GetAsync(new Uri($"{address}/health/writable"), cancellationToken);
        return (int)response.StatusCode < 500;
    }
}
