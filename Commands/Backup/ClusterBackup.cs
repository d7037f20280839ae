using System.Collections.Concurrent;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Commands.Backup.Repositories;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Services.Backup;
using OrleansKv.Services.SetAside;

namespace OrleansKv.Commands.Backup;

/// <summary>Reads a running cluster page by page, and writes one backup stream.</summary>
/// <param name="client">The cluster.</param>
/// <param name="writer">The stream.</param>
/// <param name="patience">How long to wait for replicas that are needed.</param>
/// <param name="allowsGaps">Whether to go on without them after that.</param>
/// <param name="progress">Shows how far it is.</param>
internal sealed class ClusterBackup(BackupClient client, BackupWriter writer, TimeSpan patience, bool allowsGaps, ProgressLine progress)
{
    /// <summary>Each damaged key is a gap, and a bad disk may have millions.</summary>
    private const int MostGaps = 100, GapsInRefusal = 10;

    /// <summary>A node that is only busy or has just started gets this long before the backup does without it.</summary>
    private static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(1), Poll = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan HistoryPoll = TimeSpan.FromSeconds(2);

    /// <summary>The warnings and gaps so far; true for a gap.</summary>
    private readonly ConcurrentDictionary<string, bool> _notes = [];
    private readonly ConcurrentDictionary<string, bool> _incomplete = [];
    private int _gaps;
    private bool _mayLackAny;
    private int _rangesDone;

    /// <summary>Writes a single backup. It follows the changes only if there is a linearizable bucket.</summary>
    /// <exception cref="CommandException">The backup failed. The stream then has no end mark, and never verifies.</exception>
    public async Task<(BackupHeader Header, BackupSummary Summary)> RunAsync(CancellationToken cancellationToken)
    {
        var source = await DescribeAsync(cancellationToken);
        var isNeeded = CatalogState.Empty.Apply(source.Catalog).Buckets.Values
            .Any(static entry => entry.Properties is { Consistency: Consistency.Linearizable, IsDropped: false });
        var changes = isNeeded ? ChangesOf(source, isRepository: false) : null;
        try
        {
            await (changes?.BeginAsync(from: null, cancellationToken) ?? Task.CompletedTask);
        }
        catch (NoMomentException exception)
        {
            DoWithoutMoment(exception);
            changes = null;
        }

        return await WriteAsync(source, changes is null ? null : Guid.NewGuid(), parent: null, changes, cancellationToken);
    }

    /// <summary>Writes a point of a repository: the changes since its parent, or else a full backup.</summary>
    /// <remarks><paramref name="cluster"/>: the identity that the repository's other points have.</remarks>
    /// <exception cref="NoMomentException">The cluster lacks the history since the parent.</exception>
    /// <exception cref="CommandException">The backup failed.</exception>
    public async Task<(BackupHeader Header, BackupSummary Summary)> AddPointAsync(
        Guid id, string? cluster, StoredPoint? parent, CancellationToken cancellationToken)
    {
        var source = await DescribeAsync(cancellationToken);
        if ((cluster ?? source.Catalog.Cluster) != source.Catalog.Cluster)
            throw new CommandException(
                $"The repository is of cluster {cluster}, and this is {source.Catalog.Cluster}. Use a new directory.");
        var changes = ChangesOf(source, isRepository: true);
        try
        {
            await changes.BeginAsync(parent?.Moment!.Next, cancellationToken);
        }
        catch (NoMomentException exception)
        {
            throw new CommandException($"No backup was made. {exception.Message}");
        }

        return await WriteAsync(source, id, parent, changes, cancellationToken);
    }

    private ChangeCopy ChangesOf(BackupSource source, bool isRepository) => new(client, source, isRepository, patience, TimeProvider.System)
    {
        AllowsGaps = allowsGaps,
        Write = (head, records, cancellation) =>
        {
            Note(head.Gaps, head.Warnings);
            foreach (var name in head.Incomplete) _incomplete[name] = true;
            progress.Show(() => string.Create(CultureInfo.InvariantCulture, $"Copying changes, {writer.Records:N0} records in all"));
            return writer.WriteAsync(FrameKind.Changes, records, cancellation);
        },
    };

