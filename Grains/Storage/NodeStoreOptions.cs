using OrleansKv.Admission.Memory;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Storage;

/// <summary>Settings that the log store and the PostgreSQL store share.</summary>
public abstract record NodeStoreOptions
{
    /// <summary>The size of the read cache. 0 to 1 TiB; default 64 MiB, at most 1/64 of memory.</summary>
    public long CacheBytes { get; init; } = ProcessMemory.Limit(64 * 1024 * 1024);

    /// <summary>
    /// Native memory for the index. The nodes of a process share it. 4 MiB to 1/4 of memory; default 160 MiB, at most 1/8 of memory.
    /// </summary>
    public long IndexMemoryBytes { get; init; } = IndexMemory.DefaultBytes;

    /// <summary>The largest record. It must hold all siblings of a key, also after repair. 4 KiB to 256 MiB; default 128 MiB.</summary>
    public int MaxRecordBytes { get; init; } = 128 * 1024 * 1024;

    /// <summary>
    /// Writes that may wait; more fail as overloaded, unless none waits. 4 KiB to 1 GiB; default 64 MiB, at most 1/64 of memory.
    /// </summary>
    public int MaxQueuedBytes { get; init; } = (int)ProcessMemory.Limit(64 * 1024 * 1024);

    /// <summary>The size of a group commit, unless one record is larger. 4 KiB to 64 MiB; default 4 MiB.</summary>
    public int MaxBatchBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>Checks every setting.</summary>
    /// <exception cref="ArgumentException">A setting cannot be used; the message names it.</exception>
    public virtual void Validate()
    {
        OptionRange.Check(CacheBytes, 0, 1L << 40);
        OptionRange.Check(IndexMemoryBytes, IndexMemory.LeastBytes, IndexMemory.MostBytes);
        OptionRange.Check(MaxRecordBytes, 4096, 1 << 28);
        OptionRange.Check(MaxQueuedBytes, 4096, 1 << 30);
        OptionRange.Check(MaxBatchBytes, 4096, 1 << 26);
    }
}
