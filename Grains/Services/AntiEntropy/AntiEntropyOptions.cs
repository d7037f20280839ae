namespace OrleansKv.AntiEntropy;

/// <summary>Anti-entropy compares replicas by Merkle trees and repairs them. One comparison is an exchange.</summary>
public sealed record AntiEntropyOptions
{
    /// <summary>Time between exchanges of a range with one peer. Each costs two messages. 100 ms to 30 days; default 60 s.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The share of the interval by which an exchange may come early, at random. 0 to 0.9; default 0.25.</summary>
    public double Jitter { get; init; } = 0.25;

    /// <summary>Exchanges that a node begins and runs at once. 1 to 64; default 2.</summary>
    public int MaxConcurrent { get; init; } = 2;

    /// <summary>Bandwidth limit for a node's exchanges, both directions together. 1 KiB to 1 TiB; default 1 GiB.</summary>
    public long BytesPerSecond { get; init; } = 1L << 30;

    /// <summary>Data in one message. A larger key travels alone. 1 KiB to 64 MiB; default 1 MiB.</summary>
    public int MaxBatchBytes { get; init; } = 1024 * 1024;

    /// <summary>The most keys in one message. A node sends fewer if clients would wait for them. 1 to 10,000; default 512.</summary>
    public int MaxBatchKeys { get; init; } = 512;

    /// <summary>Key digests in one message. The keys of a leaf stay together. 1 to 1,000,000; default 2,048.</summary>
    public int MaxListedKeys { get; init; } = 2_048;

    /// <summary>Timeout of each call. 1 ms to 10 s; default 5 s.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How often each Merkle tree is checked against the store. 1 s to 365 days; default 1 day.</summary>
    public TimeSpan VerifyInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The largest factor by which transfers slow down for clients. With 4, they keep a quarter of the time. 1 to 1,000; default 4.
    /// </summary>
    public double MaxSlowdown { get; init; } = 4;

    /// <summary>How often a node verifies its log on the disk. With 0, only on request. 1 s to 365 days; default 7 days.</summary>
    public TimeSpan ScrubInterval { get; init; } = TimeSpan.FromDays(7);

    /// <summary>How fast a scrub reads. It slows down for clients as transfers do. 64 KiB to 64 GiB; default 16 MiB.</summary>
    public long ScrubBytesPerSecond { get; init; } = 16 * 1024 * 1024;

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value is out of bounds; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(Interval, TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(30));
        OptionRange.Check(Jitter, 0, 0.9);
        OptionRange.Check(MaxConcurrent, 1, 64);
        OptionRange.Check(BytesPerSecond, 1024, 1L << 40);
        OptionRange.Check(MaxBatchBytes, 1024, 64 * 1024 * 1024);
        OptionRange.Check(MaxBatchKeys, 1, 10_000);
        OptionRange.Check(MaxListedKeys, 1, 1_000_000);
        OptionRange.Check(CallTimeout, TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(10));
        OptionRange.Check(VerifyInterval, TimeSpan.FromSeconds(1), TimeSpan.FromDays(365));
        OptionRange.Check(MaxSlowdown, 1, 1_000);
        if (ScrubInterval != TimeSpan.Zero) OptionRange.Check(ScrubInterval, TimeSpan.FromSeconds(1), TimeSpan.FromDays(365));
        OptionRange.Check(ScrubBytesPerSecond, 1 << 16, 1L << 36);
    }
}
