using OrleansKv.Client;

namespace OrleansKv.Providers;

/// <summary>Settings of a stream provider, under its name. An Orleans client uses only the first three.</summary>
public sealed class KvStreamOptions
{
    /// <summary>
    /// The bucket, which the first silo creates. Services and providers can share it. 1 to 64 of <c>A-Z a-z 0-9 . _ -</c>;
    /// default <c>orleans-streams</c>.
    /// </summary>
    public string Bucket { get; set; } = "orleans-streams";

    /// <summary>The service key of the <see cref="IKvClient"/> to use. Default the client of clustering, else the unnamed one.</summary>
    public string? Client { get; set; }

    /// <summary>How long a start keeps trying while the store is unavailable. 0 to 1 day; default 2 min.</summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>The queues that the streams are spread over. It cannot change once a silo has started. 1 to 1,024; default 8.</summary>
    public int Queues { get; set; } = 8;

    /// <summary>How long delivered events are kept, so that consumers can rewind. 1 s to 3,650 days; default 1 day.</summary>
    public TimeSpan Retention { get; set; } = TimeSpan.FromDays(1);

    /// <summary>The size of a queue beyond which its oldest delivered events are removed. 1 KiB to 1 TiB; default 256 MiB.</summary>
    public long RetentionBytes { get; set; } = 256 << 20;

    /// <summary>The memory for each queue's recent events. Slower consumers read from the store. 64 KiB to 1 GiB; default 8 MiB.</summary>
    public int CacheBytes { get; set; } = 8 << 20;

    /// <summary>The most sends that a consumer gets in one call. They fail and are retried together. 1 to 1,000; default 1.</summary>
    public int BatchSize { get; set; } = 1;

    internal void Validate()
    {
        const string options = nameof(KvStreamOptions);
        TableServices.CheckStartTimeout(options, StartTimeout);
        TableServices.Check(Queues is >= 1 and <= 1_024, options, Queues, "1 to 1,024");
        TableServices.Check(Retention >= TimeSpan.FromSeconds(1) && Retention.TotalDays <= 3_650, options, Retention, "1 s to 3,650 days");
        TableServices.Check(RetentionBytes is >= 1 << 10 and <= 1L << 40, options, RetentionBytes, "1 KiB to 1 TiB");
        TableServices.Check(CacheBytes is >= 64 << 10 and <= 1 << 30, options, CacheBytes, "64 KiB to 1 GiB");
        TableServices.Check(BatchSize is >= 1 and <= 1_000, options, BatchSize, "1 to 1,000");
    }
}
