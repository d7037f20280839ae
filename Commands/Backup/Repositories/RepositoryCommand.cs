using OrleansKv.Backup;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;
using OrleansKv.Coordination;
using OrleansKv.Services.Backup;

namespace OrleansKv.Commands.Backup.Repositories;

/// <summary>What <c>kv backup</c> does with a repository. Each method returns the exit code.</summary>
internal sealed class RepositoryCommand(Repository repository, TextWriter output, ProgressLine progress, TimeSpan patience)
{
    /// <summary>Pruning rewrites a full backup. So one that follows prunes only so many times within the age.</summary>
    private const int PrunesPerAge = 10;

    private readonly ChainCheck _chain = new(repository, progress);
    private bool _hasAdded;

    public bool AllowsGaps { get; init; }

    public async Task<int> ListAsync(CancellationToken cancellationToken)
    {
        await LoadAsync(cancellationToken);
        var missing = repository.FindMissing();
        await output.WriteLineAsync($"{"Point",8}  {"Time",-29}  {"Kind",-7}  {"Records",13}  {"Size",10}");
        foreach (var point in repository.Points)
        {
            var (kind, size) = (point.Parent is null ? "full" : "changes", PlanText.Bytes(point.Bytes));
            var trouble = missing[point.Id] is { } reason ? $"  BROKEN: {reason}" : point.IsComplete ? "" : "  INCOMPLETE";
            await output.WriteLineAsync(string.Create(
                CultureInfo.InvariantCulture, $"{point.Number,8}  {Show(point)}  {kind,-7}  {point.Records,13:N0}  {size,10}{trouble}"));
        }

        foreach (var problem in repository.Unreadable.Values) progress.Say(TerminalText.Lines($"kv: {problem}"));
        return repository.Unreadable.Count == 0 && missing.Values.All(static reason => reason is null) ? ExitCode.Done : ExitCode.Failed;
    }

    public async Task<int> VerifyAsync(CancellationToken cancellationToken)
    {
        await LoadAsync(cancellationToken);
        var problems = await repository.VerifyAsync(point => progress.Show(() => $"Checking point {point.Number}"), cancellationToken);
        var gaps =
            repository.Points.Where(static point => !point.IsComplete).Select(static point => $"Point {point.Number} is incomplete.");
        progress.Clear();
        if (repository.Points is [var first, ..] points)
            await output.WriteLineAsync($"{repository.Path}: {points.Count} points, from {Show(first)} to {Show(points[^1])}");
        foreach (var problem in problems.Concat(gaps)) progress.Say(TerminalText.Lines($"kv: {problem}"));
        if (problems.Count > 0) _chain.NoteDamage();
        await output.WriteLineAsync(problems.Count > 0 ? "DAMAGED" : gaps.Any() ? "INCOMPLETE" : "ok");
        return problems.Count > 0 || gaps.Any() ? ExitCode.Failed : ExitCode.Done;
    }

    public async Task<int> PruneAsync(TimeSpan age, CancellationToken cancellationToken)
    {
        if (!Repository.IsAt(repository.Path)) throw NoRepository();
        using var writing = await repository.LockAsync(patience, cancellationToken);
        var removed = await repository.PruneAsync(age, cancellationToken);
        await output.WriteLineAsync($"Removed {removed} points that no time within {TtlText.Of(age)} before the last point needs.");
        return ExitCode.Done;
    }

    /// <summary>Adds a point: an increment if it can.</summary>
    public async Task<int> AddAsync(BackupClient client, bool isFull, CancellationToken cancellationToken)
    {
        if (File.Exists(Path.Combine(repository.Path, BackupManifest.FileName)))
            throw new CommandException($"{repository.Path} is a copy of data directories. A repository needs a directory of its own.");
        using var writing = await repository.LockAsync(patience, cancellationToken);
        var last = repository.Points.LastOrDefault();
        if (last is null || isFull) return await AddAsync(client, last, parent: null, cancellationToken);
        var obstacle = repository.FindMissing()[last.Id] ?? (last is { IsComplete: true, Moment: not null }
            ? await _chain.FindDamageAsync(last, cancellationToken)
            : "The last one has gaps.");
        try
        {
            if (obstacle is null) return await AddAsync(client, last, parent: last, cancellationToken);
        }
        catch (NoMomentException exception) when (exception.Status is HistoryStatus.Lost or HistoryStatus.Uncovered)
        {
            obstacle = $"The cluster no longer has the history since point {last.Number}: {exception.Message}";
        }

        progress.Say(TerminalText.Lines($"Taking a full backup. {obstacle}"));
        return await AddAsync(client, last, parent: null, cancellationToken);
    }

    /// <summary>
    /// Adds a point at each interval, until Ctrl-C. Only the first one's failure ends it: that is mostly a wrong setting.
    /// </summary>
    public async Task<int> FollowAsync(BackupClient client, bool isFull, TimeSpan every, TimeSpan? age, CancellationToken cancellationToken)
    {
        using var signals = new StopSignals();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(signals.Token, cancellationToken);
        using var timer = new PeriodicTimer(every);
        try
        {
            await AddAsync(client, isFull, stop.Token);
            for (Stopwatch? sincePruning = null; ;)
            {
                if (age is { } kept && !(sincePruning?.Elapsed < kept / PrunesPerAge))
                {
                    sincePruning = Stopwatch.StartNew();
                    await TryAsync(() => PruneAsync(kept, stop.Token), "Nothing was pruned.");
                }

                await timer.WaitForNextTickAsync(stop.Token);
                await TryAsync(() => AddAsync(client, isFull: false, stop.Token), "No point was added.");
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException && stop.IsCancellationRequested)
        {
            // Ctrl-C is how it ends. That also removes the file that is being written.
            return ExitCode.Done;
        }

        async Task TryAsync(Func<Task<int>> step, string outcome)
        {
            try
            {
                await step();
            }
            catch (Exception exception) when (exception is CommandException or IOException && !stop.IsCancellationRequested)
            {
                progress.Say(TerminalText.Lines($"kv: {outcome} {exception.Message}"));
            }
        }
    }

    private static string Show(StoredPoint point) => PointTime.Show(point.Time);

    private CommandException NoRepository() => new($"{repository.Path} is not a repository: it has no restore point.");

    private Task LoadAsync(CancellationToken cancellationToken) =>
        Repository.IsAt(repository.Path) ? repository.LoadAsync(cancellationToken) : throw NoRepository();

    private async Task<int> AddAsync(BackupClient client, StoredPoint? last, StoredPoint? parent, CancellationToken cancellationToken)
    {
        var (watch, id) = (Stopwatch.StartNew(), Guid.NewGuid());
        (BackupHeader Header, BackupSummary Summary) made = default;
        var point = await repository.AddAsync(repository.NextNumber, id, isFull: parent is null, async writer =>
            made = await new ClusterBackup(client, writer, patience, AllowsGaps, progress)
                .AddPointAsync(id, last?.Cluster, parent, cancellationToken));
        if (point.IsComplete)
            await client.CompleteAsync(point.Cluster, made.Header!.Began, cancellationToken, !_hasAdded || parent is null);
        _hasAdded = true;
        progress.Clear();
        await output.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"Point {point.Number} of {Show(point)}: {(parent is null ? "a full backup with" : "an increment with")} {point.Records:N0} "
                + $"records, {PlanText.Bytes(point.Bytes)}, in {BackupCommand.Seconds(watch.Elapsed)}"));
        return BackupCommand.Report(made.Summary!, progress);
    }
}
