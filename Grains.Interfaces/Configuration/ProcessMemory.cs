namespace OrleansKv.Configuration;

/// <summary>The defaults of limits in bytes. They follow the memory that the process may use: the machine's, its container's, or what <c>DOTNET_GCHeapHardLimit</c> leaves it.</summary>
internal static class ProcessMemory
{
    /// <summary>Asked for once: it does not change, and limits are looked at several times a request.</summary>
    private static readonly long Memory = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>
    /// A limit that takes at most a 64th of the memory. A value under way is in memory up to ten times: in the buffers of both ends of each
    /// connection, and in the replicas.
    /// </summary>
    /// <param name="most">What it is where there is enough memory.</param>
    public static long Limit(long most) => Math.Min(most, Memory / 64);
}

/// <summary>How large a message may be between nodes, and between a client and a node.</summary>
internal static class MessageSize
{
    /// <summary>
    /// For <c>MaxMessageBodySize</c> of silos and clients, whose default is 100 MiB. A conditional write of the largest value that can be allowed brings the key's siblings with it, and Orleans
    /// closes the connection between two nodes over a message that is too large.
    /// </summary>
    public const int Most = 256 * 1024 * 1024;
}
