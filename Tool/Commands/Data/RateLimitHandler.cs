using System.Diagnostics;
using System.Net;

namespace OrleansKv.Silo.Data;

/// <summary>After a 429, waits as <c>Retry-After</c> says and sends the request again. That is safe: it was not carried out.</summary>
internal sealed class RateLimitHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    /// <summary>How long one request waits in all. Then the caller gets the 429.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(65);

    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestBelieved = TimeSpan.FromDays(1);

    /// <summary>The wait that an answer asks for, in seconds or as a date; zero if it names none.</summary>
    public static TimeSpan WaitOf(HttpResponseMessage response)
    {
        var wait = response.Headers.RetryAfter?.Delta ?? (response.Headers.RetryAfter?.Date - DateTimeOffset.UtcNow);
        return TimeSpan.FromTicks(Math.Clamp(wait?.Ticks ?? 0, 0, LongestBelieved.Ticks));
    }

    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var since = Stopwatch.StartNew();
        while (true)
        {
            var response = await base.SendAsync(request, cancellationToken);
            var wait = WaitOf(response) + (ShortestWait * (1 + Random.Shared.NextDouble()));
            if (response.StatusCode != HttpStatusCode.TooManyRequests || since.Elapsed + wait > LongestWait) return response;
            response.Dispose();
            await Task.Delay(wait, cancellationToken);
        }
    }
}
