using System.Collections.Concurrent;
using System.Diagnostics;
using System.IO.MemoryMappedFiles;

namespace OrleansKv.OrleansHost;

/// <summary>
/// What the consumers have had. It is a mapped file, so it outlives a killed silo. For each stream it has three numbers of 64 bits: the
/// events that have arrived in order, those that came again, and those that came before an earlier one.
/// </summary>
internal sealed class Ledger : IDisposable
{
    public const int Streams = 1_000;

    private const int StreamBytes = 3 * sizeof(long);

    private readonly MemoryMappedFile _file;
    private readonly MemoryMappedViewAccessor _view;
    private long _arrived;

    public Ledger(string path)
    {
        var shared = new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite);
        _file = MemoryMappedFile.CreateFromFile(
            shared, null, Streams * StreamBytes, MemoryMappedFileAccess.ReadWrite, HandleInheritability.None, leaveOpen: false);
        _view = _file.CreateViewAccessor();
    }

    /// <summary>In this process, and in any order.</summary>
    public long Arrived => Interlocked.Read(ref _arrived);

    /// <summary>From the call of the send to the consumer, while somebody measures.</summary>
    public ConcurrentQueue<TimeSpan>? Delays { get; set; }

    public void Note(int stream, Numbered arrived)
    {
        var place = (long)stream * StreamBytes;
        var next = _view.ReadInt64(place);
        place += arrived.Number == next ? 0 : arrived.Number < next ? sizeof(long) : 2 * sizeof(long);
        _view.Write(place, _view.ReadInt64(place) + 1);
        Delays?.Enqueue(Stopwatch.GetElapsedTime(arrived.SentAt));
        Interlocked.Increment(ref _arrived);
    }

    public void Dispose()
    {
        _view.Dispose();
        _file.Dispose();
    }
}