    private async Task<(BackupHeader Header, BackupSummary Summary)> WriteAsync(
        BackupSource source, Guid? id, StoredPoint? parent, ChangeCopy? changes, CancellationToken cancellationToken)
    {
        // The full copy leaves out the buckets that are later than its catalog. So the changes must begin before that.
        if (changes is not null && parent is null) source = await DescribeAsync(cancellationToken, source);
        var catalog = parent is null ? source.Catalog : source.Catalog with { Changes = CatalogChange.Write() };
        var header =
            new BackupHeader(BackupCommand.Version, source.Now, source.Name, catalog, source.Defaults) { Point = id, Parent = parent?.Id };
        await writer.BeginAsync(header, cancellationToken);
        var end = parent is null ? await CopyAllAsync(source, changes, cancellationToken) : source;
        var moment = changes is null ? null : await FinishAsync(changes, header, parent, cancellationToken);
        if (changes is not null) end = await DescribeAsync(cancellationToken, source);

        var notes = _notes.ToLookup(static note => note.Value, static note => note.Key);
        var summary = new BackupSummary(
            end.Now, writer.Records, writer.RecordBytes, [.. notes[true].Order(StringComparer.Ordinal)],
            [.. notes[false].Order(StringComparer.Ordinal)], _mayLackAny ? null : [.. _incomplete.Keys.Order(StringComparer.Ordinal)])
        {
            Moment = moment,
        };
        await writer.EndAsync(summary, cancellationToken);
        return (header, summary);
    }

