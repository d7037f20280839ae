using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Simulation.World.Disk;

/// <summary>The disk's index as one process sees it. The next process finds the last flush, or some later batch.</summary>
internal sealed class SimulatedIndex(SimulatedDisk disk, TimeProvider clock) : IOrderedIndex
{
    private readonly MemoryIndex _rows = disk.Index = disk.Index.AfterCrash();
    private int _running;

    private bool IsInstant => disk.IsSteady || disk.IndexTime == TimeSpan.Zero;

    public byte[]? Get(ReadOnlySpan<byte> key) => Rows().Get(key);

    public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value)
    {
        value = null;
        return !disk.IsIndexDamaged && (IsInstant || disk.Random.Chance(0.5)) && _rows.TryGet(key, out value);
    }

    public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false) =>
        _running > 0
            ? Rows().Seek(from, end, isReverse)
            : throw new InvalidOperationException("A scan outside RunAsync would block a grain.");

    public void Write(ReadOnlySpan<KeyValuePair<byte[], byte[]?>> rows)
    {
        if (disk.RefuseGrowth(1) is { } full) throw full;
        using (disk.CountAllocations()) Rows().Write(rows);
        // The engine also flushes by itself, whatever the log has synced.
        if (disk.Random.Chance(0.3)) _rows.Flush();
    }

    public void Flush()
    {
        if (disk.RefuseGrowth(1) is { } full) throw full;
        Rows().Flush();
    }

    public void Clear()
    {
        disk.IsIndexDamaged = false;
        _rows.Clear();
    }

    /// <summary>Commits can come before the work, and between the work and its result.</summary>
    public async ValueTask<T> RunAsync<T>(Func<T> work)
    {
        await (IsInstant ? Task.CompletedTask : disk.Reads.WaitAsync(clock, disk.Random.Exponential(disk.IndexTime)));
        _running++;
        try
        {
            return work();
        }
        finally
        {
            _running--;
            await WaitAsync();
        }
    }

    public void Dispose() => _rows.Dispose();

    private Task WaitAsync() => IsInstant ? Task.CompletedTask : clock.DelayAsync(disk.Random.Exponential(disk.IndexTime));

    private MemoryIndex Rows()
    {
        if (!disk.IsIndexDamaged) return _rows;
        disk.FailedIndexCalls++;
        throw new IOException($"The index of {disk.Machine} has a wrong checksum.");
    }
}
