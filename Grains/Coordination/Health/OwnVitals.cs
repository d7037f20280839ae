using System.Runtime;
using OrleansKv.Storage;

namespace OrleansKv.Coordination.Health;

/// <summary>The processor time of the node's process.</summary>
internal interface IProcessorTime
{
    TimeSpan Used { get; }

    /// <summary>The time that its threads have spent in the just-in-time compiler, including their waits for a processor.</summary>
    TimeSpan Compiling { get; }
}

internal sealed class ProcessorTime : IProcessorTime
{
    public TimeSpan Used => Environment.CpuUsage.TotalTime;

    public TimeSpan Compiling => JitInfo.GetCompilationTime();
}

/// <summary>Measures the node's disk and processor time, period by period. Used in the turns of one grain.</summary>
internal sealed class OwnVitals(DiskMeter? disk, IProcessorTime processor, TimeProvider time)
{
    /// <summary>Neighbors compare with the worst of so many periods, because theirs begin at other times.</summary>
    private const int Shown = 3;

    private readonly Queue<Vitals> _last = new();
    private long _began = time.GetTimestamp();
    private TimeSpan _used = processor.Used;
    private TimeSpan _compiling = processor.Compiling;
    private TimeSpan _pause;

    public TimeSpan PeriodAge => time.GetElapsedTime(_began);

    /// <summary>The last period's figures.</summary>
    public Vitals Latest { get; private set; }

    /// <summary>Whether the compiler ran for over a quarter of the last period, not counting a pause of the process.</summary>
    public bool WasCompiling { get; private set; }

    /// <summary>What a neighbor compares itself with. It includes the period under way.</summary>
    public Vitals Show()
    {
        var (write, read) = (disk?.Writes.Latency, disk?.Reads.Latency);
        foreach (var period in _last) (write, read) = (Longer(write, period.Write), Longer(read, period.Read));
        return Latest with { Write = write, Read = read };

        static TimeSpan? Longer(TimeSpan? one, TimeSpan? other) => one is null || other > one ? other : one;
    }

    /// <summary>Notes that a timer was late. A disk call that spans a pause of the process says nothing about the disk.</summary>
    public void NotePause(TimeSpan pause) => _pause = pause > _pause ? pause : _pause;

    /// <summary>Returns the figures by which the node judges itself.</summary>
    public Vitals EndPeriod()
    {
        var (length, used, pause) = (PeriodAge, processor.Used, _pause);
        var (writes, reads) = disk is null ? default : (disk.Writes.Take(), disk.Reads.Take());
        Latest = new(writes.Latency, reads.Latency, (writes.Bytes + reads.Bytes) / length.TotalSeconds, (used - _used) / length);
        var compiling = processor.Compiling;
        (WasCompiling, _compiling) = (compiling - _compiling - pause > length / 4, compiling);
        (_began, _used, _pause) = (time.GetTimestamp(), used, TimeSpan.Zero);
        if (_last.Count == Shown) _last.Dequeue();
        _last.Enqueue(Latest);
        return Latest with { Write = Latest.Write - pause, Read = Latest.Read - pause };
    }
}
