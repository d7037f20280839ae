namespace OrleansKv.Replicas;

/// <summary>The managed heap, which all nodes of a process share.</summary>
internal interface IHeap
{
    /// <summary>The heap's hard limit, or else the machine's memory.</summary>
    long LimitBytes { get; }

    /// <summary>What the last full collection left.</summary>
    long LiveBytes { get; }

    /// <summary>What the last collection of any generation left. It includes the garbage of older generations.</summary>
    long SurvivedBytes { get; }

    /// <summary>Starts a full collection.</summary>
    void Collect();
}

/// <summary>The heap of this process.</summary>
internal sealed class ProcessHeap : IHeap
{
    public long LimitBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long LiveBytes
    {
        get
        {
            var (blocking, background) = (GC.GetGCMemoryInfo(GCKind.FullBlocking), GC.GetGCMemoryInfo(GCKind.Background));
            return BytesAfter(blocking.Index > background.Index ? blocking : background);
        }
    }

    public long SurvivedBytes => BytesAfter(GC.GetGCMemoryInfo());

    public void Collect() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    /// <summary>Without generation 0, which holds what was allocated during a background collection.</summary>
    private static long BytesAfter(GCMemoryInfo collection)
    {
        var bytes = 0L;
        foreach (var generation in collection.GenerationInfo[1..]) bytes += generation.SizeAfterBytes - generation.FragmentationAfterBytes;
        return bytes;
    }
}