    /// <summary>Returns the cluster as it was at the end.</summary>
    private async Task<BackupSource> CopyAllAsync(BackupSource source, ChangeCopy? changes, CancellationToken cancellationToken)
    {
        var catalog = CatalogState.Empty.Apply(source.Catalog);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var copying = CopyAsync(source, catalog, bucket: null, changes, stop.Token);
        try
        {
            while (changes is not null && !await Waits.EndsWithinAsync(copying, HistoryPoll, TimeProvider.System))
                await changes.PollAsync(cancellationToken);
            await copying;
        }
        catch (NoMomentException exception)
        {
            throw RefusalOf(exception);
        }
        finally
        {
            // After a failed poll, the copy must not write any more.
            await stop.CancelAsync();
            await copying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var end = await DescribeAsync(cancellationToken, source);
        var latest = CatalogState.Empty.Apply(end.Catalog);
        // A write that is set aside moves to another key range, which may have been read already. So these buckets come last.
        foreach (var bucket in SetAsideIn(catalog).Union(SetAsideIn(latest)))
            await CopyAsync(source, catalog, bucket, changes, cancellationToken);
        foreach (var deletion in latest.Deletions.Values.Where(each => changes is null && !catalog.Deletions.ContainsKey(each.Id)))
            _notes[$"Keys of '{deletion.Bucket}' were emptied or dropped during the backup. It may have only some of them."] = false;
        return end;
    }

    private async Task<BackupMoment?> FinishAsync(
        ChangeCopy changes, BackupHeader header, StoredPoint? parent, CancellationToken cancellation)
    {
        try
        {
            var (cut, next) = await changes.FinishAsync(takesGaps: _gaps > 0, cancellation);
            Note(cut.Gaps, []);
            _mayLackAny |= !cut.Gaps.IsEmpty;
            var (before, digest) =
                (parent?.Moment!.CatalogDigest ?? BackupMoment.DigestOf(header.Catalog), BackupMoment.DigestOf(cut.Catalog));
            return new(cut.Now, digest == before ? null : cut.Catalog, digest, next);
        }
        catch (NoMomentException exception) when (parent is null || exception.Status is not (HistoryStatus.Lost or HistoryStatus.Uncovered))
        {
            DoWithoutMoment(exception);
            return null;
        }
    }

    private static CommandException RefusalOf(NoMomentException exception) => new(
        $"No backup was made, because it would not be of one moment. {TerminalText.OneLine(exception.Message)} "
        + "Mend that and run it again, or save what is left with --allow-incomplete.");

    private void DoWithoutMoment(NoMomentException exception)
    {
        if (!allowsGaps) throw RefusalOf(exception);
        Note([$"It is not of one moment. {exception.Message}"], []);
        _mayLackAny = true;
    }

    private static HashSet<string> SetAsideIn(CatalogState catalog) =>
    [
        .. catalog.Buckets.Values.Where(static entry => entry.IsFenced()).Select(static entry => StrayWrites.BucketBeside(entry.Name))
            .Where(catalog.Buckets.ContainsKey),
    ];

    private async Task<BackupSource> DescribeAsync(CancellationToken cancellationToken, BackupSource? first = null)
    {
        var source = await InsistAsync(() => client.DescribeAsync(cancellationToken), static each => (each.Gaps, []), cancellationToken);
        _mayLackAny |= !source.Gaps.IsEmpty;
        return (first ?? source).Catalog.Cluster == source.Catalog.Cluster
            ? source
            : throw new CommandException("Another cluster answers than when the backup began.");
    }

    private Task CopyAsync(
        BackupSource source, CatalogState catalog, string? bucket, ChangeCopy? changes, CancellationToken cancellationToken)
    {
        var point = new PointRecords(catalog, BucketDocument.Read(Encoding.UTF8.GetBytes(source.Defaults)));
        var later = bucket is null ? SetAsideIn(catalog) : [];
        return BackupClient.WalkAsync(source, bucket, async (cursor, cancellation) =>
        {
            var (head, records) = await InsistAsync(
                () => client.ReadAsync(cursor, cancellation), static page => (page.Head.Gaps, page.Head.Warnings), cancellation);
            foreach (var name in head.Incomplete) _incomplete[name] = true;
            var kept = records.Where(each => !later.Contains(each.Key.Bucket)).Select(point.Fit);
            changes?.Add(head.Unsure ?? []);
            await writer.WriteAsync(FrameKind.Records, [.. kept.OfType<KeyVersions>()], cancellation);
            progress.Show(() => string.Create(
                CultureInfo.InvariantCulture,
                $"{_rangesDone} of {source.KeyRanges} key ranges, {writer.Records:N0} records, {PlanText.Bytes(writer.Length)}"));
            if (bucket is null && head.Next is null) Interlocked.Increment(ref _rangesDone);
            return head.Next;
        }, cancellationToken);
    }

    /// <summary>Repeats a read while its answer reports trouble that is new, and that may pass.</summary>
    private async Task<T> InsistAsync<T>(
        Func<Task<T>> read, Func<T, (ImmutableArray<string> Gaps, ImmutableArray<string> Warnings)> notesOf,
        CancellationToken cancellationToken)
    {
        var damage = new HashSet<string>();
        for (var since = new Stopwatch(); ; await Task.Delay(Poll, cancellationToken))
        {
            var answer = await read();
            var (gaps, warnings) = notesOf(answer);
            since.Start();
            damage.UnionWith(gaps.Where(static gap => gap.Contains("' is damaged on ", StringComparison.Ordinal)));
            // Once the backup is incomplete, another wait would not make it whole.
            if (!gaps.IsEmpty && Volatile.Read(ref _gaps) == 0 && since.Elapsed < patience)
            {
                client.SayWaiting(TerminalText.OneLine(gaps[0]), since.Elapsed);
                client.UseNextDoor();
            }
            else if (!gaps.IsEmpty && !allowsGaps)
            {
                throw new CommandException(
                    "No backup was made, because it could lack acknowledged writes. "
                    + $"{TerminalText.OneLine(string.Join(' ', gaps.Take(GapsInRefusal)))} "
                    + "Mend that, or save what is left with --allow-incomplete.");
            }
            else if (since.Elapsed >= ShortWait || _gaps >= MostGaps || gaps.Concat(warnings).All(_notes.ContainsKey))
            {
                // A lone damaged copy is discarded, so this may be the last time that anybody knows its name.
                foreach (var gap in damage.Except(gaps).Take(MostGaps - _notes.Count))
                    _notes[$"Check this key, which has since been repaired or discarded. {gap}"] = false;
                Note(gaps, warnings);
                return answer;
            }
        }
    }

    private void Note(ImmutableArray<string> gaps, ImmutableArray<string> warnings)
    {
        foreach (var warning in warnings) _notes[warning] = false;
        foreach (var gap in gaps.Where(gap => !_notes.ContainsKey(gap)))
            if (_notes.TryAdd(_gaps < MostGaps ? gap : "There are more gaps than these.", true)) Interlocked.Increment(ref _gaps);
    }
}
