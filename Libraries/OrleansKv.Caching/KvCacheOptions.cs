using OrleansKv.Client;
using OrleansKv.Client.Requests;
using OrleansKv.Coordination;

namespace OrleansKv.Caching;

/// <summary>The settings of a cache. Output caching uses the options named <c>OutputCache</c>.</summary>
public sealed record KvCacheOptions
{
    /// <summary>The name of the options for output caching.</summary>
    public const string OutputCacheName = "OutputCache";

    private static readonly TimeSpan LeastTimeout = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MostTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The bucket of the entries, which the cache sets to last-write-wins. Output caching uses <c>output-cache</c> instead. 1 to 64 of
    /// <c>A-Z a-z 0-9 . _ -</c>; default <c>cache</c>.
    /// </summary>
    public string Bucket { get; set; } = "cache";

    /// <summary>
    /// A prefix of all keys, so that applications can share a bucket. At most 256 printable ASCII characters; default none.
    /// </summary>
    public string KeyPrefix { get; set; } = "";

    /// <summary>How long a call waits. Leave room for a front door's failover after 2 s. 10 ms to 1 min; default 3 s.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Whether a failure of the cluster throws. If false, reads miss, writes are skipped, and a warning is logged once a minute. That loses
    /// sessions and logouts. Default true; for output caching false, where a miss is harmless and an eviction always throws.
    /// </summary>
    public bool ThrowOnFailure { get; set; } = true;

    /// <summary>The service key of the <see cref="IKvClient"/> to use. Default the unnamed client.</summary>
    public string? Client { get; set; }

    /// <summary>
    /// The most bytes that the bucket holds. Beyond them, the entries that expire soonest are evicted. It sets the bucket's quota and
    /// <c>evict</c>, so all users of a bucket need the same value. At least 1; default none, which leaves both as they are.
    /// </summary>
    public long? SizeLimit { get; set; }

    /// <summary>The properties that the cache needs. An entry is always replaced as a whole, so the last write is to win.</summary>
    internal BucketProperties Fit(BucketProperties found) => found with
    {
        Conflict = KvConflict.LastWriteWins,
        QuotaBytes = SizeLimit ?? found.QuotaBytes,
        Evicts = SizeLimit is not null || found.Evicts,
    };

    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it.</exception>
    internal void Validate()
    {
        if (!RequestCheck.IsBucket(Bucket))
            throw new ArgumentException($"{nameof(Bucket)} must be 1 to 64 of A-Z a-z 0-9 . _ -; it is '{Bucket}'.");
        if (KeyPrefix is not { Length: <= 256 } || KeyPrefix.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            throw new ArgumentException($"{nameof(KeyPrefix)} must be at most 256 characters from space to ~; it is '{KeyPrefix}'.");
        if (Timeout < LeastTimeout || Timeout > MostTimeout)
            throw new ArgumentException($"{nameof(Timeout)} must be {LeastTimeout} to {MostTimeout}; it is {Timeout}.");
        if (SizeLimit < 1) throw new ArgumentException($"{nameof(SizeLimit)} must be at least 1 byte; it is {SizeLimit}.");
    }
}
