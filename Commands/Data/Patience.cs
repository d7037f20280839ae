using OrleansKv.Client;

namespace OrleansKv.Commands.Data;

/// <summary>Tries again while a cluster lacks nodes or limits the rate of requests.</summary>
internal static class Patience
{
    public static readonly Backoff Retry = Backoff.FromMilliseconds(100, 5_000);

    /// <summary>So long it is tried again: a node that was restarted is back by then.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromMinutes(3);

    /// <summary>A rate limit is no failure, and many requests share it: one of them may have to wait long.</summary>
    private static readonly TimeSpan LongestLimited = TimeSpan.FromHours(1);

    /// <summary>Runs a request that can safely be repeated.</summary>
    /// <exception cref="KvException">The cluster refused it, or did not take it for minutes.</exception>
    public static Task<T> TryAsync<T>(Func<Task<T>> attempt, CancellationToken cancellationToken) =>
        TryAsync(() => WithinRateAsync(attempt, cancellationToken), static _ => { }, cancellationToken);

    /// <summary>Tries again while the cluster is unavailable, and tells <paramref name="failed"/> of each failure.</summary>
    public static Task<T> TryAsync<T>(Func<Task<T>> attempt, Action<KvException> failed, CancellationToken cancellationToken) =>
        RepeatAsync(attempt, static status => status is 408 or 502 or 503 or 504, Longest, failed, cancellationToken);

    /// <summary>Sends one request until the rate limit admits it.</summary>
    public static Task<T> WithinRateAsync<T>(Func<Task<T>> attempt, CancellationToken cancellationToken) =>
        RepeatAsync(attempt, static status => status == 429, LongestLimited, static _ => { }, cancellationToken);

    /// <summary>Tries again while <paramref name="goesOn"/> agrees. It gets each failure, and the time since the first.</summary>
    public static async Task<T> RepeatAsync<T>(
        Func<Task<T>> attempt, Func<KvException, TimeSpan, bool> goesOn, Backoff retry, CancellationToken cancellationToken)
    {
        var since = new Stopwatch();
        for (var wait = retry.First; ; wait = retry.After(wait))
        {
            try
            {
                return await attempt();
            }
            catch (KvException exception)
            {
                if (!goesOn(exception, since.Elapsed)) throw;
                since.Start();
                await Task.Delay((exception.RetryAfter ?? (wait / 2)) + (wait * Random.Shared.NextDouble()), cancellationToken);
            }
        }
    }

    /// <summary>The failure to throw for a plain HTTP request that may be repeated.</summary>
    public static KvException Passing(HttpStatusCode status, string reason, TimeSpan retryAfter = default) =>
        new(status == HttpStatusCode.TooManyRequests ? KvCodes.TooManyRequests : KvCodes.ClusterUnavailable, reason)
        {
            RetryAfter = retryAfter > TimeSpan.Zero ? retryAfter : null,
        };

    private static Task<T> RepeatAsync<T>(
        Func<Task<T>> attempt, Func<int, bool> mayPass, TimeSpan longest, Action<KvException> failed, CancellationToken cancellationToken)
    {
        return RepeatAsync(attempt, GoesOn, Retry, cancellationToken);

        bool GoesOn(KvException failure, TimeSpan waited)
        {
            if (!mayPass(failure.Status) || waited + failure.RetryAfter.GetValueOrDefault() >= longest) return false;
            failed(failure);
            return true;
        }
    }
}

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
