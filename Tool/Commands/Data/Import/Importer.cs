using System.Threading.Channels;
using OrleansKv.Client;
using OrleansKv.Silo.Data.Files;

namespace OrleansKv.Silo.Data.Import;

/// <summary>Imports many keys at once. Those of the same key keep their order, so that the last one counts.</summary>
/// <param name="keys">Imports each of them.</param>
/// <param name="report">Is told of each problem: the line, and what is wrong.</param>
/// <param name="keepsGoing">Whether a problem leaves the rest alone.</param>
internal sealed class Importer(KeyImporter keys, Action<long, string> report, bool keepsGoing)
{
    private const int Lanes = 64;
    private const int LaneLength = 8;

    /// <summary>Large values wait for room, so that memory stays bounded whatever the file has.</summary>
    private const int SmallValue = 64 * 1024;
    private const int Room = 64;
    private const int RoomUnit = 1 << 20;

    private readonly SemaphoreSlim _room = new(Room);

    public ImportCounts Counts { get; } = new();

    /// <summary>Imports all rows; false when it stopped at a problem. What has been begun is brought to its end.</summary>
    public async Task<bool> ImportAsync(IAsyncEnumerable<FileRow> rows, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var lanes = Array.ConvertAll(new int[Lanes], static _ => Channel.CreateBounded<FileRow>(LaneLength));
        var workers = Array.ConvertAll(lanes, lane => WorkAsync(lane.Reader, stop, cancellationToken));
        try
        {
            await foreach (var row in rows.WithCancellation(stop.Token))
            {
                if (row.Entry is not { } entry) await FailAsync(row.Line, row.Problem!, stop);
                // The keys that follow depend on the properties.
                else if (entry.IsProperties) await ImportAsync(row, stop, cancellationToken);
                else
                {
                    for (var units = UnitsOf(entry); units > 0; units--) await _room.WaitAsync(stop.Token);
                    await lanes[(uint)HashCode.Combine(entry.Bucket, entry.Key) % Lanes].Writer.WriteAsync(row, stop.Token);
                }

                stop.Token.ThrowIfCancellationRequested();
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // A problem has ended it.
        }
        finally
        {
            foreach (var lane in lanes) lane.Writer.Complete();
            await Task.WhenAll(workers);
        }

        return !stop.IsCancellationRequested;
    }

    private async Task WorkAsync(ChannelReader<FileRow> lane, CancellationTokenSource stop, CancellationToken cancellationToken)
    {
        await foreach (var row in lane.ReadAllAsync(cancellationToken))
        {
            if (stop.IsCancellationRequested) continue;
            try
            {
                await ImportAsync(row, stop, cancellationToken);
            }
            catch
            {
                // Nobody takes from this lane any more: the reader must not wait for it.
                await stop.CancelAsync();
                throw;
            }

            if (UnitsOf(row.Entry!) is > 0 and var units) _room.Release(units);
        }
    }

    private async Task ImportAsync(FileRow row, CancellationTokenSource stop, CancellationToken cancellationToken)
    {
        if (stop.IsCancellationRequested) return;
        var entry = row.Entry!;
        try
        {
            var outcome = await keys.ImportAsync(entry, cancellationToken);
            if (!entry.IsProperties || outcome == ImportOutcome.Configured) Counts.Add(outcome);
        }
        catch (KvException exception)
        {
            var rights = entry.IsProperties ? "'administer' and 'list'" : "'read' and 'write'";
            var hint = exception.Code == KvCodes.Forbidden ? $" The import needs the rights {rights} on {entry.Bucket}." : "";
            await FailAsync(row.Line, exception.Message + hint, stop);
        }
    }

    private async Task FailAsync(long line, string problem, CancellationTokenSource stop)
    {
        Counts.AddProblem();
        report(line, problem);
        if (!keepsGoing) await stop.CancelAsync();
    }

    private static int UnitsOf(Entry entry) => entry.Length <= SmallValue ? 0 : (int)Math.Min(Room, (entry.Length / RoomUnit) + 1);
}

/// <summary>What an import has done so far.</summary>
internal sealed class ImportCounts
{
    private readonly long[] _outcomes = new long[Enum.GetValues<ImportOutcome>().Length];
    private long _problems;

    /// <summary>Keys and lines that were not imported.</summary>
    public long Problems => Volatile.Read(ref _problems);

    public long Done => _outcomes.Sum();

    public void Add(ImportOutcome outcome) => Interlocked.Increment(ref _outcomes[(int)outcome]);

    /// <summary>Counts a problem, and returns how many there are.</summary>
    public long AddProblem() => Interlocked.Increment(ref _problems);

    /// <summary>How many keys came to this.</summary>
    public long Of(ImportOutcome outcome) => Volatile.Read(ref _outcomes[(int)outcome]);

    /// <summary>As a sentence.</summary>
    public override string ToString()
    {
        (long Count, string Name)[] counts =
        [
            (Of(ImportOutcome.Written), "written"), (Of(ImportOutcome.Unchanged), "the same already"),
            (Of(ImportOutcome.Kept), "kept as they were"), (Of(ImportOutcome.Expired), "expired"),
            (Of(ImportOutcome.Configured), "bucket(s) configured"), (Problems, "not imported"),
        ];
        var parts = counts.Where(static (part, i) => i == 0 || part.Count > 0).Select(static part => $"{part.Count:N0} {part.Name}");
        return string.Join(", ", parts);
    }
}

/// <summary>What became of a key that was imported.</summary>
internal enum ImportOutcome
{
    /// <summary>It was written, and the cluster has acknowledged it.</summary>
    Written,

    /// <summary>The cluster had the same already.</summary>
    Unchanged,

    /// <summary>It had another value, which was to stay.</summary>
    Kept,

    /// <summary>It had expired before it could be written.</summary>
    Expired,

    /// <summary>It was no key but the properties of a bucket, and they were changed.</summary>
    Configured,
}
