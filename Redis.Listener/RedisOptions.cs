using System.Net;
using OrleansKv.Admission.Memory;

namespace OrleansKv.Redis.Listener;

/// <summary>Settings of a node's Redis listener.</summary>
internal sealed record RedisOptions
{
    /// <summary>The port for Redis clients. 0 turns the listener off. 0 to 65,535; default 0.</summary>
    public int Port { get; init; }

    /// <summary>The IP address to listen on. <c>0.0.0.0</c> is all of IPv4. Default <c>127.0.0.1</c>.</summary>
    public string Address { get; init; } = "127.0.0.1";

    /// <summary>
    /// Whether the port takes only TLS, with the certificate of <c>Kestrel:Certificates:Default</c>. A node with HTTPS or mutual TLS must
    /// set it for an address beyond loopback. Default no TLS.
    /// </summary>
    public bool? Tls { get; init; }

    /// <summary>A database's bucket is this prefix and its number. Set it alike on all nodes. Default <c>redis-</c>.</summary>
    public string BucketPrefix { get; init; } = "redis-";

    /// <summary>How many databases <c>SELECT</c> offers. 1 to 1,024; default 16.</summary>
    public int Databases { get; init; } = 16;

    /// <summary>Open connections; further ones get an error. 1 to 1,000,000; default 10,000.</summary>
    public int MaxConnections { get; init; } = 10_000;

    /// <summary>The largest command or transaction. Each argument counts 32 bytes more. 64 KiB to 1 GiB; default 64 MiB.</summary>
    public int MaxRequestBytes { get; init; } = 64 << 20;

    /// <summary>Unanswered commands of one connection; the next ones wait in the socket. 1 to 65,536; default 1,024.</summary>
    public int MaxPipelineDepth { get; init; } = 1_024;

    /// <summary>
    /// Whether a connection's commands keep their order, as in Redis. With <c>false</c>, commands on different keys may overtake each
    /// other, which is faster. Default true.
    /// </summary>
    public bool StrictOrder { get; init; } = true;

    /// <summary>The silence that ends a pipeline, after a failed write or when the node stops. 10 ms to 1 minute; default 500 ms.</summary>
    public TimeSpan PipelineGap { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Unread replies at which a connection's commands wait. 64 KiB to 1 GiB; default 256 MiB.</summary>
    public int MaxOutputBytes { get; init; } = 256 << 20;

    /// <summary>Unread messages at which a subscriber is disconnected. 64 KiB to 1 GiB; default 32 MiB.</summary>
    public int MaxSubscriberBytes { get; init; } = 32 << 20;

    /// <summary>
    /// Buffers of all connections together; above it the largest are disconnected. Unfinished commands may hold half.
    /// 64 KiB to 64 GiB; default 1 GiB, at most 1/8 of memory.
    /// </summary>
    public long MaxBufferedBytes { get; init; } = 8 * ProcessMemory.Limit(128 << 20);

    /// <summary>How long a connection may stay without a valid access key, where one is needed. 1 s to 1 hour; default 30 s.</summary>
    public TimeSpan AuthTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>A Lua script's work, with that of its commands. 10,000 to 1,000,000,000; default 50,000,000.</summary>
    public long MaxScriptSteps { get; init; } = 50_000_000;

    /// <summary>A Lua script's memory. Its reply may have a quarter. 1 MiB to 1 GiB; default 64 MiB, at most 1/8 of memory.</summary>
    public long MaxScriptMemoryBytes { get; init; } = 8 * ProcessMemory.Limit(8 << 20);

    internal bool UsesTls => Tls == true;

    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it.</exception>
    public void Validate()
    {
        Check(Port is >= 0 and <= 65_535, nameof(Port), Port, "1 to 65535, or 0 for no listener");
        Check(IPAddress.TryParse(Address, out _), nameof(Address), $"'{Address}'", "an IP address, such as 127.0.0.1 or 0.0.0.0");
        Check(Databases is >= 1 and <= 1_024, nameof(Databases), Databases, "1 to 1024");
        Check(MaxConnections is >= 1 and <= 1_000_000, nameof(MaxConnections), MaxConnections, "1 to 1000000");
        Check(MaxRequestBytes is >= 1 << 16 and <= 1 << 30, nameof(MaxRequestBytes), MaxRequestBytes, "65536 to 1073741824");
        Check(MaxPipelineDepth is >= 1 and <= 65_536, nameof(MaxPipelineDepth), MaxPipelineDepth, "1 to 65536");
        Check(PipelineGap.TotalMilliseconds is >= 10 and <= 60_000, nameof(PipelineGap), PipelineGap, "00:00:00.010 to 00:01:00");
        Check(MaxOutputBytes is >= 1 << 16 and <= 1 << 30, nameof(MaxOutputBytes), MaxOutputBytes, "65536 to 1073741824");
        Check(MaxSubscriberBytes is >= 1 << 16 and <= 1 << 30, nameof(MaxSubscriberBytes), MaxSubscriberBytes, "65536 to 1073741824");
        Check(MaxBufferedBytes is >= 1 << 16 and <= 1L << 36, nameof(MaxBufferedBytes), MaxBufferedBytes, "65536 to 68719476736");
        Check(MaxScriptSteps is >= 10_000 and <= 1_000_000_000, nameof(MaxScriptSteps), MaxScriptSteps, "10000 to 1000000000");
        Check(
            MaxScriptMemoryBytes is >= 1 << 20 and <= 1 << 30, nameof(MaxScriptMemoryBytes), MaxScriptMemoryBytes, "1048576 to 1073741824");
        Check(AuthTimeout.TotalSeconds is >= 1 and <= 3_600, nameof(AuthTimeout), AuthTimeout, "00:00:01 to 01:00:00");
    }

    private static void Check(bool holds, string name, object value, string bounds)
    {
        if (!holds) throw new ArgumentException($"Kv:Redis:{name} is {value}; it must be {bounds}.");
    }
}
