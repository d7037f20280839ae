using OrleansKv.Client;
using OrleansKv.Client.Requests;

namespace OrleansKv.Caching;

/// <summary>The settings of a cache. They are checked when it is added.</summary>
public sealed record KvCacheOptions
{
    private static readonly TimeSpan LeastTimeout = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MostTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The bucket that holds the entries: 1 to 64 of <c>A-Z a-z 0-9 . _ -</c>. The cache makes it one that keeps the last write. Default
    /// <c>cache</c>; of output caching <c>output-cache</c>.
    /// </summary>
    public string Bucket { get; init; } = "cache";

    /// <summary>
    /// What all keys begin with, so that several applications can share a bucket: at most 256 characters from space to <c>~</c>. Default:
    /// nothing.
    /// </summary>
    public string KeyPrefix { get; init; } = "";

    /// <summary>
    /// How long a call waits for the cluster, 10 ms to 1 minute. Default 3 s: a front door asks another node when one has not answered for
    /// 2 s.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Whether a call fails when the cluster does, or does not answer in time. Default false: then a read finds nothing, a write is left
    /// out, and the log has a warning once a minute. Set it for sessions: ASP.NET leaves a session alone that it cannot read, but takes one
    /// that is not found for a new one, and replaces it.
    /// </summary>
    public bool ThrowOnFailure { get; init; }

    /// <summary>
    /// The name of the <see cref="IKvClient"/> to use, as <c>[FromKeyedServices]</c> has it; null, by default: the one without a name.
    /// </summary>
    public string? Client { get; init; }

    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it.</exception>
    internal void Validate()
    {
        if (!RequestCheck.IsBucket(Bucket))
            throw new ArgumentException($"{nameof(Bucket)} must be 1 to 64 of A-Z a-z 0-9 . _ -; it is '{Bucket}'.");
        if (KeyPrefix is not { Length: <= 256 } || KeyPrefix.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            throw new ArgumentException($"{nameof(KeyPrefix)} must be at most 256 characters from space to ~; it is '{KeyPrefix}'.");
        if (Timeout < LeastTimeout || Timeout > MostTimeout)
            throw new ArgumentException($"{nameof(Timeout)} must be {LeastTimeout} to {MostTimeout}; it is {Timeout}.");
    }
}
