using System.Globalization;
using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Log;

/// <summary>One file of the log. It has no header when both copies are damaged.</summary>
internal sealed class Segment(int number, IStoreFile file, SegmentHeader? header, int damagedCopies = 0)
{
    internal const string Suffix = ".log";

    /// <summary>What a segment is called until its header is durable.</summary>
    internal const string UnfinishedSuffix = ".new";

    private const int PieceBytes = 256 * 1024;

    public int Number { get; } = number;

    public string Name => NameOf(Number);

    public IStoreFile File { get; } = file;

    public SegmentHeader? Header { get; } = header;

    public int DamagedCopies { get; } = damagedCopies;

    public int Length => (int)Math.Min(int.MaxValue, File.Length);

    /// <summary>The bytes that the file was preallocated with.</summary>
    public int Capacity => Header?.Capacity ?? Length;

    /// <summary>Where the next record goes, and where the data ends once there is a later segment.</summary>
    public int End { get; set; } = SegmentHeader.Bytes;

    /// <summary>True when nothing more may be written to the segment.</summary>
    public bool IsSealed { get; set; }

    /// <summary>Bytes behind the header.</summary>
    public int DataBytes => End - SegmentHeader.Bytes;

    /// <summary>Stretches of records that were found when the store opened, and that may be only in the system's memory.</summary>
    public IReadOnlyList<(int Start, int End)> Unsure { get; set; } = [];

    /// <summary>
    /// Writes the <see cref="Unsure"/> records again, then syncs the file and the directory. A sync of the file alone is not enough: after
    /// one has failed, systems take the pages for written, still show them, and leave them out of the next sync. The directory needs a sync
    /// because the last process may have ended before the segment's name was durable.
    /// </summary>
    /// <exception cref="StoreFullException">No space is left. The records stay unsure.</exception>
    internal async ValueTask MakeDurableAsync(IStoreDirectory directory)
    {
        try
        {
            foreach (var (start, end) in Unsure) await WriteAgainAsync(start, end);
        }
        catch (StoreFullException)
        {
            // Sync even if the disk is full. That is enough unless an earlier sync failed.
            await File.SyncAsync();
            throw;
        }

        await File.SyncAsync();
        await directory.SyncAsync();
        Unsure = [];
    }

    private async ValueTask WriteAgainAsync(int start, int end)
    {
        var buffer = new byte[Math.Min(PieceBytes, end - start)];
        for (var at = start; at < end; at += buffer.Length)
        {
            var piece = buffer.AsMemory(0, Math.Min(buffer.Length, end - at));
            if (await File.ReadAsync(piece, at) < piece.Length) throw new IOException("A segment became shorter while it was read.");
            await File.WriteAsync([piece], at);
        }
    }

    internal static string NameOf(int number) => number.ToString("D10", CultureInfo.InvariantCulture) + Suffix;

    internal static int? NumberOf(string name) => NumberOf(name, "", Suffix);

    /// <summary>The number in a name that <see cref="int"/> has as ten digits between two texts; null for other names.</summary>
    internal static int? NumberOf(string name, string prefix, string suffix) =>
        name.Length == prefix.Length + 10 + suffix.Length
        && name.StartsWith(prefix, StringComparison.Ordinal) && name.EndsWith(suffix, StringComparison.Ordinal)
        && int.TryParse(name.AsSpan(prefix.Length, 10), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : null;
}

/// <summary>
/// Has the file prepared some way ahead of the records, a piece at a time, beside the batches. Used by one batch after the other.
/// </summary>
internal sealed class SegmentPreparation(Segment segment, ILogger logger)
{
    private const int PieceBytes = 256 * 1024;
    private const int AheadBytes = 2 * 1024 * 1024;

    /// <summary>Left as it is where the records have caught up, so that the next batches need not wait for the piece.</summary>
    private const int SkippedBytes = 64 * 1024;

    private int _start = segment.End;
    private int _end = segment.End;
    private Task _running = Task.CompletedTask;
    private volatile bool _isGivenUp;

    /// <summary>Completes when records may be written up to an offset: no piece is being prepared there.</summary>
    internal ValueTask ClearAsync(int end) => end <= _start || _running.IsCompleted ? default : new(_running);

    /// <summary>Completes when nothing is being prepared.</summary>
    internal ValueTask DoneAsync() => new(_running);

    /// <summary>Begins the next piece where the records come near the end of what is prepared.</summary>
    internal void Continue()
    {
        if (!_running.IsCompleted || _isGivenUp) return;
        var start = _end > segment.End ? _end : segment.End + SkippedBytes;
        if (start - segment.End >= AheadBytes || start >= segment.Capacity) return;
        (_start, _end) = (start, Math.Min(start + PieceBytes, segment.Capacity));
        _running = PrepareAsync(_start, _end - _start);
    }

    private async Task PrepareAsync(int start, int length)
    {
        try
        {
            await segment.File.PrepareAsync(start, length);
        }
        catch (IOException exception)
        {
            // Batches only take longer. If the disk is at fault, a batch finds out by itself.
            _isGivenUp = true;
            logger.SegmentNotPrepared(segment.Name, exception);
        }
    }
}
