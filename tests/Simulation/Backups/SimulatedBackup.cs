using OrleansKv.Backup;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Transfer;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Backups;

/// <summary>What a restore of a point would store.</summary>
/// <param name="Began">When the copy of the changes began. The point must have what was acknowledged before.</param>
/// <param name="Ended">When the point was complete.</param>
/// <param name="IsIncrement">Whether it read only the changes since the point before.</param>
/// <param name="Sets">Its records.</param>
internal sealed record RestoredState(TimeSpan Began, TimeSpan Ended, bool IsIncrement, Dictionary<ObjectKey, VersionSet> Sets);

/// <summary>Does what <c>kv backup</c> does, with a dictionary for its files. It stays with a node until that fails.</summary>
internal sealed class SimulatedBackup(SimulatedWorld world, Random random, bool isRepository, TimeSpan patience) : IBackupCalls
{
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(200);

    private Dictionary<ObjectKey, VersionSet> _stored = [];
    private ResumePoint? _next;
    private SimulatedNode? _door;

    public bool IsRepository => isRepository;

    /// <summary>The node that takes all its calls; null for any.</summary>
    public SimulatedNode? Door { get; init; }

    /// <summary>See <see cref="ChangeCopy.FewNames"/>.</summary>
    public int FewNames { get; init; } = int.MaxValue;

    public int MostNames { get; init; } = int.MaxValue;

    /// <summary>Runs between the full copy and the changes.</summary>
    public Func<Task>? AfterCopy { get; set; }

    /// <summary>Runs after each page of changes.</summary>
    public Func<Task>? AfterChanges { get; set; }

    public Func<Task>? BeforeCut { get; set; }

    /// <summary>Why the last attempt at an increment or a point has failed.</summary>
    public NoMomentException? Failure { get; private set; }

    /// <summary>Takes an increment if it can, or else a full backup. Null if neither succeeds in time.</summary>
    public async Task<RestoredState?> TakeAsync()
    {
        for (var from = isRepository ? _next : null; ; from = null)
        {
            try
            {
                return await TakeAsync(from);
            }
            catch (NoMomentException failure)
            {
                world.Trace.Add(world.Now, "backup", "failed", failure.Message);
                Failure = failure;
                if (from is null || failure.Status is not (HistoryStatus.Lost or HistoryStatus.Uncovered)) return null;
            }
        }
    }

    public async Task<HistoryReply> FollowAsync(HistoryRequest request, CancellationToken cancellationToken)
    {
        if (request.Step == HistoryStep.Cut && BeforeCut is not null) await BeforeCut();
        return await CallAsync(grain => grain.FollowAsync(request), static reply => reply.Error is null);
    }

    public async Task<(BackupPageHead Head, ImmutableArray<KeyVersions> Records)> ReadAsync(
        BackupCursor at, CancellationToken cancellationToken)
    {
        var page =
            await CallAsync(grain => grain.ReadAsync(at), page => page.Error is null && (at.Keys is not null || page.Head!.Gaps.IsEmpty));
        return (page.Head!, PackedRecords.Unpack(page.Records));
    }

    public void SayWaiting(string reason, TimeSpan waited) => world.Trace.Add(world.Now, "backup", "waits", reason);

    public void UseNextDoor() => _door = null;

    private async Task<RestoredState> TakeAsync(ResumePoint? from)
    {
        var (source, sets) = (await DescribeAsync(), from is null ? [] : new Dictionary<ObjectKey, VersionSet>(_stored));
        var changes = new ChangeCopy(this, source, isRepository, patience, world.Clock)
        {
            FewNames = FewNames,
            MostNames = MostNames,
            Write = (_, records, _) =>
            {
                foreach (var (key, set) in records) sets[key] = set;
                return AfterChanges?.Invoke() ?? Task.CompletedTask;
            },
        };
        await changes.BeginAsync(from, default);
        if (from is null) await CopyAllAsync(changes, sets);
        var began = world.Now;
        var (moment, next) = await changes.FinishAsync(takesGaps: false, default);
        (_stored, _next) = (sets, next);
        world.Trace.Add(world.Now, "backup", from is null ? "full" : "increment", $"{sets.Count} records");
        var point = new PointRecords(
            CatalogState.Empty.Apply(moment.Catalog), BucketDocument.Read(System.Text.Encoding.UTF8.GetBytes(moment.Defaults)));
        var left = sets.Select(each => point.Left(new(each.Key, each.Value))).OfType<KeyVersions>();
        return new(began, world.Now, from is not null, left.ToDictionary(static each => each.Key, static each => each.Set));
    }

    private async Task CopyAllAsync(ChangeCopy changes, Dictionary<ObjectKey, VersionSet> sets)
    {
        var (catalog, ranges) = await DescribeAsync() is var source ? (source.Catalog, source.KeyRanges) : default;
        for (var range = 0; range < ranges; range++)
        {
            for (ulong? next = 0; next is { } first;)
            {
                (var head, var records) = await ReadAsync(new BackupCursor(catalog.Cluster, catalog.Version, range, first), default);
                // As in a file, a change replaces the full copy's record even if it was written first.
                foreach (var (key, set) in records) sets.TryAdd(key, set);
                changes.Add(head.Unsure ?? []);
                next = head.Next;
            }

            if (random.Chance(0.25)) await changes.PollAsync(default);
        }

        await (AfterCopy?.Invoke() ?? Task.CompletedTask);
    }

    private async Task<BackupSource> DescribeAsync() =>
        (await CallAsync(static grain => grain.DescribeAsync(), static reply => reply is { Source.Gaps: [] })).Source!;

    private async Task<T> CallAsync<T>(Func<IBackupGrain, ValueTask<T>> call, Func<T, bool> isGood) where T : class
    {
        for (var end = world.Now + patience; world.Now < end; await world.DelayAsync(Retry))
        {
            var node = Door ?? (_door ??= random.Pick(world.Nodes));
            var answer = await Workloads.AnyNode.CallAsync(world, node, at => call(at.Service<IGrainFactory>().GetGrain<IBackupGrain>(0)));
            if (answer is not null && isGood(answer)) return answer;
            _door = null;
        }

        throw new NoMomentException(HistoryStatus.Void, "No node had a good answer in time.");
    }
}
