using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Silo.Data;

namespace OrleansKv.Silo.Backup;

/// <summary>Sends records to a cluster, no faster than it takes them.</summary>
internal sealed class RestoreClient(Door door) : IDisposable
{
    private readonly HttpClient _http = door.Connect();

    /// <summary>Sees whether there is a cluster.</summary>
    /// <exception cref="CommandException">There is none.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (await TryAsync(HttpMethod.Get, "v1/cluster", null, cancellationToken) is not { } failure) return;
        throw new CommandException(
            $"No cluster answers on {door.Place}: {failure.Reason} "
            + "Start the new cluster first, or name its front door's port with --port.");
    }

    /// <summary>Sends records until they are stored.</summary>
    /// <exception cref="CommandException">They are refused for good, or were for too long.</exception>
    public async Task SendAsync(byte[] records, CancellationToken cancellationToken)
    {
        var since = Stopwatch.StartNew();
        for (var wait = Patience.FirstWait; ; wait = Patience.After(wait))
        {
            if (await TryAsync(HttpMethod.Post, "v1/cluster/restore", records, cancellationToken) is not { } failure) return;
            if (!failure.IsPassing) throw new CommandException($"The cluster refuses what the backup has: {failure.Reason}");
            // A cluster that limits its clients is slow, not broken.
            if (failure.IsRateLimit) since.Restart();
            if (since.Elapsed > Patience.Longest)
            {
                throw new CommandException(
                    $"The cluster has not taken some records for {Patience.Longest.TotalMinutes:0} minutes: {failure.Reason} "
                    + "Run the command again when that is mended: what is stored already does no harm.");
            }

            await Task.Delay(failure.RetryAfter + (wait * (0.5 + Random.Shared.NextDouble())), cancellationToken);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    /// <summary>Null when it went well.</summary>
    private async Task<Failure?> TryAsync(HttpMethod method, string path, byte[]? records, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(method, path);
        if (records is not null) request.Content = new ByteArrayContent(records);
        request.Content?.Headers.ContentType = new MediaTypeHeaderValue(RestoreEndpoint.MediaType);
        try
        {
            using var response = await _http.SendAsync(request, cancellationToken);
            if (response.IsSuccessStatusCode) return null;
            var body = await response.Content.ReadAsStringAsync(cancellationToken);
            var reason = ApiRequests.FieldOf(body, "detail") ?? $"status {(int)response.StatusCode}.";
            var isRateLimit = response.StatusCode == HttpStatusCode.TooManyRequests;
            var isPassing = isRateLimit || response.StatusCode is HttpStatusCode.RequestTimeout or >= HttpStatusCode.InternalServerError;
            return new Failure(reason, isPassing, isRateLimit, RateLimitHandler.WaitOf(response));
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return new Failure($"{Failures.ReasonOf(exception)}.", IsPassing: true);
        }
    }

    /// <param name="Reason">A sentence.</param>
    /// <param name="IsPassing">Whether another try may go better.</param>
    /// <param name="IsRateLimit">Whether the answer was 429.</param>
    /// <param name="RetryAfter">The wait that the cluster asks for.</param>
    private sealed record Failure(string Reason, bool IsPassing, bool IsRateLimit = false, TimeSpan RetryAfter = default);
}
