using OrleansKv.Client;

namespace OrleansKv.Silo.Data;

/// <summary>The cluster that a command talks to.</summary>
internal sealed class Cluster(Door door) : IAsyncDisposable
{
    /// <summary>The cluster has a limit of its own, and says so.</summary>
    public const int MostValueMiB = 64;

    /// <summary>Its address.</summary>
    public Uri Url => door.Url;

    /// <summary>For buckets and keys. Whoever types a command would rather hear soon that nobody answers.</summary>
    public KvClient Client { get; } = new(new KvClientOptions
    {
        Endpoints = [door.Url],
        AuthorityFile = door.Authority,
        AccessKey = door.Key,
        MaxValueBytes = MostValueMiB << 20,
        MaxRetries = 3,
    });

    /// <summary>For everything else.</summary>
    public HttpClient Http { get; } = door.Connect();

    /// <summary>Makes a client for a long row of requests, which waits out a rate limit.</summary>
    public KvClient CreateWaitingClient() => new(new KvClientOptions
    {
        Endpoints = [door.Url],
        AccessKey = door.Key,
        CreateHttpHandler = door.CreateHandler,
        Timeout = RateLimitHandler.LongestWait + TimeSpan.FromSeconds(10),
        AttemptTimeout = RateLimitHandler.LongestWait + TimeSpan.FromSeconds(10),
        MaxRetries = 3,
    });

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await Client.DisposeAsync();
    }
}
