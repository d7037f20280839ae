using OrleansKv.Admission.Memory;

namespace OrleansKv.Storage.Index.Engines;

/// <summary>
/// The native part of the process's memory budget. It holds the block cache and the write buffers of all indexes on disk. Managed caches
/// and queues take their shares of the same budget: see <see cref="ProcessMemory"/>.
/// </summary>
internal static class IndexMemory
{
    public const long LeastBytes = 4 << 20;

    private static readonly Lock Gate = new();
    private static long _requestedBytes;

    /// <summary>An eighth of the budget, up to what the filters of 50 million keys and the write buffers need.</summary>
    public static long DefaultBytes => Math.Max(LeastBytes, 8 * ProcessMemory.Limit(20 << 20));

    /// <summary>A quarter of the budget. In a container that still fits beside a full heap, which has 75% of the limit.</summary>
    public static long MostBytes => Math.Max(LeastBytes, 16 * ProcessMemory.Limit(long.MaxValue));

    public static long LimitBytes => Volatile.Read(ref _requestedBytes) is > 0 and var bytes ? bytes : DefaultBytes;

    /// <summary>Notes a node's setting, before it opens its index. The largest in the process counts.</summary>
    public static void Request(long bytes)
    {
        lock (Gate) Volatile.Write(ref _requestedBytes, Math.Max(_requestedBytes, bytes));
    }
}
