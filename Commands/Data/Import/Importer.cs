using System.Threading.Channels;
using OrleansKv.Client;
using OrleansKv.Client.Batches;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Coordination;

namespace OrleansKv.Commands.Data.Import;

/// <summary>Imports many keys at once. Those of the same key keep their order, so that the last one counts.</summary>
/// <param name="bulk">Creates the keys that are new.</param>
/// <param name="keys">Imports each of the others.</param>
/// <param name="redis">Takes the keys that come from Redis.</param>
/// <param name="repeats">Is told of each row that was imported.</param>
/// <param name="collisions">Is told of them too.</param>
/// <param name="report">Is told of each problem: the line, and what is wrong.</param>
/// <param name="keepsGoing">Whether a problem leaves the rest alone.</param>
internal sealed class Importer(
    BulkPuts bulk, KeyImporter keys, RedisTarget redis, RepeatedKeys repeats, KeyCollisions collisions, Action<long, string> report,
    bool keepsGoing)
{
    private const int Lanes = 4;
    private const int LaneLength = BulkLimits.MaxPuts;
    private const int SingleKeysOfLane = 16;

    /// <summary>Large values wait for room, so that memory stays bounded whatever the file has.</summary>
    private const int SmallValue = 2 * 1024;
    private const int Room = 4_096;
    private const int RoomUnit = 16 * 1024;

    private readonly SemaphoreSlim _room = new(Room);
    private bool _hasAskedTime;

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
                if (row.Entry is not { } entry)
                {
                    Report(row.Line, row.Problem!);
                    // The lanes still import the lines before it.
                    if (!keepsGoing) return false;
                }
                // The keys that follow depend on the properties.
                else if (entry.IsProperties) await ImportAsync(row, isDoubtful: false, stop, cancellationToken);
                else
                {
                    if (!_hasAskedTime && entry.Values.Any(static value => value.Expires < EntryValue.Never))
                        await AskTimeAsync(stop.Token);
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

    /// <summary>Counts all rows as an import into empty buckets would, without a request. False when it stopped at a problem.</summary>
    public async Task<bool> CheckAsync(IAsyncEnumerable<FileRow> rows, CancellationToken cancellationToken)
    {
        await foreach (var row in rows.WithCancellation(cancellationToken))
        {
            if (row.Entry is { IsProperties: true }) continue;
            if ((row.Problem ?? (row.Entry!.Origin is null ? KeyImporter.ProblemOf(row.Entry) : null)) is { } problem)
            {
                Report(row.Line, problem);
                if (!keepsGoing) return false;
                continue;
            }

            var isExpired = row.Entry!.Values.All(static value => value.Expires is { } end && end <= DateTimeOffset.UtcNow);
            Count(row.Entry, isExpired ? ImportOutcome.Expired : ImportOutcome.Checked);
        }

        return true;
    }

    /// <summary>By this machine's clock, if that is wrong, values would be left out as expired, or live too long.</summary>
    private async Task AskTimeAsync(CancellationToken cancellationToken)
    {
        _hasAskedTime = true;
        keys.Time.Set((await redis.DescribeAsync(waits: true, cancellationToken)).Now);
    }

    private async Task WorkAsync(ChannelReader<FileRow> lane, CancellationTokenSource stop, CancellationToken cancellationToken)
    {
        var rows = new List<FileRow>();
        for (; await lane.WaitToReadAsync(cancellationToken); rows.Clear())
        {
            while (rows.Count < LaneLength && lane.TryRead(out var row)) rows.Add(row);
            if (stop.IsCancellationRequested) continue;
            try
            {
                if (rows[0].Entry!.Origin is null) await StoreAsync(rows, stop, cancellationToken);
                else await StoreRedisAsync(rows, stop, cancellationToken);
            }
            catch
            {
                // Nobody takes from this lane any more: the reader must not wait for it.
                await stop.CancelAsync();
                throw;
            }

            if (rows.Sum(static row => UnitsOf(row.Entry!)) is > 0 and var units) _room.Release(units);
        }
    }

    private async Task StoreAsync(List<FileRow> rows, CancellationTokenSource stop, CancellationToken cancellationToken)
    {
        var rest = await CreateAsync(rows, cancellationToken);
        var limits = new ParallelOptions { MaxDegreeOfParallelism = SingleKeysOfLane, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(rest.GroupBy(static each => KeyOf(each.Row)), limits, async (ofKey, token) =>
        {
            foreach (var (row, isDoubtful) in ofKey) await ImportAsync(row, isDoubtful, stop, token);
        });
    }

    private async Task StoreRedisAsync(List<FileRow> rows, CancellationTokenSource stop, CancellationToken cancellationToken)
    {
        foreach (var bucket in rows.Select(static row => row.Entry!).GroupBy(static entry => entry.Bucket))
        {
            if (stop.IsCancellationRequested) return;
            var rest = bucket.ToList();
            try
            {
                await redis.StoreAsync(rest, Count, cancellationToken);
            }
            catch (KvException exception)
            {
                foreach (var entry in keepsGoing ? rest : rest[..1]) Report(0, $"{entry.Origin}: {exception.Message}");
                if (!keepsGoing) await stop.CancelAsync();
            }
        }
    }

    /// <summary>Creates new keys in bulk. Returns the other rows, and whether each may have been written to some replicas.</summary>
    private async Task<List<(FileRow Row, bool IsDoubtful)>> CreateAsync(List<FileRow> rows, CancellationToken cancellationToken)
    {
        var seen = new HashSet<(string, string)>(rows.Count);
        // A later row of the same key must wait for the first one.
        var puts = rows.ConvertAll(row => seen.Add(KeyOf(row)) ? keys.CreationOf(row.Entry!) : null);
        List<(FileRow, bool)> rest = [];
        foreach (var (row, outcome) in rows.Zip(await bulk.TryAsync(puts, isMinimal: true, cancellationToken)))
        {
            if (outcome is { Error: null }) Count(row.Entry!, ImportOutcome.Written);
            else rest.Add((row, outcome is { Error.Code: not KvCodes.PreconditionFailed }));
        }

        return rest;
    }

    private async Task ImportAsync(FileRow row, bool isDoubtful, CancellationTokenSource stop, CancellationToken cancellationToken)
    {
        if (stop.IsCancellationRequested) return;
        var entry = row.Entry!;
        try
        {
            var outcome = await keys.ImportAsync(entry, isDoubtful, cancellationToken);
            if (!entry.IsProperties || outcome == ImportOutcome.Configured) Count(entry, outcome);
        }
        catch (KvException exception)
        {
            var rights = entry.IsProperties ? "'administer' and 'list'" : "'read' and 'write'";
            var hint = exception.Code == KvCodes.Forbidden ? $" The import needs the rights {rights} on {entry.Bucket}." : "";
            Report(row.Line, exception.Message + hint);
            if (!keepsGoing) await stop.CancelAsync();
        }
    }

    private void Count(Entry entry, ImportOutcome outcome)
    {
        Counts.Add(outcome);
        if (outcome is ImportOutcome.Expired or ImportOutcome.Configured) return;
        repeats.Add(entry.Bucket, entry.Key);
        collisions.Add(entry);
    }

    private void Report(long line, string problem)
    {
        Counts.AddProblem();
        report(line, problem);
    }

    private static (string Bucket, string Key) KeyOf(FileRow row) => (row.Entry!.Bucket, row.Entry.Key);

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
            (Of(ImportOutcome.Written), "written"), (Of(ImportOutcome.Checked), "checked"),
            (Of(ImportOutcome.Unchanged), "the same already"),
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

    /// <summary>A dry run has read it.</summary>
    Checked,
}
