namespace OrleansKv.Admission.Memory;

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
